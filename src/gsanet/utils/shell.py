"""Commands in messages, which users paste into their shell."""

import re
import shlex
import sys


def quote_argument(text: str) -> str:
    """*text* as one argument of a command. Windows gets double quotes, because cmd.exe keeps single ones."""
    if sys.platform != "win32":
        return shlex.quote(text)
    if re.fullmatch(r"[\w/\\:.+=-]+", text):
        return text
    escaped = re.sub(r'\\+(?="|$)', r"\g<0>\g<0>", text).replace('"', r"\"")  # a backslash escapes a quote after it
    return f'"{escaped}"'
