"""Colors as users write them."""

import re

from PIL import ImageColor

CHROMA_GREEN = (0, 177, 64)
"""RGB of ``green``: the color of green screens, which video editors key out. In CSS, green is (0,128,0)."""


def parse_color(text: str) -> tuple[int, int, int]:
    """RGB of ``#00ff00``, ``00ff00``, ``0,255,0``, ``0 255 0``, a CSS color or ``green`` (:data:`CHROMA_GREEN`).

    Raises a ValueError for other texts.
    """
    text = re.sub(r"(?<=\d)[\s;]+(?=\d)", ",", text)
    text = re.sub(r"\s", "", text).lower()
    if text == "green":
        return CHROMA_GREEN
    text = re.sub(r"^(0x)?([0-9a-f]{3}|[0-9a-f]{6})$", r"#\2", text)
    rgb = ImageColor.getrgb(f"rgb({text})" if re.fullmatch(r"\d+,\d+,\d+", text) else text)[:3]
    if max(rgb) > 255:
        raise ValueError(f"{text} has a value above 255")
    return rgb[0], rgb[1], rgb[2]
