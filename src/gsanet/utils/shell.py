"""Commands in messages, which users paste into their shell."""

import re
import shlex
import sys


def quote_argument(text: str) -> str:
    """*text* as one argument of a command."""
    return _quote_for_windows(text) if sys.platform == "win32" else shlex.quote(text)


def _quote_for_windows(text: str) -> str:
    """Uses double quotes, because cmd.exe keeps single ones."""
    if re.fullmatch(r"[\w/\\:.+=-]+", text):
        return text
    escaped = re.sub(r'\\+(?="|$)', r"\g<0>\g<0>", text).replace('"', r"\"")  # a backslash escapes a quote after it
    return f'"{escaped}"'
