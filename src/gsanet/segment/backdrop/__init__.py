"""Plain backdrops and black bars. Start reading at :mod:`gsanet.segment.backdrop.finder`."""
