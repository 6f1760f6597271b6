"""Repeats the experiments of the paper, and scores DAVIS."""
