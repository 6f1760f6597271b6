"""``gsanet app``: the server as a personal program. Start at :mod:`gsanet.serve.desktop.app`."""
