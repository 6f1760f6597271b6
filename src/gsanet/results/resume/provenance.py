"""The hashes of source and settings in a single output file. A result folder has its summary instead."""

import hashlib
import json
import re
from collections.abc import Mapping
from pathlib import Path
from typing import Any, NamedTuple

from gsanet.model_files.models import packaged_models
from gsanet.results.render.background import background_hash
from gsanet.results.render.behind import behind_hash
from gsanet.results.render.edits import Edits
from gsanet.results.resume.settings import as_json, mask_settings, stream_options, without_folders
from gsanet.results.store.clip_summary import matting_hash
from gsanet.results.store.file_names import FileName, matches_name
from gsanet.segment.segmenter import Segmenter
from gsanet.utils.errors import GsanetError
from gsanet.video.inputs.clip_spec import ClipSpec
from gsanet.video.inputs.fingerprint import source_fingerprint
from gsanet.video.trim import TimeRange
from gsanet.video.writers.metadata import read_comment

_COMMENT = re.compile(r"gsanet source=([0-9a-f]*) settings=([0-9a-f]*)")


class Provenance(NamedTuple):
    """What a file was made from."""

    source: str
    """:func:`hash_source`."""
    settings: str = ""
    """:func:`hash_settings`. Empty for a file that was rendered from stored masks."""

    @classmethod
    def read(cls, file: Path) -> Provenance | None:
        """That of a *file*; None for a file without this comment."""
        match = _COMMENT.fullmatch(read_comment(file))
        return cls(match[1], match[2]) if match else None

    @property
    def comment(self) -> str:
        """Text for the metadata of the file."""
        return f"gsanet source={self.source} settings={self.settings}"

    def allows(self, wanted: Provenance) -> bool:
        """Whether its file may stand for the *wanted* one."""
        return bool(self.source) and self.source == wanted.source and self.settings in ("", wanted.settings)


def hash_source(clip: ClipSpec | None) -> str:
    """Hash of the content or the URL of a clip. Empty for pipes, cameras and frames in memory (None)."""
    return "" if clip is None else str(source_fingerprint(clip).get("hash", ""))


def hash_settings(
    segmenter: Segmenter, clip: ClipSpec | None, time_range: TimeRange, content: str, background: str, edits: Edits
) -> str:
    """Hash of the choices of the user for a file with this *content*. Files among them count by their content.

    Presets, packaged weights and the device are left out. So the hash stays the same after an upgrade.
    """
    if clip is None:
        return ""
    masks, backgrounds = mask_settings(segmenter, clip, time_range), background_hash(background)
    matting = segmenter.networks.chosen.named_matting
    settings: Mapping[str, Any] = {
        "options": without_folders(as_json(stream_options(segmenter, clip).given)),
        **{name: value for name, value in masks if name.endswith("_hash") and value},
        "model": segmenter.name if segmenter.name in packaged_models() else masks.weights,
        "matting": matting and matting_hash(matting.file),
        "part": time_range.to_dict(),
        "content": content,
        "background": backgrounds["background_hash"] or backgrounds["background"],
        "edits": {**edits.given(), "behind": behind_hash(edits)},
        "keep_location": clip.keep_location,
    }
    return hashlib.sha256(json.dumps(settings, sort_keys=True).encode()).hexdigest()[:32]


def files_to_keep(files: list[Path], wanted: Provenance) -> list[Path]:
    """The finished *files* of a clip that a resumed run keeps. With ``{id}``, the others are from an earlier run.

    Raises:
        GsanetError: all have another source or other settings.
    """
    kept = [file for file in files if (stored := Provenance.read(file)) is None or stored.allows(wanted)]
    if not kept:
        raise GsanetError(f"{files[0]} was made from another source or with other settings: --overwrite replaces it")
    return kept


def is_result(file: Path, out: Path) -> bool:
    """Whether gsanet has written *file*, and its name fits the output file *out* with its placeholders."""
    return matches_name(file, out) and Provenance.read(file) is not None


def has_file(clip: ClipSpec, name: str, out: Path) -> bool:
    """Whether the output file *out* exists for the *name*, and was made from this *clip*."""
    stored = filter(None, map(Provenance.read, FileName.parse(out, name).existing()))
    return any(own.source and own.source == hash_source(clip) for own in stored)
