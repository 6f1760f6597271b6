"""Hash of weights files, from a sample of their bytes."""

import hashlib
import os
from pathlib import Path

from gsanet.utils.errors import GsanetError

_BLOCK_SIZE, _BLOCK_COUNT = 4096, 64
"""Size in bytes and number of the sampled blocks, which are evenly spaced from the first byte to the last. Reading the
whole file would delay each first mask by 0.1 s. A new training changes every block."""


def hash_weights(weights: Path) -> str:
    """Content hash of a weights file. Path and date do not change it.

    Raises:
        GsanetError: the file cannot be read.
    """
    digest = hashlib.blake2b(digest_size=8)
    try:
        with weights.open("rb") as file:
            size = os.fstat(file.fileno()).st_size
            digest.update(f"{size} ".encode())
            for i in range(_BLOCK_COUNT):
                file.seek(i * max(0, size - _BLOCK_SIZE) // (_BLOCK_COUNT - 1))
                digest.update(file.read(_BLOCK_SIZE))
    except OSError as error:
        raise GsanetError(f"{weights} cannot be read: {error.strerror or error}") from None
    return digest.hexdigest()
