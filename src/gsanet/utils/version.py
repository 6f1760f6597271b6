"""Version of gsanet, in a module without imports. This avoids circular imports."""

__version__ = "0.9.0"
