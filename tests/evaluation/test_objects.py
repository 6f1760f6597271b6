"""The protocol of unsupervised DAVIS-2017, which scores each object."""

from pathlib import Path

import numpy as np
import pytest
from discs import disc, write_grey
from PIL import Image
from scipy.optimize import linear_sum_assignment

from gsanet.evaluation import evaluate
from gsanet.evaluation.metrics import boundary_accuracy, region_similarity
from gsanet.evaluation.objects import MAX_PROPOSALS, assign, keep_largest
from gsanet.utils.errors import GsanetError
from gsanet.video.images.io import write_ids

FRAMES = 5


def write(path: Path, ids: np.ndarray) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    write_ids(path, ids.astype(np.uint16))


def first(i, offset=0):
    return disc(15 + 2 * i + offset, 20, 8)


def second(i, offset=0):
    return disc(60 - 2 * i + offset, 26, 9)


@pytest.fixture
def root(tmp_path: Path) -> Path:
    """An official DAVIS-2017 root with one sequence of two objects and void."""
    for i in range(FRAMES):
        ids = np.where(first(i), 1, np.where(second(i), 2, 0))
        ids[:4] = 255
        write(tmp_path / "davis" / "Annotations_unsupervised" / "480p" / "dogs" / f"{i:05d}.png", ids)
    (tmp_path / "davis" / "ImageSets" / "2017").mkdir(parents=True)
    (tmp_path / "davis" / "ImageSets" / "2017" / "val.txt").write_text("dogs\n")
    return tmp_path / "davis"


def predict(folder, *ids_of):
    """Write predictions with the given IDs of the first and second disc in each frame. An ID of 0 omits the disc."""
    for i, (first_id, second_id) in enumerate(ids_of):
        ids = np.where(first(i, 2), first_id, np.where(second(i, 1), second_id, 0))
        ids[40:, :5] = 9  # an object that is not annotated
        write(folder / "dogs" / "ids" / f"{i:05d}.png", ids)
        write_grey(folder / "dogs" / "masks" / f"{i:05d}.png", ids > 0)
    return folder


def test_objects_are_matched_to_ground_truth(root, tmp_path):
    result = evaluate(predict(tmp_path / "out", *[(7, 3)] * FRAMES), root, protocol_name="davis17-unsupervised").result
    assert [sequence.name for sequence in result.sequences] == ["dogs_1", "dogs_2"]
    for sequence, truth, offset in zip(result.sequences, (first, second), (2, 1), strict=True):
        frames = range(FRAMES)  # only the semi-supervised task leaves out the first and the last
        assert sequence.values["J"] == pytest.approx([region_similarity(truth(i, offset), truth(i)) for i in frames])
        assert sequence.values["F"] == pytest.approx([boundary_accuracy(truth(i, offset), truth(i)) for i in frames])
    assert result.overall["J&F"] == pytest.approx(np.mean([s.summary["J&F"] for s in result.sequences]))


def test_changed_ids_and_missing_objects_lower_the_score(root, tmp_path):
    swapped = evaluate(
        predict(tmp_path / "swapped", (1, 2), (1, 2), (1, 2), (2, 1), (2, 1)), root,
        protocol_name="davis17-unsupervised",
    ).result  # fmt: skip
    assert swapped.sequences[0].values["J"][3] == 0
    missing = evaluate(
        predict(tmp_path / "missing", *[(1, 0)] * FRAMES), root, protocol_name="davis17-unsupervised"
    ).result
    assert missing.sequences[0].summary["J"] > 0.5
    assert missing.sequences[1].summary["J"] == 0


def test_merged_ground_truth_is_an_error(root, tmp_path):
    out = predict(tmp_path / "out", *[(1, 2)] * FRAMES)
    for i in range(FRAMES):
        write_grey(tmp_path / "merged" / "dogs" / f"{i:05d}.png", first(i))
    with pytest.raises(GsanetError, match="pass the official DAVIS-2017 root"):
        evaluate(out, tmp_path / "merged", protocol_name="davis17-unsupervised")


def test_warning_for_ids_that_the_official_script_refuses(root, tmp_path):
    result = evaluate(predict(tmp_path / "out", *[(1, 33)] * FRAMES), root, protocol_name="davis17-unsupervised").result
    assert any("33" in warning for warning in result.warnings)
    assert result.sequences[1].summary["J"] > 0.5


def test_only_the_largest_objects_are_kept(tmp_path):
    ids = np.zeros((30, 40), np.uint16)
    for id in range(1, 26):
        ids[id, :id] = id  # the highest IDs are the largest objects
    files = [tmp_path / "0.png", tmp_path / "1.png"]
    write(files[0], ids)
    write(files[1], np.where(ids == 25, ids, 0))
    keep_largest(files)
    masks = [np.asarray(Image.open(file)) for file in files]
    assert np.unique(masks[0]).tolist() == list(range(MAX_PROPOSALS + 1))
    assert np.array_equal(masks[0] > 0, ids > 25 - MAX_PROPOSALS)
    assert np.array_equal(masks[1], ids == 25), "the same object has the same ID in all frames"


@pytest.mark.parametrize("shape", [(3, 3), (7, 4), (20, 10), (1, 1)])
def test_assignment_is_optimal(shape):
    scores = np.random.default_rng(sum(shape)).random(shape)
    rows = assign(scores)
    assert len(set(rows)) == shape[1]
    best = scores[linear_sum_assignment(scores, maximize=True)].sum()
    assert scores[rows, range(shape[1])].sum() == pytest.approx(best)
