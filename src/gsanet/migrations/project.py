"""Converts the projects that apps of earlier releases have stored.

``serve/static/migrations.js`` does the same for the copies in a browser, which no server can read.
"""

from collections.abc import Mapping
from typing import Any

FORMAT = 2
"""Format 1 has no number. It may have a trim and edits for the whole clip, which count in steps without their own."""


def migrate_project(values: Mapping[str, Any]) -> dict[str, Any]:
    """The *values* of ``project.json`` in the current format."""
    if "format" in values:
        return dict(values)
    project = dict(values)
    of_clip = {"partOfJob": project.pop("part", None), "edits": project.pop("edits", None)}
    defaults = {name: value for name, value in of_clip.items() if value is not None}
    return project | {"format": FORMAT, "steps": [defaults | step for step in project["steps"]]}
