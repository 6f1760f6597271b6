"""Separate process that answers one request after the other, while the client waits."""

import threading
from collections.abc import Callable
from typing import Any

from gsanet.serve.jobs.limits import RequestError
from gsanet.utils.worker_process import WorkerDiedError, WorkerProcess

_START_TIMEOUT = 120.0
"""Maximum seconds for the process to start. It takes about one second, but much longer on a busy machine."""


class AnsweringProcess:
    """Process for requests that may crash it or take too long. The next request then starts a new one.

    Args:
        timeout: maximum seconds for an answer.
        target, arguments: main function of the process (:class:`WorkerProcess`). It sends one message when it is ready,
            and one for each request.
    """

    def __init__(self, timeout: float, target: Callable[..., None], *arguments: Any) -> None:
        self._process, self._timeout = WorkerProcess(target, *arguments), timeout
        self._lock = threading.Lock()
        self._is_ready = False

    def start(self) -> None:
        """Start the process before the first request, because this takes a second."""
        with self._lock:
            self._is_ready = not self._process.begin() and self._is_ready

    def ask(self, request: object) -> Any:
        """Send a request to the process and return its answer.

        Raises:
            RequestError: 422, the answer is a text, which says what is wrong; or the process took too long or died.
        """
        try:
            self.start()
            with self._lock:
                if not self._is_ready:
                    self._process.receive(_START_TIMEOUT)
                    self._is_ready = True
                self._process.send(request)
                answer = self._process.receive(self._timeout)
        except WorkerDiedError:
            answer = "the file takes too much memory or time"
        if isinstance(answer, str):
            raise RequestError(answer, 422)
        return answer

    def close(self) -> None:
        """Stop the process, even while it works on a request."""
        self._process.kill()
        with self._lock:
            self._process.close()
