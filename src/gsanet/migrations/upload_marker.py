"""Converts the marker file of an interrupted upload to remote storage."""


def migrate_marker(content: bytes) -> bytes:
    """The *content* of a marker as a JSON list of the uploaded files. Up to ec5dfeec, it listed none."""
    return b"[]" if content == b"gsanet\n" else content
