"""Turns a mask into a cut-out or an overlay."""
