"""Keeps finished results and continues stopped runs. Start at :mod:`gsanet.results.resume.clip_jobs`."""
