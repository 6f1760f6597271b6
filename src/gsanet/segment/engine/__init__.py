"""Chooses the subjects of a clip and follows them. Start reading at :mod:`gsanet.segment.engine.shot`."""
