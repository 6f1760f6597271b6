"""Masks, points and boxes of users. Start reading at :mod:`gsanet.segment.prompts.guidance`."""
