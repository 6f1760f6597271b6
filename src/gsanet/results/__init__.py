"""Writes the results of a clip: folders, files and annotations. Start reading at :mod:`gsanet.results.clip_folder`."""
