"""Scores the masks of labelled clips. `make quality` runs this."""
