"""The text of subtitle tracks. Drones and dash cameras record their route in such tracks, often encoded."""

import re
from collections.abc import Sequence
from typing import Any

import av

_TEXT_CODECS = ("ass", "mov_text", "subrip", "text", "webvtt")
"""Codecs whose packets are UTF-8."""

_MODIFIERS = (b"styl", b"hlit", b"hclr", b"krok", b"dlay", b"href", b"tbox", b"blnk", b"twrp", b"encd")
"""Boxes that may follow the text in a packet of ``mov_text`` (3GPP TS 26.245, QuickTime)."""

_UNREADABLE = re.compile(r"[\x00-\x08\x0b\x0c\x0e-\x1f\x7f\ufffd]")

_TAGS = re.compile(r"(\{\\[^}]*\})")
_TAGS_AND_COMMENTS = re.compile(r"(?<!\\)(\{[^}]*\})")

_ESCAPES = {r"\{{}": "{", r"\{": "{", r"\}": "}", r"\N": "\n", r"\n": "\n", r"\h": " ", "\\\u2060": "\\"}
"""Escape sequences of ASS and of FFmpeg's decoders."""

_COORDINATES = re.compile(
    r"""GPS\W+\d | G[NP](RMC|GGA),
    | (?i:\b(lat|latitude|lon|lng|longitude))\W+\d+[.,]\d
    | \d\ ?[°º]\ ?[\d.]+\ ?['′]                             # 47°23'
    | \d[.,]\d{4,}[\WNSEW]{1,12}\d+[.,]\d{4}                # 47.3977, 8.6146
    | \b[NS]\W{0,2}\d[\d\W]{3,20}[EW]\W{0,2}\d              # N 47 23 51 E 8 36 52
    | \d\W{0,2}[NS]\W{0,3}\d[\d\W]{2,20}[EW]\b              # 47.39N 8.61E
    """,
    re.VERBOSE,
)

_DATA = re.compile(r"(?:[!-@\[-`{-~].*?){4}")
"""Matches four digits or ASCII symbols. Words have fewer."""

_PUNCTUATION = "!\"'(),-.:;?[]"


def read_text(packet: Any) -> str | None:
    """The text that a *packet* shows, without styles, drawings and comments. None if it has binary data."""
    codec = packet.stream.codec_context.codec.canonical_name
    if codec in _TEXT_CODECS and not _is_text(bytes(packet), codec):
        return None
    try:
        # FFmpeg decodes all text to events of the format ASS, whose ninth field is the text.
        events = [event.ass.split(b",", 8)[-1].decode(errors="replace") for event in packet.decode()]
    except av.FFmpegError:
        return None
    markup = _TAGS_AND_COMMENTS if codec == "ass" else _TAGS
    return "\n".join(_without_markup(event, markup) for event in events).strip()


def are_subtitles(texts: Sequence[str | None]) -> bool:
    """Whether a track with these *texts* is plainly made for readers: it has mostly words, and no coordinates."""
    if any(text is None or _COORDINATES.search(text) for text in texts):
        return False
    words = [word.strip(_PUNCTUATION) for text in texts if text for word in text.split()]
    return 3 * sum(_DATA.search(word) is not None for word in words) <= len(words)


def _is_text(data: bytes, codec: str) -> bool:
    """Whether a stored packet has only text. Decoders skip other data, but a copy of the packet would keep it."""
    if codec == "mov_text":
        end = 2 + int.from_bytes(data[:2])
        data, rest = data[2:end], data[end:]
        if any(rest) and rest[4:8] not in _MODIFIERS:
            return False
    return not _UNREADABLE.search(data.rstrip(b"\0").decode(errors="replace"))


def _without_markup(event: str, markup: re.Pattern[str]) -> str:
    first, *parts = markup.split(event)
    shown, is_drawing = [first], False
    for tags, text in zip(parts[::2], parts[1::2], strict=True):
        for scale in re.findall(r"\\p(\d+)", tags):
            is_drawing = int(scale) > 0
        if not is_drawing:
            shown.append(text)
    return re.sub("|".join(map(re.escape, _ESCAPES)), lambda escape: _ESCAPES[escape[0]], "".join(shown))
