"""Measures time and memory of whole commands. `make performance` runs this."""
