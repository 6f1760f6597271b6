"""Names of output folders, and of the hidden files beside them."""

import hashlib
import os
from collections.abc import Callable, Sequence
from itertools import product
from pathlib import Path
from unicodedata import normalize

from gsanet.video.inputs.clip_spec import ClipSpec
from gsanet.video.inputs.public_url import public_url

PART, OLD = ".part", ".old"
"""Suffixes of hidden folders: new results, and the results that they replace."""


def link_target(folder: Path) -> Path:
    """The folder that a symbolic link or a junction leads to. Any other folder keeps its path."""
    target = folder.resolve()
    return folder if target == folder.parent.resolve() / folder.name else target


_MAX_NAME_BYTES = 240
"""Maximum bytes of a folder name. File systems allow 255, and hidden folders add a dot and a suffix."""


def unique_folder_names(
    clips: Sequence[ClipSpec], has_results: Callable[[ClipSpec, str], bool] | None = None
) -> list[str]:
    """Unique names for the output folders of *clips*, in the same order.

    A clip with a unique name keeps it. Clips with the same name get the shortest addition that makes all of them
    unique. This is the suffix for clips in one folder (``clip-mp4``, ``clip-mov``), otherwise the parent folders
    (``a-clip``, ``b-clip``). The names do not depend on the order of the clips.

    Args:
        has_results: says whether a clip has results of a name. It then keeps that name if the batch has grown.
    """
    groups: dict[str, list[int]] = {}
    for i, clip in enumerate(clips):
        groups.setdefault(_folded(clip.name), []).append(i)
    names = [clip.name for clip in clips]
    earlier: dict[str, int] = {}
    for group in groups.values():
        if len(group) > 1:
            for i, name in zip(group, _distinct_names([clips[i] for i in group]), strict=True):
                names[i] = name
                if has_results is not None:
                    free = (other for other in (name, *_possible_names(clips[i])) if _folded(other) not in earlier)
                    if known := next((other for other in free if has_results(clips[i], shorten_name(other))), None):
                        names[i], earlier[_folded(known)] = known, i
    taken: set[str] = set()
    for i, name in enumerate(names):
        if _folded(name) in taken or earlier.get(_folded(name), i) != i:
            names[i] = f"{name}-{_short_hash(clips[i])}"
        taken.add(_folded(names[i]))
    return [shorten_name(name) for name in names]


def _folded(name: str) -> str:
    """Key of a name on file systems that ignore letter case and the Unicode form, as those of macOS do."""
    return normalize("NFD", normalize("NFD", name).casefold())


def hidden_sibling(folder: Path, ending: str) -> Path:
    """Absolute path of a hidden folder beside *folder*. FFmpeg reads a relative path with a colon as a URL."""
    absolute = folder.absolute()
    return absolute.with_name(f".{shorten_name(absolute.name)}{ending}")


def journal_path(folder: Path) -> Path:
    """Path of the journal of an output *folder*. The lock of the folder covers it."""
    return hidden_sibling(link_target(folder), ".resume")


def shorten_name(name: str) -> str:
    """Shortens a name that has too many bytes: its beginning, and a hash of the full name."""
    data = os.fsencode(name)
    if len(data) <= _MAX_NAME_BYTES:
        return name
    return f"{data[: _MAX_NAME_BYTES - 9].decode(errors='ignore')}~{hashlib.sha256(data).hexdigest()[:8]}"


def _distinct_names(clips: Sequence[ClipSpec]) -> list[str]:
    in_one_folder = len({clip.parent_names for clip in clips}) == 1
    depths = [0] if in_one_folder else range(1, 1 + max(len(clip.parent_names) for clip in clips))
    for depth, with_suffix in product(depths, (False, True)):
        names = [_long_name(clip, depth, with_suffix) for clip in clips]
        if len({_folded(name) for name in names}) == len(names):
            return names
    return [f"{clip.name}-{_short_hash(clip)}" for clip in clips]


def _possible_names(clip: ClipSpec) -> list[str]:
    return [_long_name(clip, *way) for way in product(range(len(clip.parent_names) + 1), (False, True))]


def _long_name(clip: ClipSpec, depth: int, with_suffix: bool) -> str:
    parents = [part.strip("/\\:") for part in clip.parent_names[-depth:]] if depth else []
    ending = [clip.suffix.lstrip(".")] if with_suffix else []
    return "-".join(part for part in (*parents, clip.name, *ending) if part)


def _short_hash(clip: ClipSpec) -> str:
    """Short hash of a clip. It does not depend on the other clips of the call."""
    parts = (*clip.parent_names, clip.display_name, public_url(clip.address))
    return hashlib.sha256(os.fsencode("/".join(parts))).hexdigest()[:6]
