"""Corrects masks, for the page and for ``gsanet correct``. Start at :mod:`gsanet.results.correct.corrector`."""
