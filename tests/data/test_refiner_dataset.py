"""Samples that train the network that corrects masks."""

from collections import Counter
from itertools import count, islice

import numpy as np
import pytest

from gsanet.compat.data_refiner_dataset import RefinerDataset
from gsanet.compat.data_refiner_views import View
from gsanet.data.sample import SampleSpec

SIZE = (84, 112)
NOTHING = np.zeros(SIZE, np.uint8)


def box(left, right):
    mask = NOTHING.copy()
    mask[20:60, left:right] = 255
    return mask


def samples(masks, *, step, held=NOTHING, confusable=NOTHING, has_copy=False, clicked=False):
    """Yields the true mask, the mask to correct and the earlier masks. Step 0 has no earlier frames, step 1 has one."""
    masks = np.stack(masks)
    image = np.where(masks.any(0)[..., None], np.uint8(200), np.uint8(50)).repeat(3, -1)
    view = View(image, masks, masks.max(0), held, confusable, np.uint8([has_copy]), np.zeros((48, 2), np.float16))
    dataset = RefinerDataset([[view, view]])
    everything = (dataset[SampleSpec((0, step, index), (0, 0), SIZE)] for index in count())
    for sample in islice((sample for sample in everything if sample.clicks.any() == clicked), 100):
        truth = sample.mask[0, 0].numpy().repeat(2, 0).repeat(2, 1)
        yield truth, sample.image[0, 3].numpy(), sample.memory_masks[0].numpy()


def covers(mask, part):
    return bool(np.median(mask[part > 0]) >= 127)


@pytest.mark.parametrize("has_copy", [True, False])
def test_the_mask_tells_similar_objects_apart(has_copy):
    """It is never unknown, and hardly ever includes the other object."""
    masks = [box(10, 40), box(70, 100)]
    found = samples(masks, step=0, has_copy=has_copy)
    confused = sum(covers(mask, masks[covers(truth, masks[0])]) for truth, mask, _ in found)
    assert confused < 5 if has_copy else confused > 20


def test_earlier_frames_decide_whether_a_held_object_belongs_to_the_object():
    held = box(50, 70)
    found = [
        (covers(truth, held), covers(mask, held), covers(earlier[0], held))
        for truth, mask, earlier in samples([box(10, 50)], step=1, held=held)
        if truth.any()
    ]
    truth, mask, earlier = np.transpose(found)
    assert 0.5 < truth.mean() < 0.9
    assert (earlier == truth).mean() > 0.9 and (mask == truth).mean() < 0.8


@pytest.mark.parametrize("only_clicks", [True, False])
def test_weights_for_clicks_learn_from_clicks_and_boxes_only(only_clicks):
    masks = np.stack([box(10, 40), box(70, 100)])
    view = View(masks[0, ..., None].repeat(3, -1), masks, masks[0], NOTHING, NOTHING, np.uint8([0]), np.zeros((48, 2)))
    dataset = RefinerDataset([[view, view]], only_clicks=only_clicks)
    found = [dataset[SampleSpec((0, step, 0), (0, 0), SIZE)] for step in range(100)]
    shown = sum(bool(sample.clicks.any()) or sample.image[0, 3].unique().tolist() == [0, 153] for sample in found)
    assert shown > 85 if only_clicks else shown < 45


def test_wrong_parts_of_a_mask_have_no_sharp_outline():
    shadow = box(50, 90)
    masks = [mask for _, mask, _ in samples([box(10, 50)], step=0, confusable=shadow) if np.ptp(mask)]
    steps = [np.median(np.abs(np.diff(mask[20:60, 89:91].astype(int)))) for mask in masks if covers(mask, shadow)]
    assert len(steps) > 20 and max(steps) < 128


def test_clicks_remove_a_segment_of_the_object_or_add_one_beside_it():
    part, beside = box(10, 25), box(50, 80)
    found = [pair for *pair, _ in samples([box(10, 50), part, beside], step=0, clicked=True)]
    changes = Counter(
        (covers(mask, part), covers(truth, part), covers(truth, beside))
        for truth, mask in found
        if np.ptp(mask) == 255 and covers(truth, box(30, 50))
    )
    assert changes[True, False, False] > 5 and changes[True, True, True] > 5


def test_one_click_shows_the_whole_object_or_a_thing_beside_it_but_no_part():
    whole, part, beside = box(10, 50), box(10, 25), box(50, 80)
    found = samples([whole, part, beside], step=0, clicked=True)
    shown = {truth.tobytes() for truth, mask, _ in found if np.median(mask) == 128}
    assert shown == {whole.tobytes(), beside.tobytes()}
