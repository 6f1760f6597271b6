"""Writes result folders and files, and opens them again. Start at :mod:`gsanet.results.store.folder_writer`."""
