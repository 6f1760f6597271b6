"""Separate process for work that may crash, hang or be stopped, with a pipe for messages."""

import multiprocessing
import signal
from collections.abc import Callable
from contextlib import suppress
from multiprocessing.connection import Connection
from multiprocessing.context import SpawnProcess
from pathlib import Path
from typing import Any

from gsanet.utils.errors import GsanetError
from gsanet.utils.processes import exit_reason, exit_with_parent

_SECONDS_TO_END = 5.0


class WorkerDiedError(GsanetError):
    """The process died, or was killed after a timeout. :meth:`WorkerProcess.begin` starts a new one."""


class WorkerProcess:
    """Process that runs *target*. It is spawned, so it shares no state with the parent process.

    The process exits with its parent, even if the parent is killed. Only one thread may exchange messages with the
    process. Any thread may :meth:`kill` it.

    Args:
        target: function of a module. It is called with its end of the pipe and *arguments*. If it raises a GsanetError,
            :meth:`receive` raises it, too.
        arguments: further arguments. They must be picklable.
    """

    def __init__(self, target: Callable[..., None], *arguments: Any) -> None:
        self._target, self._arguments = target, arguments
        self._process: SpawnProcess | None = None
        self._pipe: Connection | None = None

    @property
    def pid(self) -> int | None:
        """Process ID, or None if the process was not started."""
        return None if self._process is None else self._process.pid

    def begin(self) -> bool:
        """Start the process if it is not running. Returns whether it was started.

        Raises:
            WorkerDiedError: the limit of processes or open files is reached.
        """
        if self._process is not None and self._process.is_alive():
            return False
        self.close()
        context = multiprocessing.get_context("spawn")
        try:
            self._pipe, child_pipe = context.Pipe()
            with child_pipe:  # closed in the parent, which otherwise would not notice the exit of the process
                process = context.Process(target=_run, args=(child_pipe, self._target, self._arguments), daemon=True)
                process.start()
        except OSError as error:
            raise WorkerDiedError(f"cannot start a process: {error.strerror}") from None
        self._process = process
        return True

    def send(self, message: Any) -> None:
        """Send a message to the process.

        Raises:
            WorkerDiedError: the process died.
        """
        assert self._pipe is not None
        try:
            self._pipe.send(message)
        except OSError:
            raise self._ended() from None

    def receive(self, seconds: float | None) -> Any:
        """Wait for the next message of the process. After a timeout, the process is killed. None waits for ever.

        Raises:
            GsanetError: the process ended with this error.
            WorkerDiedError: the process died, or sent no message in time.
        """
        assert self._pipe is not None
        try:
            if not self._pipe.poll(seconds):
                self.close()
                raise WorkerDiedError(f"the process sent no message for {seconds:g} seconds and was killed")
            message = self._pipe.recv()
        except OSError, EOFError:
            raise self._ended() from None
        if isinstance(message, GsanetError):
            self.close()
            raise message
        return message

    def kill(self) -> None:
        """Kill the process immediately, from any thread. A pending :meth:`receive` raises an error."""
        if (process := self._process) is not None:
            process.kill()

    def interrupt(self) -> None:
        """Raise a ``KeyboardInterrupt`` in the process, which can remove incomplete output before it exits."""
        if (process := self._process) is not None:
            process.terminate()

    def close(self) -> None:
        """Kill the process and close its pipe."""
        self.kill()
        if self._process is not None:
            self._process.join(_SECONDS_TO_END)
        if self._pipe is not None:
            self._pipe.close()
        self._process = self._pipe = None

    def _ended(self) -> WorkerDiedError:
        assert self._process is not None
        self._process.join(_SECONDS_TO_END)
        reason = exit_reason(self._process.exitcode)
        self.close()
        return WorkerDiedError(f"the process {reason}")


def _run(pipe: Connection, target: Callable[..., None], arguments: tuple[Any, ...]) -> None:
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # Ctrl-C reaches the whole process group, and the parent cleans up
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    exit_with_parent()
    with suppress(OSError):  # Linux only: if memory runs out, the system kills this process and not its parent
        Path("/proc/self/oom_score_adj").write_text("1000", encoding="utf-8")
    with suppress(EOFError, ConnectionError, KeyboardInterrupt):
        try:
            target(pipe, *arguments)
        except GsanetError as error:
            pipe.send(GsanetError(str(error)))  # some subclasses cannot be pickled
