"""Applies the marks of the page to a preview. Start at :mod:`gsanet.preview.correct.corrections`."""
