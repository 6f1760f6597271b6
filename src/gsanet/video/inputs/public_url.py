"""Identifies the clip of a URL without its secrets. Results are published, and a hash reveals a weak password."""

import hmac
import re
import secrets
from functools import cache

from gsanet.utils.errors import GsanetError
from gsanet.utils.user_data import stored_secret

_ACCESS = re.compile(r"(password|passwd|pwd|signature|expires|policy|key-pair-id|x-amz-[^=]*|x-goog-[^=]*)=.*", re.I)
"""Parameters that only give access. A new password or a newly signed link leads to the same clip."""


def public_url(url: str) -> str:
    """The *url* without user and password, and with a keyed hash in place of its query.

    Any parameter may be a secret, and any may choose the clip. Only the user has the key, so nobody else can test a
    guess.
    """
    address, _, query = re.sub(r"(?<=://)[^/]*@", "", url, count=1).partition("?")
    query = "&".join(parameter for parameter in query.split("&") if not _ACCESS.fullmatch(parameter))
    if not query:
        return address
    return f"{address}?{hmac.digest(_key().encode(), query.encode(errors='surrogateescape'), 'sha256').hex()}"


def _key() -> str:
    try:
        return stored_secret(".gsanet-url-key")
    except GsanetError:  # a read-only home folder
        return _process_key()


@cache
def _process_key() -> str:
    return secrets.token_hex(16)
