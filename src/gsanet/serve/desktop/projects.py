"""What the app stores for its page: a project for each clip, and the settings for new clips.

A project has the trim, the look and the history of a clip (``static/store.js``). Its files are in the folder of the
clip's first job.
"""

import json
import threading
from contextlib import suppress
from pathlib import Path
from typing import Any, Literal

from pydantic import BaseModel, Field

from gsanet.migrations.project import migrate_project
from gsanet.segment.options import Quality
from gsanet.segment.presets import DEFAULT_QUALITY
from gsanet.utils.files import write_text

PROJECT, BACKGROUND = "project.json", "project-background"

_SETTINGS = ".gsanet-settings.json"

_lock = threading.RLock()


class ProjectStep(BaseModel):
    """One state of the editor. ``static/store.js`` describes the fields."""

    id: str
    shorter: str | None = None
    part: tuple[int, int] | None = None
    part_of_job: tuple[int, int | None] | None = Field(None, alias="partOfJob")
    removed: list[int] = []
    clicks: list[dict[str, Any]] = []
    replaces: bool = False
    edits: dict[str, Any] | None = None


class Project(BaseModel):
    """A clip with its history. ``static/store.js`` describes the fields."""

    format: Literal[2]
    key: str
    name: str
    order: int
    changed: int
    """Time of the last change in milliseconds. The later one of two copies wins."""
    deleted: int | None = None
    steps: list[ProjectStep] = Field(min_length=1)
    at: int
    replaced: list[str] = []
    edge: str | None = None
    look: dict[str, Any] | None = None

    def to_json(self) -> str:
        """The project with only the fields that the page has sent."""
        return self.model_dump_json(by_alias=True, exclude_unset=True)


class PageSettings(BaseModel):
    """The settings for new clips."""

    quality: Quality = DEFAULT_QUALITY
    commercial: bool = False
    answered: bool = False
    """Whether the user has chosen :attr:`commercial`. Until then, the page asks."""

    def job_options(self) -> str:
        """The options of the job of a new clip, as JSON."""
        return self.model_dump_json(exclude={"answered"})


def read_project(folder: Path) -> Project | None:
    """None if it is missing or damaged. The page then makes one from the jobs of the clip."""
    with _lock, suppress(OSError, ValueError, TypeError, KeyError):
        return Project.model_validate(migrate_project(json.loads((folder / PROJECT).read_bytes())))
    return None


def write_project(folder: Path, project: Project) -> None:
    """Stores a project, unless a later version is there. Requests may arrive in any order."""
    with _lock:
        stored = read_project(folder)
        if stored is None or stored.changed < project.changed:
            write_text(folder / PROJECT, project.to_json())


def remove_project(folder: Path) -> None:
    """Deletes a project and its background."""
    for name in (PROJECT, BACKGROUND):
        (folder / name).unlink(missing_ok=True)


def read_settings(root: Path) -> PageSettings | None:
    """The settings in the folder of all jobs. None if no page has stored any."""
    with suppress(OSError, ValueError):
        return PageSettings.model_validate_json((root / _SETTINGS).read_bytes())
    return None


def write_settings(root: Path, settings: PageSettings) -> None:
    """Stores the settings in the folder of all jobs."""
    write_text(root / _SETTINGS, settings.model_dump_json())
