"""Turns frames into masks. Start at :mod:`.paper_pipeline` for GSA-Net alone, or else at :mod:`.tracking_pipeline`."""
