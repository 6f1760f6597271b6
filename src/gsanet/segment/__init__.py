"""Segments videos. Start reading at :mod:`gsanet.segment.segmenter`."""
