"""Training dataset of the network that corrects masks and follows objects."""

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np
import torch
from numpy.typing import NDArray
from torch import Tensor
from torch.utils.data import Dataset

from gsanet.compat.data_refiner_views import View, ViewStore
from gsanet.data.mask_errors import add_mask_errors
from gsanet.data.prompts import click_on_errors, draw_box, draw_clicks, less_certain, random_box
from gsanet.data.sample import SampleSpec
from gsanet.utils.types import ProbMap
from gsanet.video.images.io import Mask
from gsanet.video.resize import resize

MEMORY = (0, 1, 3, 0, 2)
"""Earlier frames that the samples of a step have, in turn. All samples of a step have the same number."""

MEMORY_WITH_CLICKS = (0, 0, 0, 0, 2)
"""The same if all samples have clicks."""

OTHER_OBJECT = 0.3
"""Probability that a distractor or a segment is the object, if earlier frames or clicks can show it."""

PREDICTED = 0.25
"""Share of the masks that the image model has predicted. The others are true masks with random errors."""

UNKNOWN = 0.2
"""Share of the samples without a mask. Without earlier frames and clicks, their object is the prominent one."""

HIDDEN = 0.08
"""Probability that the object of the earlier frames is not in the image."""

CLICKED = (0.55, 0.08)
"""Probability of a user's clicks or box, without earlier frames and with them."""

NEW_OBJECT, BOX = 0.45, 0.25
"""Share of the clicks without earlier frames that show an object without a mask, and share of boxes among these."""

EXACT = 0.7
"""Share of earlier frames whose mask is the true one. The others have random errors."""

CONFUSED = 0.7
"""Share of the masks that include :attr:`~gsanet.compat.data_refiner_views.View.confusable`."""

CONFUSION_REMEMBERED = 0.5
"""Share of these samples whose earlier masks include it, too."""

MOSTLY_LOST = 0.25
"""Share of the masks that lack most of the object, if earlier frames show it. A video model loses what stops moving."""

BYSTANDER = 0.3
"""Share of the masks that include another object, or lack a segment of their own."""

WITH_HELD = 0.85
"""Probability that :attr:`~gsanet.compat.data_refiner_views.View.held` is a part of the prominent object."""

CHANGED = (0.6, 0.12)
"""Probability that a distractor or a segment is added to the prominent object or removed from it, if clicks correct
the mask and if earlier frames show it."""

HELD_WRONG = 0.35
"""Share of the masks that contradict the earlier frames about the held object. The earlier frames are right."""

LESS_CERTAIN = 0.7
"""Share of the masks that are less certain if there are earlier frames, as in clips."""

SIMILAR_REMEMBERED = 0.2
"""Share of earlier masks that include an object that looks like the right one."""


class RefinerSample(NamedTuple):
    """Tensors of K training samples. Features are of patches, C numbers each."""

    image: Tensor
    """uint8 (K,4,h,w): RGB, and the mask to correct"""
    clicks: Tensor
    """int8 (K,1,h,w): 1 on the object, -1 beside it"""
    features: Tensor
    """float16 (K,n,C)"""
    memory: Tensor
    """float16 (K,M,C): features of earlier frames"""
    memory_masks: Tensor
    """uint8 (K,m,h,w): their masks"""
    mask: Tensor
    """uint8 (K,1,h/2,w/2): true mask"""


class _Object(NamedTuple):
    """The object of a sample, which may have several parts."""

    number: int = 0
    """Of its mask in a view."""
    with_held: bool = False
    changed: tuple[int, ...] = ()
    """Numbers of masks that are added to it, or removed if it covers them."""

    def mask(self, view: View) -> Mask:
        """Its pixels in a view, (h,w)."""
        mask: Mask = np.logical_xor.reduce(view.masks[[self.number, *self.changed]] > 0)
        return mask | (view.held > 0) if self.with_held else mask


class RefinerDataset(Dataset[RefinerSample]):
    """Masks with errors, the true masks, and earlier frames.

    Args:
        only_clicks: all samples have clicks or a box.
        clicked: replaces :data:`CLICKED`.
    """

    def __init__(self, views: ViewStore, *, only_clicks: bool = False, clicked: tuple[float, float] = CLICKED) -> None:
        self.views, self._only_clicks, self._clicked = views, only_clicks, clicked

    def __getitem__(self, spec: SampleSpec) -> RefinerSample:
        rng = np.random.default_rng(spec.seed)
        count = (MEMORY_WITH_CLICKS if self._only_clicks else MEMORY)[spec.seed[1] % len(MEMORY)]
        views = self.views[spec.items[0]]
        target, *others = (views[i] for i in rng.permutation(len(views)))
        hidden = bool(count) and not self._only_clicks and rng.random() < HIDDEN
        if hidden:  # these frames are of another video
            others = self.views[spec.items[1]]
        earlier = [others[i % len(others)] for i in range(count)]
        clicked = self._only_clicks or (not hidden and rng.random() < self._clicked[bool(count)])
        is_new = clicked and not count and rng.random() < NEW_OBJECT
        chosen = _Object(0, True) if hidden else _choose_object(rng, [target, *earlier], clicked=clicked, is_new=is_new)
        truth = chosen.mask(target) & (not hidden)
        confused = chosen.number == 0 and not hidden and rng.random() < CONFUSED
        if is_new:
            clicked = not (target.is_part(chosen.number) or rng.random() < BOX)  # a click on a part means the whole
            mask = np.full(truth.shape, 0.5, np.float32) if clicked else draw_box(random_box(rng, truth), truth.shape)
        elif clicked and not count:
            mask = _mask_to_click_on(rng, target, chosen)
        else:
            mask = _mask_to_correct(rng, target, chosen, earlier, hidden=hidden, confused=confused)
        confused = confused and rng.random() < CONFUSION_REMEMBERED
        earlier_masks = [_earlier_mask(rng, view, chosen, confused=confused) for view in earlier]
        if count and rng.random() < LESS_CERTAIN:
            mask = less_certain(mask)
        clicks = click_on_errors(rng, mask, truth) if clicked else np.zeros(truth.shape, np.int8)
        mask = draw_clicks(mask, clicks)
        size = truth.shape
        return RefinerSample(
            torch.from_numpy(np.dstack([target.image, _to_uint8(mask)])).permute(2, 0, 1)[None],
            torch.from_numpy(clicks)[None, None],
            torch.from_numpy(target.features.copy())[None],
            torch.from_numpy(np.concatenate([target.features[:0], *(view.features for view in earlier)]))[None],
            torch.from_numpy(_to_uint8(np.reshape(earlier_masks, (1, count, *size)))),
            torch.from_numpy(resize(truth.astype(np.uint8) * np.uint8(255), (size[0] // 2, size[1] // 2)))[None, None],
        )


def _choose_object(rng: np.random.Generator, views: Sequence[View], *, clicked: bool, is_new: bool) -> _Object:
    """The prominent object. Earlier frames and clicks can show another one, add one to it, or remove a part of it.

    Args:
        views: that of the sample, and the earlier ones.
        is_new: the clicks show an object, and correct no mask.
    """
    with_held, has_memory = rng.random() < WITH_HELD, len(views) > 1
    showing = views[1:] if has_memory and not clicked else views  # a remembered object may have left
    visible = np.flatnonzero(np.min([view.masks[1:].mean((1, 2)) for view in showing], axis=0) > 1)
    if len(visible) and (has_memory or clicked):
        other = 1 + int(rng.choice(visible))
        if rng.random() < (2 * OTHER_OBJECT if is_new else OTHER_OBJECT):
            return _Object(other)
        if not is_new and other != views[0].copy[0] and rng.random() < CHANGED[has_memory]:
            return _Object(0, with_held, (other,))
    return _Object(0, with_held or is_new)


def _with_bystander(rng: np.random.Generator, view: View, chosen: _Object) -> Mask:
    """The object with another one, or without one of its segments, (h,w)."""
    mask, other = chosen.mask(view), view.masks[rng.integers(len(view.masks))] > 0
    wrong = mask | other if (other & ~mask).any() else mask & ~other
    return wrong if wrong.any() else mask


def _mask_to_click_on(rng: np.random.Generator, view: View, chosen: _Object) -> ProbMap:
    """A mask (h,w) as a user sees it: 0 and 1, and mostly with an exact outline."""
    if view.held.any() and not chosen.number and not chosen.changed:
        mask = chosen._replace(with_held=not chosen.with_held).mask(view)
    elif chosen.changed:
        mask = chosen._replace(changed=()).mask(view)
    else:
        mask = _with_bystander(rng, view, chosen)
    if np.array_equal(mask, chosen.mask(view)):
        mask = add_mask_errors(rng, view.image, mask) > 0.5
    return mask.astype(np.float32)


def _mask_to_correct(
    rng: np.random.Generator, view: View, chosen: _Object, earlier: Sequence[View], *, hidden: bool, confused: bool
) -> ProbMap:
    """The mask to correct, (h,w) from 0 to 1.

    Wrong parts are blurred together with the right ones. A sharp outline would tell the network which ones are wrong.
    """
    number, remembers_held = chosen.number, any(other.held.any() for other in earlier)
    similar = None if hidden else view.similar_object(number)
    only_mask_tells = similar is not None or (view.held.any() and not (chosen.with_held or remembers_held or number))
    if not only_mask_tells:
        if rng.random() < (0.5 if hidden else UNKNOWN):
            return np.full(view.held.shape, 0.5, np.float32)
        if number == 0 and rng.random() < PREDICTED:
            return view.predicted.astype(np.float32) / np.float32(255)
    if remembers_held and rng.random() < HELD_WRONG:
        chosen = chosen._replace(with_held=not chosen.with_held)
    mask = chosen.mask(view).astype(np.float32)
    if similar is not None:
        mask[similar] = max(0, rng.uniform(-0.2, 0.5))
    elif rng.random() < BYSTANDER:
        mask += np.float32(rng.uniform(0.4, 1)) * (_with_bystander(rng, view, chosen) - mask)
    if confused:
        mask[view.confusable > 0] = min(1, rng.uniform(0.6, 1.3))
    mask = add_mask_errors(rng, view.image, mask)
    if earlier and not only_mask_tells and rng.random() < MOSTLY_LOST:
        mask *= resize(rng.uniform(-2.5, 1.5, (5, 5)).astype(np.float32), (mask.shape[0], mask.shape[1])).clip(0, 1)
    return mask


def _earlier_mask(rng: np.random.Generator, view: View, chosen: _Object, *, confused: bool) -> ProbMap:
    mask = chosen.mask(view) | (confused & (view.confusable > 0))
    similar = view.similar_object(chosen.number)
    if similar is not None and rng.random() < SIMILAR_REMEMBERED:
        mask |= similar
    return mask.astype(np.float32) if rng.random() < EXACT else add_mask_errors(rng, view.image, mask)


def _to_uint8(mask: ProbMap) -> NDArray[np.uint8]:
    return (255 * mask).round().astype(np.uint8)
