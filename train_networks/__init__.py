"""Scripts that build the packaged weights. They are not installed with gsanet."""
