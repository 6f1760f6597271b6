"""Runs the networks. They decide nothing: :mod:`gsanet.segment.engine` does."""
