"""Errors that the command line shows as a single line."""


def error_reason(error: BaseException) -> str:
    """First line of an error's message, or the name of its type if there is no message."""
    return next(iter(str(error).strip().splitlines()), type(error).__name__)


class GsanetError(Exception):
    """Error that the user can fix. The message says what, where and what to do, in one line.

    The command line prints it without a traceback and exits with 1.
    """


class RetryableError(GsanetError):
    """Temporary problem, such as a full disk, a network failure or a concurrent run. A later retry can succeed."""


class Interrupted(GsanetError):
    """Ctrl-C or SIGTERM stopped the command. The message says which output is kept.

    Args:
        code: exit code of the command line: 130 for Ctrl-C, 143 for SIGTERM.
    """

    def __init__(self, message: str, code: int = 130) -> None:
        super().__init__(message)
        self.code = code
