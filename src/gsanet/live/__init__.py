"""Cuts out a camera, and streams it to other programs. Start at :mod:`gsanet.live.cutout`."""
