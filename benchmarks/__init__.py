"""Scripts that measure gsanet. README.md explains them. They are not installed."""
