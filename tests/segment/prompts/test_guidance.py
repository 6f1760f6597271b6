"""Objects that masks, hints and excluded points show. The network is a fake one."""

from unittest.mock import patch

import numpy as np
import pytest
from follow_network import SIZE, Network, moving_square, overlap, square_at
from PIL import Image

from gsanet import open_clip
from gsanet.segment.engine.tracking_pipeline import TrackingPipeline
from gsanet.segment.networks.load import Networks
from gsanet.segment.networks.saliency import StoredSaliency
from gsanet.segment.networks.tracker import INPUT_SIDE
from gsanet.segment.options import Options
from gsanet.segment.prompts import guidance
from gsanet.segment.result import FrameResult, result_from_masks
from gsanet.segment.selection.chosen_objects import NothingAtHintError, PartAtHintError
from gsanet.utils.errors import GsanetError
from gsanet.video.images.io import write_ids, write_mask

NO_IDS = np.zeros(SIZE, np.uint16)


class ClickNetwork(Network):
    """Returns the expected mask. Where nothing is expected, it finds the square at a click."""

    def segment(self, crop, mask, clicks=(), memory=()):
        found = mask > 0.5
        for click in clicks:
            x, y = int(click.x) - 16, int(click.y) - 16
            square = np.zeros(SIZE, np.float32)
            square[max(0, y) : y + 32, max(0, x) : x + 32] = 1
            found = found | (crop.take(square) > 0.5) if click.on_object else found & ~(crop.take(square) > 0.5)
        return found.astype(np.float32)


@pytest.fixture(scope="module")
def frames():
    return moving_square()


@pytest.fixture(autouse=True)
def networks(monkeypatch):
    monkeypatch.setattr("gsanet.segment.networks.load.load_tracker", lambda *arguments: ClickNetwork())
    monkeypatch.setattr(guidance, "run_pipeline", lambda pipeline: find_nothing(pipeline.clip))


def find_nothing(clip):
    """A segmenter that fails at the hint after two frames."""
    for frame, _ in zip(clip, range(2), strict=False):
        yield FrameResult(
            frame.index, frame.time, frame.name, frame.image, np.zeros(SIZE, np.float32), None, {}, ids=NO_IDS
        )
    raise NothingAtHintError("no object found at the hint")


def find_too_much(clip):
    """A segmenter whose masks have the square and a part of the background."""
    for frame in clip:
        probability = square_at(round(frame.time * 24)).astype(np.float32)
        probability[70:90, 120:150] = 1
        ids = (probability > 0.5).astype(np.uint16)
        yield FrameResult(frame.index, frame.time, frame.name, frame.image, probability, None, {}, ids=ids)


def results_of(frames, found=lambda index: np.zeros(SIZE, np.float32), **options):
    """The function *found* of a frame's index takes the place of GSA-Net."""
    networks = Networks(Options(keyframe_interval=2, refine_size=INPUT_SIDE, **options))
    with patch.object(TrackingPipeline, "_open_saliency", return_value=StoredSaliency(found, range(100))):
        return [*guidance.follow_prompts(networks, open_clip(frames))]


def masks_of(frames, **options):
    return [result.mask for result in results_of(frames, **options)]


def as_rgba(mask):
    return np.dstack([np.repeat(mask[..., None], 3, 2), np.full(SIZE, 255)])


@pytest.mark.parametrize(
    ("name", "save"),
    [
        ("00004.PNG", lambda mask, file: Image.fromarray(mask).save(file)),
        ("4.png", lambda mask, file: Image.fromarray(as_rgba(mask).astype(np.uint8)).save(file)),
        ("00004.jpg", lambda mask, file: Image.fromarray(mask).convert("RGB").save(file, quality=60)),
        ("00004.png", lambda mask, file: Image.fromarray(mask).convert("1").save(file)),
        ("00004.png", lambda mask, file: Image.fromarray(mask).resize((320, 192)).save(file)),
    ],
)
def test_a_mask_is_followed_in_whatever_form_it_was_saved(frames, tmp_path, name, save):
    save(square_at(4).astype(np.uint8) * 255, tmp_path / name)
    masks = masks_of(frames, masks=[tmp_path / name])
    assert overlap(masks[4], square_at(4)) > 0.95
    assert all(overlap(mask, square_at(index)) > 0.7 for index, mask in enumerate(masks))


def test_a_name_with_an_at_sign_and_a_time(frames, tmp_path):
    file = tmp_path / "mask@2x.png"
    write_mask(file, square_at(3))
    assert (masks_of(frames, masks=f"{file}@{3 / 24}")[3] == square_at(3)).all()
    with pytest.raises(GsanetError, match="no frame mask@2x"):
        masks_of(frames, masks=file)


def test_palette_images_show_several_objects(frames, tmp_path):
    ids = square_at(0).astype(np.uint16) * 3
    ids[30:46][ids[30:46] > 0] = 2
    write_ids(tmp_path / "00000.png", ids)
    with Image.open(tmp_path / "00000.png") as image:
        image.convert("RGB").save(tmp_path / "0.png")  # as image editors do
    for name in ("00000.png", "0.png"):
        results = results_of(frames, masks=(tmp_path / name,))
        assert (results[0].ids == ids).all()
        assert [item.id for item in results[5].objects] == [2, 3]


def test_wrong_masks_are_named(frames, tmp_path, caplog):
    write_mask(tmp_path / "00000.png", np.zeros(SIZE, bool))
    with pytest.raises(GsanetError, match="no object in"):
        masks_of(frames, masks=[tmp_path / "00000.png"])
    write_mask(tmp_path / "00001.png", np.ones((50, 50), bool))
    with pytest.raises(GsanetError, match="50x50 pixels, and the frame 160x96"):
        masks_of(frames, masks=[tmp_path / "00001.png"])
    masks_of(frames, masks={0: ~square_at(0)})
    assert "inverted" in caplog.text
    with pytest.raises(GsanetError, match="no such mask"):
        Options(masks=["missing.png"])


@pytest.mark.parametrize("hint", ["64,46", "48,30,32,32"])
def test_a_hint_finds_an_object_that_was_not_found(frames, hint):
    masks = masks_of(frames, hint=f"{hint}@{4 / 24}")
    assert len(masks) == len(frames)
    assert not masks[0].any()  # the results of the segmenter
    assert all(overlap(mask, square_at(index)) > 0.6 for index, mask in enumerate(masks) if index > 1)


def find_square_without_part(pipeline):
    """A segmenter that finds the square, and reports that a hint lies beside it."""
    if pipeline.options.hint:
        raise PartAtHintError("beside the square")
    for frame in pipeline.clip:
        yield result_from_masks(frame, square_at(0).astype(np.float32), np.ones(SIZE, np.uint16))


@pytest.mark.parametrize("can_add", [True, False])
def test_a_hint_beside_the_hinted_object_adds_a_part_or_warns(frames, monkeypatch, caplog, can_add):
    monkeypatch.setattr(guidance, "run_pipeline", find_square_without_part)
    if not can_add:
        monkeypatch.setattr(ClickNetwork, "segment", lambda self, crop, mask, *rest, **more: np.float32(mask > 0.5))
    y, x = np.argwhere(square_at(0)).max(0)
    mask = masks_of(frames, hint=f"{x - 5},{y - 5} {x + 5},{y - 5}")[0]
    assert mask[square_at(0)].all() and mask[y - 5, x + 5] == can_add
    assert ("has added nothing" in caplog.text) != can_add and "no object found" not in caplog.text


@pytest.mark.parametrize(
    ("option", "value", "text"),
    [
        ("hint", (320, 180.5), "320,180.5"),
        ("hint", np.array([[320, 180], [3, 4]]), "320,180 3,4"),
        ("exclude", [(1, 2), "300,150@0.2"], "1,2 300,150@0.2"),
        ("object", np.int64(2), "2"),
        ("object", [1, 3], "1,3"),
        ("object", "all", "all"),
    ],
)
def test_prompts_may_be_numbers(option, value, text):
    assert getattr(Options(**{option: value}), option) == text


def test_masks_in_memory_have_the_index_of_their_frame(frames):
    assert masks_of(frames, masks={0: square_at(0)[None]})[0].any()
    with pytest.raises(GsanetError, match=r"masks=\{0: mask\}"):
        Options(masks=[square_at(0)])


def test_white_of_16_bits_is_an_object(frames):
    masks, usual = (masks_of(frames, masks={0: square_at(0) * white}) for white in (np.uint16(65535), np.uint8(255)))
    assert usual[8].any()
    np.testing.assert_array_equal(masks, usual)


def test_excluded_parts_are_removed_from_all_frames(frames, monkeypatch):
    monkeypatch.setattr(guidance, "run_pipeline", lambda pipeline: find_too_much(pipeline.clip))
    masks = masks_of(frames, exclude=f"135,80@{4 / 24}")
    assert overlap(masks[4], square_at(4)) > 0.95
    assert all(overlap(mask, square_at(index)) > 0.7 for index, mask in enumerate(masks))


@pytest.mark.parametrize(("box", "is_part"), [("40,30,32,32", True), ("20,20,130,60", False)])
def test_a_box_around_a_small_part_shows_only_this_if_a_point_is_excluded(frames, monkeypatch, box, is_part):
    def find_all(clip):
        for frame in clip:
            ids = np.pad(np.ones((60, 130), np.uint16), ((20, 16), (20, 10)))
            yield FrameResult(frame.index, frame.time, frame.name, frame.image, np.float32(ids), None, {}, ids=ids)

    monkeypatch.setattr(guidance, "run_pipeline", lambda pipeline: find_all(pipeline.clip))
    mask = masks_of(frames, hint=box, exclude="149,50")[0]
    assert mask[46, 56] and mask[70, 100] != is_part


def test_an_excluded_object_does_not_return_where_it_touches_the_other_one(frames, monkeypatch):
    def both(index):
        return square_at(index) | np.roll(square_at(index), 32, 1)

    def find_both(clip):
        for frame in clip:
            mask = both(round(frame.time * 24))
            image, ids = frame.image, mask.astype(np.uint16)
            yield FrameResult(frame.index, frame.time, frame.name, image, mask.astype(np.float32), None, {}, ids=ids)

    class Greedy(ClickNetwork):
        """Returns everything that may belong to the object."""

        def segment(self, crop, mask, clicks=(), memory=()):
            return super().segment(crop, mask + np.float32(0.1), clicks)

    monkeypatch.setattr("gsanet.segment.networks.load.load_tracker", lambda *arguments: Greedy())
    monkeypatch.setattr(guidance, "run_pipeline", lambda pipeline: find_both(pipeline.clip))
    for result in results_of(frames, lambda index: np.float32(both(index)), exclude=f"96,46@{4 / 24}"):
        assert overlap(result.mask, square_at(result.index)) > 0.7
        assert [item.id for item in result.objects] == [1]


@pytest.mark.parametrize("shown", [{"masks": {2: square_at(2)}}, {"hint": f"60,46@{2 / 24}", "exclude": "5,5@0.3"}])
def test_an_object_is_followed_in_a_stream(frames, shown):
    masks = masks_of(iter(frames), **shown)
    assert not masks[1].any()
    assert all(overlap(mask, square_at(index)) > 0.6 for index, mask in enumerate(masks) if index > 1)


def test_a_later_mask_holds_in_a_stream_also_in_a_repeated_frame(frames):
    other = np.roll(square_at(0), 60, 1)
    masks = masks_of(iter(frames[[0, 1, 2, 2, 2, 3]]), masks={0: square_at(0), 3: other})
    assert len(masks) == 6 and overlap(masks[2], square_at(2)) > 0.7
    assert (masks[3] == other).all() and overlap(masks[5], other) > 0.8


def test_a_trimmed_clip_keeps_the_names_of_its_frames(frames):
    clip = open_clip(frames, start=2 / 24, every=2)
    assert [clip.index_of(name) for name in ("00002", "4", "00005", "x")] == [0, 1, None, None]


@pytest.mark.parametrize(("time", "length"), [("", 45), ("@0.25", 39)])
def test_a_point_corrects_what_all_later_frames_show(frames, monkeypatch, time, length):
    lengths = []
    monkeypatch.setattr(guidance, "run_pipeline", lambda p: lengths.append(p.clip.length) or find_too_much(p.clip))
    masks_of(np.tile(frames, (5, 1, 1, 1)), exclude=f"135,80{time}")
    assert lengths == [length]
