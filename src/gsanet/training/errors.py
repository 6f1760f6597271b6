"""Readable errors for a run that exhausts the disk or the memory."""

import errno
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from gsanet.utils.errors import GsanetError


@contextmanager
def readable_errors(out: Path, stage: str) -> Iterator[None]:
    """Turn errors of a full disk or full memory into a :class:`GsanetError` of one line with a remedy."""
    try:
        yield
    except OSError as error:
        if error.errno not in (errno.ENOSPC, errno.EDQUOT):
            raise
        raise GsanetError(
            f"cannot write in {out}: {error.strerror}. Free some space, then run the same command to resume"
        ) from None
    except RuntimeError as error:
        # PyTorch has no exception classes for these errors. The error of a dead loader process can appear in any call,
        # because a signal handler raises it.
        message = str(error).partition("\n")[0].rstrip(" .")
        if "DataLoader worker" in message:
            raise GsanetError(
                f"{message}: if memory is short, load images in the training process with --set workers=0"
            ) from None
        if "out of memory" in message or "allocate memory" in message:
            raise GsanetError(
                f"not enough memory for a batch: use --set {stage}.accumulate=N to split it into N parts"
            ) from None
        raise
