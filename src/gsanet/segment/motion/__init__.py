"""Optical flow between frames, shot cuts, and the records of frames."""
