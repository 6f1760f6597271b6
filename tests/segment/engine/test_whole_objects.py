"""The whole object, from the parts that the first network finds."""

import cv2
import numpy as np
import pytest
from follow_network import Network, overlap
from states import frame_state

from gsanet import Segmenter, open_clip
from gsanet.segment.engine.follower import ObjectFollower
from gsanet.segment.engine.loop import propagate
from gsanet.segment.engine.online import propagate_online
from gsanet.segment.engine.whole_objects import whole_objects
from gsanet.segment.motion.frames import FlowLink
from gsanet.video.resize import resize

SIZE = (240, 400)
OBJECT, OTHER = np.s_[60:140, 220:300], np.s_[60:140, 330:370]


def filled(place, probability=1.0):
    found = np.zeros(SIZE, np.float32)
    found[place] = probability
    return found


class Colors(Network):
    """The features of a patch are its color. It finds what is green, if only that has clicks on it."""

    def _features(self, rgb, merged):
        colors = cv2.resize(rgb, None, fx=1 / 14, fy=1 / 14, interpolation=cv2.INTER_AREA).astype(np.float32)
        return np.dstack([colors, colors])

    def segment(self, crop, mask, clicks=(), memory=(), steady=False):
        channel = crop.rgb.argmax(2)
        if (mask == 0.5).all():  # the blue thing stands out
            return (channel == 2).astype(np.float32)
        if not clicks:
            return super().segment(crop, mask)
        colors = {(channel[crop.move(click).pixel(mask.shape)], click.on_object) for click in clicks}
        assert colors == {(1, True), (0, False)} or colors == {(1, True), (0, False), (2, False)}
        return (channel == 1).astype(np.float32)


def scene(*, with_object=True):
    return np.uint8(255) * np.eye(3, dtype=np.uint8)[(with_object * filled(OBJECT) + filled(OTHER, 2)).astype(int)]


def is_uncertain(found):
    return bool(whole_objects(Colors(), [scene()] * len(found), found))


def test_outlines_and_thin_parts_are_no_uncertain_regions():
    assert not is_uncertain([cv2.blur(filled(OBJECT) + filled(np.s_[140:240, 250:256], 0.5), (5, 5))])
    assert not is_uncertain([filled(OBJECT, 0)])


def test_small_uncertain_regions_do_not_count():
    assert not is_uncertain([filled(OTHER, 0.5)])
    assert not is_uncertain([filled(OBJECT, 0.5) + filled(np.s_[:, :200])])


def test_most_frames_must_be_uncertain():
    clear, uncertain = filled(OBJECT), filled(OBJECT, 0.5)
    assert is_uncertain([clear, uncertain, uncertain])
    assert not is_uncertain([clear, uncertain])


@pytest.mark.parametrize(
    ("on_thing", "beside", "is_taken"),
    [(0.55, 0.3, True), (0.2, 0.55, False), (0.9, 0.3, False), (0.4, 0, False)],
    ids=["faint", "elsewhere", "certain", "nothing"],
)
def test_what_stands_out_is_the_object_if_the_first_network_finds_it_faintly(on_thing, beside, is_taken):
    found = filled(np.s_[60:100, 330:370], on_thing) + filled(np.s_[200:240, :40], beside)
    maps = whole_objects(Colors(), [scene()] * 3, [found] * 3)
    assert [overlap(probability > 0.5, filled(OTHER) > 0) > 0.9 for probability in maps] == [True] * 3 * is_taken


def test_parts_in_several_frames_add_up_and_a_mistake_in_one_does_not():
    parts = [np.s_[60:122, 220:300], np.s_[78:140, 220:300], np.s_[60:140, 220:282], np.s_[60:140, 238:300]]
    found = [filled(part, 0.8) for part in parts]
    found[1][OTHER] = 0.4
    maps = whole_objects(Colors(), [scene()] * 4, found)
    assert min(overlap(probability > 0.5, filled(OBJECT) > 0) for probability in maps) > 0.95


def test_a_frame_without_the_object_stays_empty():
    found = [filled(OTHER, 0.3), *[filled(OBJECT, 0.7)] * 3]
    maps = whole_objects(Colors(), [scene(with_object=False), *[scene()] * 3], found)
    assert [probability.any() for probability in maps] == [False, True, True, True]


@pytest.mark.parametrize("online", [False, True])
def test_a_shot_starts_with_the_whole_object(online):
    link = FlowLink(*[np.zeros((*SIZE, 2), np.float32), np.ones(SIZE, np.float32)] * 2)
    frames = [frame_state(t, link if t else None, found=filled(np.s_[60:140, 220:286], 0.8)) for t in range(4)]
    follower = ObjectFollower(Colors())
    if online:
        results = propagate_online(frames, follower, lambda frame: frame.found, lambda info: scene())
    else:
        results = propagate(frames, follower, image_of=lambda info: scene())
    _, *overlaps = (overlap(resize(maps[0], SIZE) > 0.5, filled(OBJECT) > 0) for _, maps in results)
    assert min(overlaps) > 0.9


@pytest.mark.process
def test_a_man_who_moves_only_his_arm_keeps_his_shirt(shared, two_networks):
    if not (label := shared / "everyday/labels/coffee/00040.png").is_file():
        pytest.skip(f"no {label}")
    clip = open_clip(shared / "everyday/clips/coffee.mp4", start=1.33, end=2.16)
    mask = Segmenter.from_pretrained(runtime="onnx", device="cpu").segment(clip)[0]
    truth = cv2.resize(cv2.imread(str(label), cv2.IMREAD_GRAYSCALE), mask.shape[::-1], interpolation=cv2.INTER_NEAREST)
    assert overlap(mask & (truth != 128), truth == 255) > 0.88
