"""The frames and masks that the page plays and edits. Start at :mod:`gsanet.preview.frames`."""
