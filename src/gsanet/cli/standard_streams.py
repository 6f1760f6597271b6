"""Standard output and standard error of a command. Errors of printing do not stop its work."""

import os
import sys
from collections.abc import Callable
from io import TextIOWrapper
from typing import Any


class SafeStream:
    """Text stream that discards everything after its first error, such as a full disk or a reader that has exited.

    Attributes:
        error: the first error.
    """

    def __init__(self, stream: TextIOWrapper) -> None:
        self._stream = stream
        self.error: OSError | None = None

    def write(self, text: str) -> int:
        """Writes *text*, and returns its length."""
        self._attempt(self._stream.write, text)
        return len(text)

    def flush(self) -> None:
        """Writes the buffered text."""
        self._attempt(self._stream.flush)

    def _attempt(self, function: Callable[..., object], *arguments: str) -> None:
        try:
            function(*arguments)
        except OSError as error:
            self.error = error
            # Text that is still in the buffer must go somewhere, or it fails again when Python exits.
            discard = os.open(os.devnull, os.O_WRONLY)
            os.dup2(discard, self._stream.fileno())
            os.close(discard)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._stream, name)


def protect_standard_streams() -> None:
    """Makes stdout and stderr a :class:`SafeStream`, which prints any file name.

    Names may contain bytes that are not UTF-8, or characters that the code page of a redirected Windows console lacks.
    """
    for name in ("stdout", "stderr"):
        stream = getattr(sys, name)
        if stream is None:  # pythonw has no console, and libraries expect a stream
            stream = os.fdopen(os.open(os.devnull, os.O_WRONLY), "w", encoding="utf-8")
        if isinstance(stream, TextIOWrapper):
            if stream.errors in ("strict", "surrogateescape"):
                is_utf8 = stream.encoding.lower().replace("-", "") == "utf8"
                stream.reconfigure(errors="surrogateescape" if is_utf8 else "backslashreplace")
            setattr(sys, name, SafeStream(stream))


def show_without_console(message: str) -> None:
    """Shows an error in a window if the program was started without a console, as from the Start menu."""
    if sys.platform == "win32" and sys.__stderr__ is None:
        import ctypes

        ctypes.windll.user32.MessageBoxW(None, message, "gsanet", 0x10)  # MB_ICONERROR
