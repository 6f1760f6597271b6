"""Trains the tracker's decoder. It segments subjects, objects, and what clicks or a box show."""
