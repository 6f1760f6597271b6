"""Rendered pairs of frames, from which GSA-Net can learn without restricted data."""
