"""What the decoder is told about its object: a soft mask with errors, the detector's map, clicks or a box."""

from typing import NamedTuple

import torch
import torch.nn.functional as F
from torch import Tensor

from gsanet.model.refiner_task import Task
from train_networks.detector.loss import draw_patches
from train_networks.maps import (
    area,
    box_blur,
    chance,
    gaussian_blur,
    iou,
    peak,
    per_map,
    random_ellipse,
    random_point,
    resized,
    uniform,
)
from train_networks.tracker.canvas import LIGHT, THINGS
from train_networks.tracker.clicks import box_around, clicks_on_errors, clicks_on_object, draw_clicks
from train_networks.tracker.errors import Appearance, piece_of_room, side_of, with_errors
from train_networks.tracker.network import KeyframeNetworks
from train_networks.tracker.pairs import Views

REAL_ERRORS, MIN_REAL_IOU = 0.3, 0.35
"""Share of the soft masks that come from the detector, if it has found the object with this IoU."""

WRONG_THING = 0.3
"""Share of the imitated soft masks that are unsure about a whole thing."""

UNDETECTED, UNDETECTED_LATER = 0.15, 0.35
"""Shares of the subjects without a map of the detector, in first and in second views."""

MISSED_PART = 0.35
"""Share of the detector's maps that lack a part of the subject. It misses few parts in its own training data."""

WITH_ROOM, WITH_LIGHT, DETECTED_TOO = 0.4, 0.6, 0.2
"""Shares of the soft masks that include a piece of the room, and shadows, reflections or captions.

GSA-Net adds such regions. In the last share, the detector's map includes them, too."""

NEW_OBJECT, BOX = 0.6, 0.45
"""Share of the clicks that show an object and correct no mask, and share of the boxes among these."""

SECOND_PASS, SECOND_PASS_CLICKED, SECOND_PASS_LATER, CORRECTED = 0.08, 0.35, 0.3, 0.6
"""Shares of the views that get the decoder's own mask, and share of the clicked ones that get more clicks with it."""

MOSTLY_LOST = 0.1
"""Share of the second views with little of their soft mask."""

UNSURE, UNSURE_LATER = 0.15, 0.8
"""Shares of the soft masks that are less certain. The engine gives such masks together with a memory."""

UNKNOWN, UNKNOWN_LATER, SEARCHED = 0.15, 0.12, 0.55
"""Shares of the views without a soft mask: of prominent objects, with a memory, and with a hidden object."""

_SEEDS, _MIN_SCORE = 4, -0.85
"""Proposals of the detector on a target, and the logit of the score of one that counts."""


class Prompts(NamedTuple):
    """For all :class:`Views` of a batch."""

    mask: Tensor
    detected: Tensor
    """The detector's map of a subject. The soft mask includes it."""
    task: Tensor
    clicks: Tensor
    """With the size of the images. Only first views have some."""


@torch.no_grad()
def draw_prompts(networks: KeyframeNetworks, views: Views, features: Tensor) -> tuple[Prompts, Tensor]:
    """Random prompts for *views* with these *features*, and the mask of each view with imitated errors."""
    truth, appearance = views.masks.members, Appearance(views.rgb, features)
    task = torch.where(views.is_later.flatten() & (views.task == Task.CLICKS), Task.OBJECT, views.task)
    known = torch.where(chance(truth, 0.5), views.masks.chosen, truth)  # the engine also chooses some belongings
    unsure = torch.lerp(known, uniform(truth, 0.25, 0.75), views.masks.toggled * chance(truth, WRONG_THING))
    imitated, real = with_errors(unsure, appearance), _detect(networks, features, known)
    is_real = chance(truth, REAL_ERRORS) & (iou(real, truth) > MIN_REAL_IOU)
    no_clicks = torch.zeros_like(views.rgb[:, :1])
    prompts = _as_found(views, Prompts(torch.where(is_real, real, imitated), real, task, no_clicks), appearance)
    prompts = _with_user(views, prompts, imitated)
    prompts = _with_second_pass(networks, views, features, prompts)
    return _weaken(views, prompts), imitated


def _detect(networks: KeyframeNetworks, features: Tensor, target: Tensor) -> Tensor:
    """The proposals of the detector that lie on a *target*, as one map."""
    cells = F.adaptive_avg_pool2d(target, (2 * features.shape[1], 2 * features.shape[2]))
    seeds = draw_patches(F.avg_pool2d(cells, 2).flatten(1), _SEEDS)
    proposals = networks.detector.propose(networks.embed(features), seeds)
    maps = proposals.masks.sigmoid()
    counts = (area(maps * cells) > 0.5 * area(maps)) & (proposals.scores[..., None, None] > _MIN_SCORE)
    joined = (maps * counts).amax(1, keepdim=True)
    # In the engine, the detector sees the whole frame. So the map of a small object has few cells.
    fine, middle, coarse = (resized(F.avg_pool2d(joined, step, ceil_mode=True), target.shape[2:]) for step in (1, 2, 3))
    kind = uniform(target)
    return torch.where(kind < 0.4, fine, torch.where(kind < 0.8, middle, coarse))


def _as_found(views: Views, prompts: Prompts, appearance: Appearance) -> Prompts:
    """Adds the regions that GSA-Net takes by mistake. Only subjects keep the detector's map."""
    truth, is_subject = views.masks.members, per_map(prompts.task == Task.SUBJECT)
    missed = box_blur(random_ellipse(truth, random_point(truth), side_of(truth) * uniform(truth, 0.15, 0.5)), 3)
    is_detected = is_subject & ~chance(truth, torch.where(views.is_later, UNDETECTED_LATER, UNDETECTED))
    detected = prompts.detected * (1 - missed * chance(truth, MISSED_PART)) * is_detected
    room = (((views.ids == 0) | (views.ids >= THINGS.stop)) & (truth < 0.5)).float()
    piece = piece_of_room(truth, room, appearance) * (is_subject & chance(truth, WITH_ROOM))
    extra = torch.maximum(piece, (views.ids == LIGHT) & chance(truth, WITH_LIGHT))
    extra = gaussian_blur(extra * uniform(truth, 0.7, 1), uniform(truth, 0.4, 1.5))
    detected = torch.maximum(detected, extra * (chance(truth, DETECTED_TOO) & (peak(detected) > 0)))
    mask = torch.maximum(torch.maximum(prompts.mask, extra), detected)
    # A detected subject is visible, also if it has turned and differs from its memory.
    return prompts._replace(mask=mask, detected=detected * ~views.is_hidden)


def _with_user(views: Views, prompts: Prompts, imitated: Tensor) -> Prompts:
    """Replaces the prompts of the task CLICKS. A user shows a new object, or corrects a wrong mask."""
    truth, toggled, is_clicked = views.masks.members, views.masks.toggled, per_map(prompts.task == Task.CLICKS)
    is_new, is_box = chance(truth, NEW_OBJECT), chance(truth, BOX)
    has_wrong_thing = chance(truth, 0.6) & (peak(toggled) > 0)
    wrong = torch.where(has_wrong_thing, (truth > 0.5) ^ (toggled > 0.5), imitated > 0.5).float()
    clicks = draw_clicks(prompts.clicks, clicks_on_object(views.masks.main, truth), is_clicked & is_new & ~is_box)
    clicks = draw_clicks(clicks, clicks_on_errors(wrong, truth), is_clicked & ~is_new)
    shown = torch.where(is_new, torch.where(is_box, box_around(truth), 0.5), wrong)
    return prompts._replace(mask=torch.where(is_clicked, shown, prompts.mask), clicks=clicks)


def _with_second_pass(networks: KeyframeNetworks, views: Views, features: Tensor, prompts: Prompts) -> Prompts:
    """Replaces some soft masks by the decoder's own, as in the second pass of the engine and after a first click.

    Users click where the network is certain and wrong. Random errors do not teach it to give way there (Sofiiuk et al.,
    "Reviving Iterative Training with Mask Guidance for Interactive Segmentation", 2021).
    """
    mask, detected, task, clicks = prompts
    own = networks.segment(views.rgb, features, mask, detected, task, clicks=clicks).mask.sigmoid()
    is_clicked = per_map(task == Task.CLICKS)
    share = torch.where(views.is_later, SECOND_PASS_LATER, torch.where(is_clicked, SECOND_PASS_CLICKED, SECOND_PASS))
    is_repeated = chance(own, share)
    is_corrected = is_repeated & is_clicked & chance(own, CORRECTED)
    own = torch.where(is_corrected, own.round(), own)
    clicks = draw_clicks(clicks, clicks_on_errors(own, views.masks.members), is_corrected)
    return Prompts(torch.where(is_repeated, own, mask), detected * ~is_repeated, task, clicks)


def _weaken(views: Views, prompts: Prompts) -> Prompts:
    """Takes away parts of the soft masks, their certainty, or all of them. The memory then has to show the object."""
    (mask, detected, task, clicks), is_later = prompts, views.is_later
    is_unclicked = per_map(task != Task.CLICKS)
    patches = resized(4 * torch.rand(len(mask), 1, 5, 5, device=mask.device) - 2.5, mask.shape[2:]).clamp(0, 1)
    kept = torch.where(is_later & chance(mask, MOSTLY_LOST), patches, 1)
    mask, detected = mask * kept, detected * kept
    is_unsure = chance(mask, torch.where(is_later, UNSURE_LATER, UNSURE * is_unclicked))
    mask = torch.where(is_unsure, 0.5 + 0.35 * (mask - 0.5), mask)  # as gsanet.data.prompts.less_certain
    share = torch.where(is_later, UNKNOWN_LATER, UNKNOWN * (views.is_prominent & is_unclicked))
    is_unknown = chance(mask, torch.where(views.is_hidden, SEARCHED, share))
    task = torch.where((is_unknown & is_later & chance(mask, 0.7)).flatten(), Task.OBJECT, task)  # as in a search
    return Prompts(torch.where(is_unknown, 0.5, mask), detected * ~is_unknown, task, clicks)
