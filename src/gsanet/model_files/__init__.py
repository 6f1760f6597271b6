"""Reads and writes model files: those of gsanet, published checkpoints, and ImageNet weights."""
