"""Reads image folders, image sequences and single images as clips."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from fractions import Fraction
from functools import cached_property
from pathlib import Path

from gsanet.utils.errors import GsanetError
from gsanet.utils.shell import quote_argument
from gsanet.utils.types import ImageArray
from gsanet.video.clip import DEFAULT_FPS, Clip, Frame
from gsanet.video.color.bit_depth import Levels, ValueRange, clip_levels, sampled_frames, value_range
from gsanet.video.images.display import (
    DecodedImage,
    ImageRef,
    as_displayed,
    broken_images,
    display_size,
    video_in_photo,
)
from gsanet.video.images.io import image_type, read_rgb, read_size
from gsanet.video.inputs.frame_names import frame_positions
from gsanet.video.inputs.image_sequence import RGB, list_frames, list_images, shorten_list
from gsanet.video.rational import as_fraction
from gsanet.video.readers.decoder import best_stream, open_container


class ImageFolder(Clip):
    """Images in the natural order of their names. Each frame has the name of its file.

    Images are decoded as a viewer displays them: with EXIF orientation, and composited on white. Images with more than
    8 bits use the same levels in the whole clip (:mod:`gsanet.video.color.bit_depth`). Masks align with the displayed
    image, not with the stored one. Images of other sizes are scaled to the size of the first.

    A sequence folder of the data layout, with ``RGB`` inside, is a clip with the name of that folder.

    Raises:
        GsanetError: the folder has no images, or the first is unreadable.
    """

    separate_frames = True

    def __init__(self, folder: Path, fps: Fraction | None = None) -> None:
        rgb_folder = folder / RGB
        image_folder = rgb_folder if rgb_folder.is_dir() and not list_images(folder, empty=True) else folder
        files, order_note, series_warning = list_frames(image_folder)
        self._begin(folder.resolve().name, folder, _pages(files), fps)
        if order_note:
            self.add_note(order_note)
        if series_warning:
            self.add_warning(series_warning)

    @classmethod
    def of_image(cls, file: Path, fps: Fraction | None = None, pages: Sequence[tuple[int, int]] = ()) -> ImageFolder:
        """Clip with one image as its only frame.

        Args:
            pages: pages of a TIFF file (:func:`gsanet.video.images.tiff.list_pages`). If there are several, each is a
                frame.
        """
        images = {file.stem: ImageRef(file)}
        if len(pages) > 1:
            images = {f"{i:05d}": ImageRef(file, *page) for i, page in enumerate(pages)}
        clip = cls.__new__(cls)
        clip._begin(file.stem, file, images, fps)
        if start := video_in_photo(file):
            video = quote_argument(f"subfile,,start,{start},end,0,,:{file.name}")
            clip.add_warning(
                "it is a motion photo, and only its image is used. For its video: export it on the phone, or "
                f"ffmpeg -i {video} -c copy video.mp4"
            )
        return clip

    @classmethod
    def of_files(
        cls, name: str, files: Mapping[str, Path], fps: Fraction | None = None, *, stored: bool = False
    ) -> ImageFolder:
        """Clip of selected images, by frame name in their order. For example, one sequence of a folder with several.

        Args:
            stored: read stored pixels with :mod:`gsanet.video.images.io`. The annotations of datasets align with these.
        """
        clip = cls.__new__(cls)
        clip._begin(name, next(iter(files.values())).parent, _pages(files), fps, stored)
        return clip

    def _begin(
        self, name: str, path: Path, pages: Mapping[str, ImageRef], fps: Fraction | None, stored: bool = False
    ) -> None:
        broken = {} if stored else broken_images([page.file for page in pages.values()])
        self._pages = [(name, page) for name, page in pages.items() if page.file not in broken]
        # Broken and missing images leave gaps, so the other images keep their times.
        positions, missing = frame_positions([] if stored else list(pages))
        pairs = zip(positions or range(len(pages)), pages.values(), strict=True)
        self._slots = [position for position, page in pairs if page.file not in broken]
        self._stored = stored
        first = self._pages[0][1]
        height, width = read_size(first.file) if stored else display_size(first)
        super().__init__(name, path, width, height, fps or DEFAULT_FPS)
        self.files = {name: page.file.name for name, page in self._pages if name == page.file.stem}
        if len(self.files) > 1 and not stored:
            # FFmpeg and editors store the aspect ratio of an anamorphic video with its extracted frames.
            with suppress(GsanetError), open_container(first.file) as container:
                self.pixel_aspect = as_fraction(best_stream(container, first.file).sample_aspect_ratio) or Fraction(1)
        for error in broken.values():
            self.add_warning(f"{error}; the other images are used")
        if missing:
            self.add_warning(f"frames are missing ({shorten_list(missing)}): the frame before them lasts longer")

    @property
    def length(self) -> int:
        return len(self._pages)

    def frames_at(self, indices: Iterable[int]) -> Iterator[Frame]:
        """Like :meth:`Clip.frames_at`. Reads only the files of these frames."""
        for index in sorted(set(indices)):
            if 0 <= index < len(self._pages):
                name, page = self._pages[index]
                try:
                    image = read_rgb(page.file) if self._stored else self._read(page)
                except GsanetError as error:
                    if self._stored or len(self._pages) == 1:
                        raise
                    self.add_warning(f"{error}; the other images are used")
                    continue
                time = float((self._slots[index] - self._slots[0]) / self.fps)
                yield self.make_frame(index, time, name, image)

    def _read(self, page: ImageRef) -> ImageArray:
        decoded = page.decode()
        if decoded.animated:
            kind = image_type(page.file) or ""
            contents = {"tiff": "has several pages", "heif": "holds several photographs"}.get(kind, "is animated")
            hint = "save each as a file of its own" if kind == "heif" else "open the file alone to use all"
            self.add_warning(f"{page.file.name} {contents}: only its first image is used; {hint}")
        return as_displayed(decoded.to_srgb(self.levels or self._guessed_levels(decoded)), decoded.orientation, self)

    def _guessed_levels(self, decoded: DecodedImage) -> Levels | None:
        kind = decoded.values.dtype.name
        return None if decoded.states_white else self._levels_by_kind.get(kind) or clip_levels((), kind)

    @cached_property
    def _levels_by_kind(self) -> dict[str, Levels]:
        """Black and white level for each data type of the images that do not state their white."""
        ranges: dict[str, list[ValueRange]] = {}
        for index in sampled_frames(len(self._pages)):
            with suppress(GsanetError):  # reported when the frame is read
                decoded = self._pages[index][1].decode()
                if not decoded.states_white:
                    ranges.setdefault(decoded.values.dtype.name, []).append(value_range(decoded.values))
        levels = {kind: clip_levels(frames, kind) for kind, frames in ranges.items()}
        for kind, kind_levels in levels.items():
            self.add_note(kind_levels.describe(ranges[kind]))
        return levels


def _pages(files: Mapping[str, Path]) -> dict[str, ImageRef]:
    return {name: ImageRef(file) for name, file in files.items()}
