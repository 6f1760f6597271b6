"""Runs the commands of this folder."""

import sys
from collections.abc import Callable

import cv2
import torch

from gsanet.runtime.allocator import keep_freed_memory
from gsanet.utils.errors import GsanetError, Interrupted


def run_command(main: Callable[[], None]) -> None:
    """Calls *main* with fast settings of the process. Errors that a user can fix become one line."""
    keep_freed_memory()
    cv2.setNumThreads(0)
    torch.set_flush_denormal(True)  # denormal numbers are ten times slower
    try:
        main()
    except Interrupted as stop:
        print(stop, file=sys.stderr)
        sys.exit(stop.code)
    except KeyboardInterrupt:
        print("stopped", file=sys.stderr)
        sys.exit(130)
    except GsanetError as error:
        sys.exit(f"error: {error}")
