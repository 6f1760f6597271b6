"""Trains the network that segments every frame."""
