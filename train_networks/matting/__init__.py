"""Scenes and training of the network for the edges of cut-outs."""
