"""What tests must expect differently on Windows."""

import os
import re
import sys

import pytest

QUOTE = '"' if sys.platform == "win32" else "'"
"""Surrounds an argument with a space in a suggested command."""

posix_names = pytest.mark.skipif(
    sys.platform == "win32", reason="Windows forbids this file name, or gives it another meaning"
)


def native_paths(pattern):
    """A regular expression in which each slash stands for the path separator of this system."""
    return pattern.replace("/", re.escape(os.sep))


def system_error(text):
    """A regular expression for the reason that the system gives. Windows words it in the language of its user."""
    return ".+" if sys.platform == "win32" else re.escape(text)
