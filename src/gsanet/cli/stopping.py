"""Stops commands that segment clips: at Ctrl-C, and at the SIGTERM of schedulers and ``docker stop``."""

import sys
from collections.abc import Iterator
from contextlib import contextmanager

from gsanet.utils.errors import GsanetError, Interrupted
from gsanet.utils.processes import handle_interrupts
from gsanet.utils.startup import stop_signal

FINISHED_ARE_KEPT = "with --resume the finished clips are kept"


def how_to_continue(clips: int, overwrite: bool, resume: bool) -> str:
    """The end of the message of a stopped command with these options, for this number of *clips*."""
    if overwrite:
        return "to continue, repeat the command with --resume instead of --overwrite"
    # A batch that stops between two clips leaves no journal.
    return f"to continue, repeat the command{' with --resume' if clips > 1 and not resume else ''}"


@contextmanager
def handle_stop(message: str) -> Iterator[None]:
    """Handles signals during the block.

    The first one ends clips from a pipe, a camera or the network, and their results are kept. Without such a clip, and
    at the second signal, the command stops immediately.

    Args:
        message: says which results are kept.

    Raises:
        Interrupted: the command stops.
    """
    with handle_interrupts(_stop_streams):
        try:
            yield
        except GsanetError:
            raise
        except (KeyboardInterrupt, Exception) as error:
            if not stop_signal.has_caused(error):
                raise
            raise Interrupted(message, stop_signal.code or 130) from None


def finish_command() -> None:
    """Lets a command that has made its change end in spite of signals. A user would repeat a "stopped" one."""
    stop_signal.is_done = True


def _stop_streams() -> bool:
    # No stream is open if its module was never imported.
    streams = sys.modules.get("gsanet.video.readers.stream")
    return streams is not None and bool(streams.stop_streams())
