"""Loads the models of ``transformers``. Those that gsanet names have fixed commits, so their cache needs no request."""

from contextlib import suppress
from typing import Any

from gsanet.model_files.packaged import SAM2_REPOSITORY

REVISIONS = {SAM2_REPOSITORY: "de431c4043854a71d8101e17995dfe596bf101a5"}
"""Commit of each repository on the Hugging Face hub."""

OFFLINE_ADVICE = "HF_HUB_OFFLINE=1 uses only the cache"


def load_pretrained(kind: Any, name: str, **options: Any) -> Any:
    """``kind.from_pretrained(name, **options)``. A fixed commit is downloaded only if the cache lacks it."""
    if name in REVISIONS:
        options["revision"] = REVISIONS[name]
        with suppress(OSError):
            return kind.from_pretrained(name, local_files_only=True, **options)
    return kind.from_pretrained(name, **options)
