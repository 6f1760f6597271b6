"""The choice among tracked objects."""

from dataclasses import replace
from fractions import Fraction
from functools import cache

import numpy as np
import pytest
from movers import FPS, SIZE, draw, with_ids

from gsanet.segment.object_choice import PointOrBox, parse_object_choice
from gsanet.segment.options import Options
from gsanet.segment.selection.chosen_objects import PartAtHintError, objects_at, select_objects
from gsanet.utils.errors import GsanetError
from gsanet.video.open_clip import open_clip

RIGHT = lambda t: (30 + 3.5 * t, 40)  # noqa: E731
LEFT = lambda t: (165 - 3.5 * t, 70)  # noqa: E731


@pytest.mark.parametrize("choice", [{"object": "largest"}, {"hint": "30,40"}, {"object": "all"}])
def test_flash_ends_no_track(choice):
    frames, label_maps = draw(12, [RIGHT, LEFT])
    masks = [labels > 0 for labels in label_maps]
    for t in (5, 6):
        frames[t] = frames[t] // 10 + 229
        masks[t][:] = False
    for mask, labels in zip(masks, label_maps, strict=True):
        mask[(labels == 2) & (np.arange(SIZE[0])[:, None] > 70)] = False
    tracked = with_ids(frames, [labels * mask for labels, mask in zip(label_maps, masks, strict=True)])
    assert [item.shot for item in tracked] == [0] * 5 + [1] * 2 + [0] * 5
    chosen_ids = (1, 2) if choice == {"object": "all"} else (1,)
    for result, mask, labels in zip(choose(tracked, **choice), masks, label_maps, strict=True):
        np.testing.assert_array_equal(result.mask, mask & np.isin(labels, chosen_ids))
        assert {item.id for item in result.objects} <= {1, 2}


@cache
def full_scene():
    frames, label_maps = draw(30, [RIGHT, LEFT])
    return with_ids(frames, label_maps), label_maps


def scene(count):
    """Results and true masks of the first frames. The results are copies: choosing an object changes them."""
    tracked, label_maps = full_scene()
    return [replace(result) for result in tracked[:count]], label_maps[:count]


def choose(tracked, online=False, **options):
    object_choice = parse_object_choice(options.get("object"), options.get("hint"))
    assert object_choice is not None
    clip = open_clip(np.stack([item.image for item in tracked]), fps=Fraction(FPS))
    return list(select_objects(tracked, object_choice, clip, online=online))


@pytest.mark.parametrize(("hint", "warns"), [("30,40 165,70", True), ("30,40", False)])
def test_hints_that_remove_nothing_give_a_warning(hint, warns, caplog):
    choose(scene(3)[0], hint=hint)
    assert ("--hint has changed nothing" in caplog.text) == warns


def test_hint_beside_the_object_of_another_one_shows_a_part():
    tracked, label_maps = scene(3)
    beside = f"{np.flatnonzero(label_maps[0][40] == 1).max() + 4},40"
    assert (choose(tracked, hint=beside)[0].mask == (label_maps[0] == 1)).all()
    with pytest.raises(PartAtHintError, match=f"the hint {beside} changes nothing"):
        choose(scene(3)[0], hint=f"30,40 {beside}")


def test_all_objects_cover_the_whole_mask():
    tracked, _ = scene(24)
    for result, before in zip(choose(tracked, object="all"), tracked, strict=True):
        assert (result.mask == before.mask).all() and result.ids is not None
        assert ((result.ids > 0) == before.mask).all()
        assert [item.area for item in result.objects] == [int((result.ids == item.id).sum()) for item in result.objects]


@pytest.mark.parametrize(
    ("choice", "disc"),
    [
        ({"object": "2"}, 2),
        ({"hint": "165,70"}, 2),
        ({"hint": "30,40"}, 1),
        ({"hint": "141.4,75.2@0.4"}, 2),
        ({"hint": "36,20,40,44@0.4"}, 1),
        ({"hint": "10,20,60,40"}, 1),
    ],
)
def test_chosen_object_is_kept_in_the_whole_clip(choice, disc):
    tracked, label_maps = scene(14)
    for result, labels in zip(choose(tracked, **choice), label_maps, strict=True):
        np.testing.assert_array_equal(result.mask, labels == disc)
        assert [item.id for item in result.objects if item.picked] == [disc] and len(result.objects) == 2
        assert not result.probability[labels == 3 - disc].any()


def test_hint_between_distant_frames():
    """With --every, the next frame may be more than a second after the hint."""
    tracked, label_maps = scene(12)
    slow = [replace(item, time=30 * item.time) for item in tracked]
    for result, labels in zip(choose(slow, hint="51,40@7.6"), label_maps, strict=True):
        np.testing.assert_array_equal(result.mask, labels == 1)


def test_a_hint_does_not_choose_an_object_that_only_comes_near_it():
    frames, label_maps = draw(20, [RIGHT])
    tracked = with_ids(frames, label_maps)
    top = np.nonzero(label_maps[0])[0].min()
    assert choose(tracked, hint=f"30,{top - 4}")[0].mask.any()
    assert choose(tracked, hint="80,40")[0].mask.any()
    with pytest.raises(GsanetError, match="no object found at the hint"):
        choose(tracked, hint=f"80,{top - 4}")


def test_several_hints_choose_several_objects():
    tracked, label_maps = scene(6)
    for result, labels in zip(choose(tracked, hint="30,40 165,70@0.1"), label_maps, strict=True):
        np.testing.assert_array_equal(result.mask, labels > 0)


def test_largest_object_of_the_whole_shot():
    frames, label_maps = draw(12, [RIGHT, LEFT])
    masks = [labels > 0 for labels in label_maps]
    for mask, labels in zip(masks[:4], label_maps[:4], strict=True):
        mask[(labels == 2) & (np.arange(SIZE[0])[:, None] > 70)] = False  # half of the second disc is missing at first
    for mask, labels in zip(masks[4:], label_maps[4:], strict=True):
        mask[(labels == 1) & (np.arange(SIZE[0])[:, None] > 36)] = False
    tracked = with_ids(frames, [labels * mask for labels, mask in zip(label_maps, masks, strict=True)])
    for result, mask, labels in zip(choose(tracked, object="largest"), masks, label_maps, strict=True):
        np.testing.assert_array_equal(result.mask, mask & (labels == 2))
    online = [result.mask for result in choose(tracked, online=True, object="largest")]
    np.testing.assert_array_equal(online[0], masks[0] & (label_maps[0] == 1))  # the largest so far
    np.testing.assert_array_equal(online[-1], masks[-1] & (label_maps[-1] == 2))


def test_online_hint_starts_at_its_time():
    tracked, label_maps = scene(12)
    results = choose(tracked, online=True, hint="51,40@0.3")
    assert not any(result.mask.any() for result in results[:6])
    for result, labels in zip(results[6:], label_maps[6:], strict=True):
        np.testing.assert_array_equal(result.mask, labels == 1)


@pytest.mark.parametrize(
    ("choice", "message"),
    [
        ({"hint": "96,5@0.1"}, r"no object found at the hint 96,5@0.1; at 0.10 s there is object 1 at "),
        ({"hint": "30,40@99"}, r"the hint 30,40@99 was never reached: the last frame is at 1.45 s"),
        ({"hint": "96,40@1.4"}, r"no object found at the hint 96,40@1.4; at 1.40 s there is object 1 at "),
        ({"hint": "1920,40"}, r"the hint 1920,40 is outside the frame, which has 192x108 pixels"),
        ({"object": "7"}, r"there is no object 7: objects are numbered 1 to 2"),
    ],
)
def test_missing_object_is_an_error(choice, message):
    with pytest.raises(GsanetError, match=message):
        choose(scene(30)[0], **choice)


@pytest.mark.parametrize("text", ["320,180@1:02.5 10.5,20,30,40", "320, 180 @ 1:02.5  10.5 ,20, 30,40"])
def test_parse_hints(text):
    choice = parse_object_choice(None, text)
    assert choice is not None
    assert choice.hints == (PointOrBox(320, 180, time=62.5), PointOrBox(10.5, 20, 30, 40))
    assert [str(hint) for hint in choice.hints] == ["320,180@62.5", "10.5,20,30,40"]


@pytest.mark.parametrize(
    ("choice", "message"),
    [
        ({"hint": "320"}, "a hint is x,y or x,y,width,height in pixels"),
        ({"hint": "a,b"}, "a hint is x,y"),
        ({"hint": ""}, "got nothing"),
        ({"hint": "1,2,0,4"}, "has no area"),
        ({"hint": "1,-2"}, "a hint is x,y"),
        ({"hint": "1,2@soon"}, "a time is in seconds"),
        ({"object": "biggest"}, "object is largest, all, people, animals, or numbers"),
        ({"object": "0"}, "object is largest, all, people, animals, or numbers"),
        ({"object": "all", "hint": "1,2"}, "exclude each other"),
    ],
)
def test_invalid_choice_is_an_error(choice, message):
    with pytest.raises(GsanetError, match=message):
        Options(**choice)


def test_options_omit_unset_choices():
    assert not {"object", "hint"} & Options().to_dict().keys()
    assert Options(object="all").to_dict()["object"] == "all"


def test_a_box_with_a_small_part_of_an_object_does_not_choose_it():
    (result,) = choose(scene(1)[0], object="all")
    x, y, width, height = result.objects[0].box
    assert objects_at(PointOrBox(x, y, width, 0.4 * height), result) == {result.objects[0].id}
    assert not objects_at(PointOrBox(x, y, width, 0.2 * height), result)


def test_shots_without_a_hint_are_named(caplog):
    (first, first_labels), (second, second_labels) = draw(4, [RIGHT]), draw(4, [RIGHT], seed=7)
    tracked = with_ids(
        first + [255 - frame for frame in second], first_labels + [2 * labels for labels in second_labels]
    )
    assert [result.mask.any() for result in choose(tracked, hint="30,40")] == [True] * 4 + [False] * 4
    assert f"the shots from {4 / FPS:.2f} s have no hint" in caplog.text


def three_shots():
    """A disc, another disc in another place, and the first one again."""
    outside = lambda t: (-40, 54)  # noqa: E731
    shots = [draw(4, [RIGHT]), draw(4, [outside, RIGHT], seed=7), draw(4, [LEFT])]
    labels = [own for _, maps in shots for own in maps]
    frames = [frame for frames, _ in shots for frame in frames]
    for frame, own in zip(frames[4:8], labels[4:8], strict=True):
        frame[own == 0] = 255 - frame[own == 0] // 4
    frames[8:] = [np.where(own[..., None] > 0, f, f // 4) for f, own in zip(frames[8:], labels[8:], strict=True)]
    return [replace(item, shot=item.index // 4) for item in with_ids(frames, labels)]


def test_hint_holds_in_later_shots_that_show_its_object(caplog):
    assert [item.mask.any() for item in choose(three_shots(), hint="30,40")] == [True] * 4 + [False] * 4 + [True] * 4
    assert f"the shots from {4 / FPS:.2f} s have no hint" in caplog.text
