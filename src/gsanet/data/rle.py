"""Reads masks in COCO's run-length encoding. pycocotools does not check its input."""

import re
from collections.abc import Mapping
from typing import Any

import numpy as np
from numpy.typing import NDArray

from gsanet.utils.config import NonNegativeInt
from gsanet.utils.text_files import check_schema


def decode_rle(code: Mapping[str, Any], height: int, width: int) -> NDArray[np.bool_]:
    """The mask (H,W) of a *code* with ``size`` and ``counts``. Raises a ValueError if it has another size."""
    size = check_schema(code.get("size"), "the size of its run-length code", list[int])
    if size != [height, width]:
        raise ValueError(f"its run-length code has the size {size}, not {[height, width]}")
    counts = _read_counts(code.get("counts"))
    if sum(counts) != height * width:
        raise ValueError("the counts of its run-length code do not add up to the image")
    return np.repeat(np.arange(len(counts)) % 2 == 1, counts).reshape(width, height).T  # columns come first


def _read_counts(counts: Any) -> list[int]:
    """Counts of an RLE mask, which are a list or compressed to text.

    Each character of the text has 5 bits of a count, lowest first, and a bit that is set if the count continues. From
    the fourth count on, the value is the difference to the count two before.
    """
    if isinstance(counts, str) and re.fullmatch(r"([P-o]{0,11}[0-O])*", counts):
        text, counts = counts, []
        for characters in re.findall(r"[P-o]*[0-O]", text):
            digits = [ord(character) - 48 & 31 for character in characters]
            value = sum(digit << 5 * i for i, digit in enumerate(digits))
            if digits[-1] & 16:  # negative
                value -= 1 << 5 * len(digits)
            counts.append(value + (counts[-2] if len(counts) > 2 else 0))
    return check_schema(counts, "the counts of its run-length code", list[NonNegativeInt])
