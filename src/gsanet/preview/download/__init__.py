"""Renders the downloads of a preview. Start at :mod:`gsanet.preview.download.writer`."""
