"""The layer between the subject and its background, such as a title."""

from fractions import Fraction

import numpy as np

from gsanet.results.render.cropping import crop_layer
from gsanet.results.render.edits import Edits
from gsanet.results.render.looped_clip import LoopedClip, Note, ignore_note, source_hash
from gsanet.utils.errors import GsanetError
from gsanet.video.color.alpha import remove_white
from gsanet.video.color.layer import Layer
from gsanet.video.resize import resize


class BehindLayer:
    """A clip with alpha, scaled to fit into the result and centered. Filling the result would cut off letters."""

    def __init__(self, clip: LoopedClip) -> None:
        self._clip = clip
        self._layer: Layer | None = None

    def at(self, time: float, size: tuple[int, int]) -> Layer:
        """The layer in RGB at a *time* of a result with this *size* (h,w). Times must not decrease."""
        if self._clip.advance(time) or self._layer is None:
            self._layer = self._fit(*size)
        return self._layer

    def _fit(self, height: int, width: int) -> Layer:
        frame, own_size = self._clip.frame, self._clip.size
        scale = min(height / own_size[0], width / own_size[1])
        rows, columns = (max(1, round(side * scale)) for side in own_size)
        alpha = np.full((rows, columns), 255, np.uint8) if frame.alpha is None else resize(frame.alpha, (rows, columns))
        # Scaling comes first, so the colors of transparent pixels have no weight.
        colors = remove_white(resize(frame.image, (rows, columns)), alpha)
        box = ((columns - width) // 2, (rows - height) // 2, width, height)
        return crop_layer(Layer(colors, alpha), box, (height, width))


def open_behind(
    edits: Edits, pixel_aspect: Fraction = Fraction(1), note: Note = ignore_note, start: float | None = None
) -> BehindLayer | None:
    """Opens the file ``behind`` of the *edits*, if they have one. Other arguments as for :class:`LoopedClip`.

    Raises:
        GsanetError: the file cannot be read.
    """
    if edits.behind is None:
        return None
    try:
        clip = LoopedClip(edits.behind, pixel_aspect, note, start)
    except GsanetError as error:
        raise GsanetError(f"behind needs an image or a video with transparency: {error}") from None
    if clip.frame.alpha is None:
        note(f"{edits.behind} is opaque, so it hides the background: PNG, WebM and ProRes 4444 can be transparent")
    return BehindLayer(clip)


def behind_hash(edits: Edits) -> dict[str, str]:
    """Hash of the file ``behind`` for the summary, if the *edits* have one."""
    return {} if edits.behind is None else {"behind_hash": source_hash(edits.behind)}
