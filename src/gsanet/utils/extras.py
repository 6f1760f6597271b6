"""Says how to install an optional part of gsanet."""


def install_hint(extra: str) -> str:
    """The end of a message. gsanet is in no package index, so its name could install the package of a stranger."""
    return f'run `pip install ".[{extra}]"` in a checkout of gsanet'  # cmd.exe keeps single quotes
