"""Carries the changes of a user through stored results. Start at :mod:`gsanet.results.correct.corrector`."""
