"""The one renderer: for files and folders of ``segment``, ``render`` and ``correct``, and for the server's downloads.

The order is: cut-out, holes, edits of its edge, crop and place, light, tint, outline, shadow, the layer behind it,
background. All steps but the light and that layer work on RGB or on the planes of the decoder. A video whose encoder
takes these planes never becomes RGB.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field
from functools import cached_property

import numpy as np
from av.video.reformatter import VideoReformatter
from numpy.typing import NDArray

from gsanet.results.render.analysis import NO_ANALYSIS, Analysis
from gsanet.results.render.background import Background
from gsanet.results.render.behind import BehindLayer
from gsanet.results.render.cropping import crop_image, crop_layer
from gsanet.results.render.edits import DEFAULT_BLUR, HIDING_BLUR, NO_EDITS, Edits
from gsanet.results.render.effects import draw_outline, draw_shadow, edit_matte, hardened, tinted, with_alpha
from gsanet.results.render.frame_background import FrameBackground
from gsanet.results.render.framing import box_at, crop_size, placed
from gsanet.results.render.ground_truth import Truth
from gsanet.results.render.holes import close_holes, with_closed_holes
from gsanet.results.render.light import Grade, relit
from gsanet.results.render.panel import panel
from gsanet.segment.matting.alpha import AnyRegion, matte
from gsanet.segment.matting.colors import cut_out
from gsanet.segment.matting.tiles import TileCache
from gsanet.segment.result import FrameResult
from gsanet.utils.types import ImageArray
from gsanet.video.clip import Clip
from gsanet.video.color.layer import Layer
from gsanet.video.color.tags import rgb_to_yuv
from gsanet.video.color.yuv import Pixels, YuvImage, as_rgb
from gsanet.video.readers.source_colors import SourceColors, add_remainder
from gsanet.video.writers.output_file import OutputFile

GIF_LACKS_SHADOW = "a GIF has no soft transparency, so it lacks the shadow: choose a background"


@dataclass(eq=False)
class Renderer:
    """Renders the consecutive frames of a clip with one look."""

    clip: Clip
    edits: Edits = NO_EDITS
    background: Background | None = None
    """Of the composite; transparent if None."""
    analysis: Analysis = NO_ANALYSIS
    size: tuple[int, int] | None = None
    """(h,w) to which the crop is scaled. If None, the resolution of the edits, or else the size of the largest box."""
    tint: str | None = None
    behind: BehindLayer | None = None
    """Between the subject and the background of the composite."""
    truth: Truth | None = None
    """Ground truth for the panel."""
    source: SourceColors | None = None
    """Gives ProRes more than 8 bits."""
    reuses_tiles: bool = True
    """Whether alpha may depend on earlier frames of the shot, which is faster."""
    _tiles: dict[int, TileCache] = field(default_factory=dict, init=False)
    _converter: VideoReformatter = field(default_factory=VideoReformatter, init=False)
    _converted: tuple[ImageArray, YuvImage] | None = field(default=None, init=False)

    def __post_init__(self) -> None:
        if self.edits.invert and self.edits.blur is None and self.background == FrameBackground(DEFAULT_BLUR):
            self.background = FrameBackground(HIDING_BLUR)
        if self.analysis.crop is None and self.edits.changes_place:
            self.analysis = self.analysis._replace(crop=(0, 0, self.clip.width, self.clip.height))
        if self.size is None and self.analysis.crop:
            self.size = crop_size(self.analysis.crop, self.edits)

    def __call__(self, result: FrameResult) -> RenderedFrame:
        """The images of the next frame."""
        if self.reuses_tiles and self.clip.length != 1 and result.shot not in self._tiles:
            self._tiles = {result.shot: TileCache()}  # so a correction leaves the images of other shots as they are
        return RenderedFrame(self, result, self._tiles.get(result.shot))

    @property
    def keeps_frame(self) -> bool:
        """Whether the composite is the frame itself, except where :attr:`behind` shows."""
        return self.background == FrameBackground() and self.tint is None and not self.edits.surrounds_subject

    def background_like(self, colors: Pixels, background: ImageArray) -> Pixels:
        """A *background* in the kind of some *colors*. A color or a photograph is converted once."""
        if not isinstance(colors, YuvImage):
            return background
        if self._converted is None or self._converted[0] is not background:
            frame = rgb_to_yuv(self._converter, background, "yuv420p", colors.color_space)
            self._converted = background, YuvImage.of(frame, colors.color_space)
        return self._converted[1]


class RenderedFrame:
    """The images of one frame. Each is rendered on first access."""

    def __init__(self, renderer: Renderer, result: FrameResult, tiles: TileCache | None) -> None:
        self.result, self._renderer, self._edits, self._tiles = result, renderer, renderer.edits, tiles
        self._unconverted = result.copy_with()  # reading the image of a result drops its planes
        crop, holes, self._grades = renderer.analysis
        self._holes, self._unplaced = holes.get(result.index, ()), box_at(crop, result.index)
        self._box = placed(self._unplaced, self._edits) if self._unplaced else None
        height, width = renderer.clip.height, renderer.clip.width
        if self._box == (0, 0, width, height) and renderer.size == (height, width):
            self._box = None

    def for_file(self, content: str, file: OutputFile) -> Pixels:
        """The attribute *content*, in the form that is best for a *file*."""
        if content not in ("cutout", "composite"):
            return getattr(self, content)
        renderer, pixels = self._renderer, self._unconverted.pixels
        if self._edits.shadow and file.path.suffix.lower() == ".gif" and renderer.background is None:
            renderer.clip.add_warning(GIF_LACKS_SHADOW)
        in_planes = isinstance(pixels, YuvImage) and file.takes(pixels, renderer.size) and not renderer.behind
        if content == "composite" and self._grades:
            whole_alpha, layer = self._composite_layer
        else:
            whole_alpha, layer = self._layer_of(pixels) if in_planes else self._rgb_layer
        image = layer.packed() if content == "cutout" else self._on_background(whole_alpha, layer)
        if renderer.source is None or file.path.suffix.lower() != ".mov":
            return image
        remainder = renderer.source.remainder(self.result.name, self.result.image)
        return add_remainder(as_rgb(image), layer.alpha, crop_image(remainder, self._box, renderer.size))

    @cached_property
    def cutout(self) -> ImageArray:
        """:attr:`gsanet.segment.result.FrameResult.cutout` after the edits."""
        return as_rgb(self._rgb_layer[1].packed())

    @property
    def composite(self) -> ImageArray:
        """The subject on the background, RGB. Without a background it is the cut-out, RGBA."""
        return as_rgb(self._on_background(*self._composite_layer))

    @cached_property
    def alpha(self) -> NDArray[np.uint16]:
        """:attr:`gsanet.segment.result.FrameResult.matte` after the edits."""
        if self._edits.surrounds_subject:
            return self.cutout[..., 3] * np.uint16(257)
        alpha = close_holes(matte(self.result.pixels, self._region), self._holes)
        alpha = edit_matte(hardened(alpha) if self._edits.harden else alpha, self._edits)
        return crop_image(alpha, self._box, self._renderer.size)

    @property
    def matte(self) -> ImageArray:
        """:attr:`alpha` as a gray image, RGB."""
        return np.repeat((self.alpha >> 8).astype(np.uint8)[..., None], 3, axis=2)

    @property
    def masks(self) -> ImageArray:
        """The mask as a black and white image, RGB."""
        return np.repeat(self.result.mask[..., None].view(np.uint8) * np.uint8(255), 3, axis=2)

    @property
    def ids(self) -> NDArray[np.uint16]:
        """Object IDs. Without tracking, the object has ID 1."""
        return self.result.mask.astype(np.uint16) if self.result.ids is None else self.result.ids

    @property
    def overlay(self) -> ImageArray:
        """:attr:`gsanet.segment.result.FrameResult.overlay`."""
        return self.result.overlay

    @cached_property
    def panel(self) -> ImageArray:
        """:func:`gsanet.results.render.panel.panel`."""
        truth = self._renderer.truth
        return panel(self.result, None if truth is None else truth(self.result.name), compared=truth is not None)

    @cached_property
    def _region(self) -> AnyRegion | None:
        """Alpha of the object, which all images share."""
        return self._unconverted.estimate_alpha(self._tiles)

    @cached_property
    def _rgb_layer(self) -> tuple[ImageArray, Layer]:
        return self._layer_of(self.result.image)

    @property
    def _composite_layer(self) -> tuple[ImageArray, Layer]:
        return self._layer_of(self.result.image, self._grades) if self._grades else self._rgb_layer

    def _layer_of(self, image: Pixels, grades: Sequence[Grade] = ()) -> tuple[ImageArray, Layer]:
        """The edited alpha of the whole frame, and the finished subject in the kind of its *image*."""
        edits, size, layer, scale = self._edits, self._renderer.size, cut_out(image, self._region), 1.0
        if self._holes:
            layer = with_closed_holes(layer, image, self._holes)
        if edits.harden:  # the colors stay, because those of the frame would bring back the old background
            layer = Layer(layer.colors, hardened(layer.alpha))
        if edits.changes_alpha:
            alpha = edit_matte(layer.alpha, edits)
            layer = Layer(image, alpha) if edits.invert else with_alpha(layer, image, alpha)
        whole_alpha = layer.alpha
        if self._box and size:
            layer, scale = crop_layer(layer, self._box, size), size[0] / self._box[3]
        if grades and (background := self._renderer.background):
            layer = relit(layer, grades, self.result.index, background(self.result, layer.alpha), edits.scale)
        if self._renderer.tint is not None:
            layer = tinted(layer, self._renderer.tint)
        if edits.outline is not None:
            layer = draw_outline(layer, edits.outline, scale * edits.line_width(image.shape))
        if edits.shadow:
            layer = draw_shadow(layer, edits.scale)
        return whole_alpha, layer

    def _on_background(self, whole_alpha: ImageArray, layer: Layer) -> Pixels:
        renderer, background = self._renderer, self._background(whole_alpha, layer)
        behind = renderer.behind.at(self.result.time, layer.alpha.shape[:2]) if renderer.behind else None
        if background is None:
            return (layer if behind is None else layer.over_layer(behind)).packed()
        if behind is None:
            return background if renderer.keeps_frame else layer.over(background)
        composite = layer.over(behind.over(background))
        if not renderer.keeps_frame:
            return composite
        # The estimated colors of the subject would draw a seam on its own background.
        is_changed = (behind.alpha > 0) & (layer.alpha < 255)
        return Layer(composite, is_changed * np.uint8(255)).over(background)

    def _background(self, whole_alpha: ImageArray, layer: Layer) -> Pixels | None:
        """The background in the kind and size of a *layer*; None if it is transparent."""
        result, box, size, background = self._unconverted, self._box, self._renderer.size, self._renderer.background
        if background is None:
            return None
        if box and size and isinstance(background, FrameBackground):
            image = background.cropped(result, whole_alpha, box, size, self._unplaced or box, self._edits.invert)
        else:  # it fills the crop
            image = background(result, layer.alpha)
        return self._renderer.background_like(layer.colors, image)
