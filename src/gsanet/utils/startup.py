"""SIGINT and SIGTERM of a ``gsanet`` process, from its first import to its exit.

``gsanet/__init__.py`` installs the handler before all other imports. Programs that import gsanet as a library keep
their own handlers. This module imports only what Python has loaded already, except ``signal``.
"""

import os
import signal
import sys

TYPE_CHECKING = False  # the module `typing` is not loaded yet
if TYPE_CHECKING:
    from collections.abc import Callable

SIGNALS = (signal.SIGINT, signal.SIGTERM)


class StopSignal:
    """Signal handler. During imports and shutdown it ends the process. While a command runs it interrupts it.

    Attributes:
        code: exit code for the last signal, 130 or 143. 0 before any signal.
        running: whether a command runs. It can clean up after a ``KeyboardInterrupt``, imports cannot.
        is_done: whether the command has made its change. It then ignores signals, and reports its success.
        finish: called at the first signal. It returns whether the work ends by itself
            (:func:`gsanet.utils.processes.handle_interrupts`).
    """

    def __init__(self) -> None:
        self.code = 0
        self.running = self.is_done = False
        self.finish: Callable[[], bool] | None = None

    def __bool__(self) -> bool:
        """Whether a signal has arrived."""
        return self.code != 0

    def __call__(self, number: int, frame: object) -> None:
        """Handle a signal.

        Raises:
            KeyboardInterrupt: a command runs, and its work does not end by itself.
        """
        if self.is_done:
            return
        first, self.code = not self.code, 128 + number
        if first and self.finish is not None and self.finish():
            return
        if self.running or self.finish is not None:
            raise KeyboardInterrupt
        if first:
            os.write(2, b"gsanet: stopped\n")
        os._exit(self.code)

    def has_caused(self, error: BaseException) -> bool:
        """Whether *error* comes from a signal.

        Libraries replace a ``KeyboardInterrupt`` that reaches them inside an import, a callback or a lock.
        """
        return bool(self) or isinstance(error, KeyboardInterrupt)

    def install(self) -> None:
        """Use this handler if the process is the command line. Ignored signals (``nohup``) stay ignored."""
        if not _is_command_line():
            return
        for number in SIGNALS:
            if signal.getsignal(number) != signal.SIG_IGN:
                signal.signal(number, self)
        if hasattr(os, "register_at_fork"):  # not on Windows
            os.register_at_fork(after_in_child=self._restore_sigterm)

    def _restore_sigterm(self) -> None:
        """Restores the default action of SIGTERM in child processes, because pools end them with this signal."""
        if signal.getsignal(signal.SIGTERM) is self:
            signal.signal(signal.SIGTERM, signal.SIG_DFL)


def _is_command_line() -> bool:
    """Whether the process was started as ``gsanet`` or ``python -m gsanet``."""
    program = sys.argv[0] if getattr(sys, "argv", None) else ""
    if program == "-m":  # Python sets the path of the module only after its packages are imported
        return "gsanet" in sys.orig_argv
    return os.path.basename(program) in ("gsanet", "gsanet.exe")  # noqa: PTH119 - pathlib is a slow import


stop_signal = StopSignal()
