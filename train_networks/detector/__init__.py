"""The detector, which finds whole things: its network, its loss and its training."""
