"""Finds the clips that command-line arguments name, and reports skipped and missing files."""

import os
import re
from collections.abc import Callable, Collection, Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path

from gsanet.utils.errors import GsanetError
from gsanet.video.images.io import SUFFIXES, open_image
from gsanet.video.inputs.clip_spec import ClipSpec, is_pattern, matches, parse_clip, whole_path
from gsanet.video.inputs.file_kinds import (
    RAW_SUFFIXES,
    SYSTEM_FOLDERS,
    VIDEOS,
    files_in,
    folders_below,
    has_summary,
    is_proxy,
    may_be_clip,
    why_no_clips,
)
from gsanet.video.inputs.image_sequence import RGB, expand_pattern, group_sequences, shorten_list, split_series
from gsanet.video.inputs.name_patterns import CAMERA, DATE, FRAME, MASK_FOLDER, VIDEO_COPIES
from gsanet.video.inputs.photographs import are_similar, may_be_photograph, why_photographs

_COPIES = {
    "sub": "clip", "thmbnl": "clip",  # Sony
    "proxy": "video", "icon": "video", "audio": "video", "voice": "video",  # Panasonic
}  # fmt: skip
"""Folder of proxies, thumbnails or sound on a memory card -> folder of the videos beside it, in lower case."""

_OWN_RESULTS = "with results of their own"


@dataclass
class ClipSearch:
    """Clips found by :func:`find_clips`, with messages."""

    each: bool | None = None
    results: Path | None = None
    is_result: Callable[[Path], bool] | None = None
    """Arguments of :func:`find_clips`."""
    clips: list[ClipSpec] = field(default_factory=list)
    skipped: list[str] = field(default_factory=list)
    """One line for each skipped file, and for each decision on how images are grouped."""
    missing: list[str] = field(default_factory=list)
    """One line for each argument that matches nothing."""
    separate_images: set[Path] = field(default_factory=set)
    """Images from folders in which each image is a clip."""
    own_results: list[Path] = field(default_factory=list)
    """Skipped files that an earlier run of the command has written."""

    def expand_argument(self, word: str) -> list[ClipSpec]:
        """Clips that one argument names. Folders of videos are expanded."""
        try:
            if not is_pattern(word) or expand_pattern(Path(word)) is not None:
                clips = self._expand_clip(clip := parse_clip(word))
                if clip.path is not None:
                    self._skip_folders(clip.path, clips)
                return clips
            return [clip for path in matches(word) for clip in self._expand_clip(parse_clip(path))]
        except GsanetError as error:
            self.missing.append(str(error))
            return []

    def _expand_clip(self, clip: ClipSpec) -> list[ClipSpec]:
        """Expands a folder of videos to its videos, a dataset to its sequences, and a folder of photographs to its
        images.

        With ``each``, image sequences and folders expand to single images. Other clips stay as they are.
        """
        folder = clip.path
        if clip.kind == "file" and folder is not None and not folder.is_dir() and not self._skip_results([folder]):
            return []
        if self.each and clip.images:
            return [ClipSpec.of_path(image) for image in self._skip_results(clip.images)]
        if clip.kind != "file" or folder is None or not folder.is_dir():
            return [clip]
        if folder.name in SYSTEM_FOLDERS or has_summary(folder):
            return [clip]
        found = files_in(folder, VIDEOS | SUFFIXES)
        files = self._skip_results(found)
        if found and not files:
            return self._expand_tree(folder)
        videos = _with_suffix(files, VIDEOS)
        images = self._skip_thumbnails(_with_suffix(files, SUFFIXES), videos)
        self._skip_raw(folder, (*images, *videos))
        if self.each and (frames := images or files_in(folder / RGB, SUFFIXES)):
            return [ClipSpec.of_path(file) for file in (*frames, *videos)]
        if not images and not (folder / RGB).is_dir():
            return [*map(ClipSpec.of_path, videos)] or self._expand_tree(folder) or [clip]
        has_cutouts = self.each is None and not all(map(_is_animated, _with_suffix([*{*found} - {*files}], SUFFIXES)))
        if reason := _OWN_RESULTS if has_cutouts else self._why_separate(clip.name, _most_alike(images), videos):
            if len(images) > 1:
                self.skipped.append(_separate_line(clip.display_name, len(images), reason))
            self.separate_images.update(images)
            return [ClipSpec.of_path(file) for file in (*images, *videos)]
        if videos and self.each is None and any(name.search(images[0].stem) for name in (CAMERA, DATE)):  # a burst
            return [clip, *map(ClipSpec.of_path, videos)]
        if videos:
            names = shorten_list([video.name for video in videos], 3)
            self.skipped.append(f"{clip.display_name}: one clip of its images; skipped its videos ({names})")
        elif self.each is None and len(images) > 1 and not (FRAME.search(images[0].stem) and are_similar(images)):
            self.skipped.append(_joined_line(clip.display_name, len(images)))
        return [clip]

    def _expand_tree(self, folder: Path) -> list[ClipSpec]:
        """Clips in all folders below *folder*, except images in folders with the names of masks."""
        clips, skipped = [], []
        for inside in folders_below(folder):
            inner = (path for path in (inside, *inside.parents) if folder in path.parents)
            masks = [path for path in inner if MASK_FOLDER.search(path.name)]
            images = files_in(inside, SUFFIXES)
            if files_in(inside, VIDEOS) or (inside / RGB).is_dir() or (images and not masks):
                clips += self._expand_clip(ClipSpec.of_path(inside))
            elif images:
                skipped.append(f"skipped {masks[-1]}: it may have masks, by its name")
            else:
                self._skip_raw(inside)
        self.skipped += skipped if clips else []
        return clips

    def _skip_folders(self, folder: Path, clips: Sequence[ClipSpec]) -> None:
        """Reports the folders of videos inside *folder* without any of its *clips*."""
        used = {path for clip in clips if clip.path for path in (clip.path, clip.path.parent)}
        others = [
            inside
            for inside in folders_below(folder)
            if inside not in used and self._skip_results(files_in(inside, VIDEOS))
        ]
        if names := [str(inside) for inside in others if not VIDEO_COPIES.search(inside.name)]:
            self.skipped.append(f"skipped the videos in {shorten_list(names, 3)}: name these folders, too")

    def _skip_results(self, files: Sequence[Path]) -> list[Path]:
        """Files without the results of an earlier run of the command."""
        results = {*filter(self.is_result, files)} if self.is_result else set()
        self.own_results += [file for file in files if file in results]
        return [file for file in files if file not in results]

    def _skip_raw(self, folder: Path, others: Sequence[Path] = ()) -> None:
        """Reports the raw files of a folder without one of the same name among the *others*."""
        developed = {file.stem for file in others}
        if raw := [file.name for file in files_in(folder, RAW_SUFFIXES) if file.stem not in developed]:
            self.skipped.append(f"skipped {shorten_list(raw, 3)} in {folder}: raw files must be developed first")

    def _skip_thumbnails(self, images: Sequence[Path], videos: Sequence[Path]) -> list[Path]:
        """Images without the thumbnails that download programs store beside a video, with its name."""
        names = {video.with_suffix("") for video in videos} if self.each is None else set()
        beside = [image for image in images if image.with_suffix("") in names and not may_be_photograph(image)]
        if thumbnails := {file for file in beside if not self._has_results(f"{file.stem}-{file.suffix[1:]}")}:
            files = shorten_list(sorted(map(str, thumbnails)), 3)
            self.skipped.append(f"skipped {files}: the thumbnail of a video beside it (--each: a clip, too)")
        return [image for image in images if image not in thumbnails]

    def skip_copies(self, clips: list[ClipSpec]) -> list[ClipSpec]:
        """Clips without the copies and thumbnails of videos, and without folders of other files."""
        paths = [path for clip in clips if (path := clip.path)]
        folders = {(folder.parent, folder.name.lower()) for path in paths for folder in (path, *path.parents)}
        videos = [path for path in paths if path.suffix.lower() in VIDEOS and not is_proxy(path)]
        video_folders = {path.parent for path in videos}
        images = {*self._skip_thumbnails([clip.path for clip in clips if clip.path and clip.is_image], videos)}
        clips = [clip for clip in clips if not clip.is_image or clip.path in images]
        developed = {image.with_suffix("") for image in images}
        kept = []
        for clip in clips:
            path = clip.path or Path()
            copies = [
                folder
                for folder in (path, *path.parents)
                if (folder.parent, _COPIES.get(folder.name.lower())) in folders
                or (
                    folder.parent in video_folders
                    and VIDEO_COPIES.search(folder.stem)
                    and (folder != path or clip.is_image)
                )
            ]
            if copies:
                reason = f"{copies[0]}: it belongs to the videos beside it"
            elif path.parent in video_folders and is_proxy(path):
                reason = f"{clip.display_name}: a low-resolution copy of a video beside it"
            elif path.suffix.lower() in RAW_SUFFIXES and path.with_suffix("") in developed:
                reason = f"{clip.display_name}: the raw photograph of an image beside it"
            elif clip.kind == "file" and (why_not := why_no_clips(path)):
                reason = f"{clip.display_name}: {why_not}"
            else:
                kept.append(clip)
                continue
            self.skipped.append(f"skipped {reason}")
        self.skipped = list(dict.fromkeys(self.skipped))
        return kept

    def join_images(self, clips: list[ClipSpec]) -> list[ClipSpec]:
        """Joins numbered images into one clip, at the position of the first image."""
        images = {clip.path: clip for clip in clips if clip.is_image and clip.path is not None and clip.path.is_file()}
        videos = [clip.path for clip in clips if clip.path is not None and clip.suffix.lower() in VIDEOS]
        joined: dict[ClipSpec, ClipSpec] = {}
        for files in group_sequences([file for file in images if file not in self.separate_images])[0]:
            if _is_animated(files[0]):  # each is a clip, even if it is numbered
                continue
            name = f"{files[0]} ... {files[-1].name}"
            sequence = ClipSpec.of_images(name, files)
            if reason := self._why_separate(sequence.name, files, videos):
                self.skipped.append(_separate_line(name, len(files), reason))
            else:
                self.skipped.append(_joined_line(name, len(files)))
                joined.update((images[file], sequence) for file in files)
        joined_or_single = (joined.get(clip, clip) for clip in clips)
        return list({id(clip): clip for clip in joined_or_single}.values())  # the hash of a sequence covers all files

    def _why_separate(self, name: str, images: list[Path], videos: Sequence[Path]) -> str | None:
        """Reason why images are one clip each; None if they are one clip called *name*.

        Args:
            videos: the videos beside them. Phones store a Live Photo as an image and a video of the same name.
        """
        if self.each is not None or not images or self._has_results(name):
            return None
        if len(images) == 1 and not FRAME.search(images[0].stem):
            return "alone"
        if any(self._has_results(image.stem) for image in images):
            return _OWN_RESULTS
        if {_shot_name(file) for file in images} & {_shot_name(file) for file in videos}:
            return "with videos of the same names"
        if videos and not group_sequences(images)[0]:
            return "beside videos"
        return why_photographs(images)

    def _has_results(self, name: str) -> bool:
        return self.results is not None and has_summary(self.results / name)


def find_clips(
    words: Iterable[str | os.PathLike[str]],
    *,
    each: bool | None = None,
    results: Path | None = None,
    is_result: Callable[[Path], bool] | None = None,
) -> ClipSearch:
    """Finds the clips that the arguments name. Patterns expand in natural order, and folders of videos give their
    videos. Other files are skipped.

    Numbered images (:func:`gsanet.video.inputs.image_sequence.group_sequences`) are one clip.

    Args:
        each: True makes every image a clip, also in folders. False joins numbered images and the images of a folder.
            None joins them unless they are photographs (:func:`gsanet.video.inputs.photographs.why_photographs`).
        results: output folder of a resumed run. Images with results there are grouped as before.
        is_result: says whether an earlier run of the command has written a file. Such files are skipped.
    """
    search = ClipSearch(each, results, is_result)
    clips: dict[object, ClipSpec] = {}
    for word in words:
        for clip in search.expand_argument(os.fspath(word)):
            if message := clip.missing_message:
                search.missing.append(message)
            elif clip.kind == "file" and clip.path and not may_be_clip(clip.path):
                search.skipped.append(f"skipped {clip.display_name}: not a video ({clip.suffix or 'unknown format'})")
            elif clip.path and clip.path.name in SYSTEM_FOLDERS:
                search.skipped.append(f"skipped {clip.display_name}: a folder of the system")
            else:
                clips.setdefault(clip.images or clip.address or whole_path(clip.path or Path()), clip)
    if names := [*dict.fromkeys(map(str, search.own_results))]:
        search.skipped.append(f"skipped {shorten_list(names, 3)}: results of an earlier run")
    found = search.skip_copies(list(clips.values()))
    search.clips = found if each else search.join_images(found)
    return search


def _is_animated(file: Path) -> bool:
    with suppress(GsanetError), open_image(file) as image:
        return bool(getattr(image, "is_animated", False))
    return False


def _with_suffix(files: Sequence[Path], suffixes: Collection[str]) -> list[Path]:
    return [file for file in files if file.suffix.lower() in suffixes]


def _joined_line(name: str, count: int) -> str:
    return f"{name}: {count} images are one clip (--each: one clip per image)"


def _separate_line(name: str, count: int, reason: str) -> str:
    return f"{name}: {count} images {reason} are one clip each (--no-each: one clip of all)"


def _shot_name(file: Path) -> str:
    """Name that the image and the video of a Live Photo share. iPhones mark edited files with an E: ``IMG_E0042``."""
    return re.sub(r"^img_e(?=\d)", "img_", file.stem.casefold())


def _most_alike(images: list[Path]) -> list[Path]:
    """Images that decide whether a folder holds photographs: its first series, or the longest sequence if it has more
    than half of that."""
    images = split_series(images)[0]
    longest = max(group_sequences(images)[0], key=len, default=[])
    return longest if 2 * len(longest) > len(images) else images
