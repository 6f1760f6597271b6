"""Predictions and ground truth are found and paired in every layout."""

import shutil

import pytest
from discs import LENGTHS, disc, predicted_masks, truth_masks, write_grey, write_masks, write_truth

from gsanet.evaluation.find_masks import find_predictions, find_truth, pair_sequences
from gsanet.evaluation.protocols import protocol
from gsanet.utils.errors import GsanetError
from systems import native_paths

DAVIS = protocol("davis16")


def davis_root(root, *, year="2016", listing="duck\nswan\n", res="480p"):
    for name in LENGTHS:
        write_masks(root / "Annotations" / res / name, truth_masks(name))
        write_masks(root / "JPEGImages" / res / name, truth_masks(name))
    (root / "ImageSets" / year).mkdir(parents=True)
    (root / "ImageSets" / year / "val.txt").write_text(listing)
    return root


def frame_counts(root, protocol_name="davis16", **options):
    truth = find_truth(root, protocol(protocol_name), **options)
    return {name: len(frames) for name, frames in truth.sequences.items()}


def test_data_layout_has_masks_and_images(gt):
    truth = find_truth(gt, DAVIS)
    assert {name: len(frames) for name, frames in truth.sequences.items()} == LENGTHS
    assert truth.rgb["duck"]["00003"] == gt / "duck" / "RGB" / "00003.png"


def test_flat_layout_is_split_by_name(tmp_path):
    for kind in ("GT", "RGB"):
        for name in ("duck", "snow_board"):
            for i, mask in enumerate(truth_masks("duck")):
                write_grey(tmp_path / kind / f"{name}_{i:05d}.png", mask)
    truth = find_truth(tmp_path, DAVIS)
    assert {name: len(frames) for name, frames in truth.sequences.items()} == {"duck": 9, "snow_board": 9}
    assert truth.rgb["snow_board"]["00004"].name == "snow_board_00004.png"


def test_official_davis_roots_of_both_years(tmp_path):
    assert frame_counts(davis_root(tmp_path / "a")) == {"duck": 9, "swan": 6}
    davis_root(tmp_path / "DAVIS-data" / "DAVIS")  # unpacked into a folder of its own
    assert frame_counts(tmp_path / "DAVIS-data") == {"duck": 9, "swan": 6}
    listing = "/JPEGImages/480p/goat/00000.jpg /Annotations/480p/goat/00000.png\n" * 2
    assert frame_counts(davis_root(tmp_path / "b", year="480p", listing=listing)) == {"goat": 5}
    assert frame_counts(davis_root(tmp_path / "d", year="480p", listing=listing), "vsod") == {"goat": 5}
    root_2017 = davis_root(tmp_path / "c", year="2017", listing="swan\n")
    assert frame_counts(root_2017, "davis17-merged") == {"swan": 6}
    with pytest.raises(GsanetError, match=native_paths(r"ImageSets/2016/val\.txt")):
        frame_counts(root_2017)
    (root_2017 / "ImageSets" / "2016").mkdir()
    (root_2017 / "ImageSets" / "2016" / "val.txt").write_text("duck\n")
    assert "DAVIS-2017 root" in find_truth(root_2017, DAVIS).warnings[0]
    with pytest.raises(GsanetError, match="lists duck"):
        shutil.rmtree(root_2017 / "Annotations" / "480p" / "duck")
        find_truth(root_2017, DAVIS)


def test_plain_folders_annotations_and_classes(tmp_path):
    for name in ("cat/0001", "cat/0002", "dog/0001"):
        write_masks(tmp_path / "nested" / name, truth_masks("goat"))
    assert frame_counts(tmp_path / "nested") == {"cat/0001": 5, "cat/0002": 5, "dog/0001": 5}
    write_masks(tmp_path / "clean" / "Annotations" / "swan", truth_masks("swan"))
    assert frame_counts(tmp_path / "clean") == {"swan": 6}


def test_layouts_of_predictions(pred, worse, tmp_path):
    (pred / "duck" / "overlay").mkdir()
    assert {name: len(frames) for name, frames in find_predictions(pred).items()} == LENGTHS
    assert {name: len(frames) for name, frames in find_predictions(worse).items()} == LENGTHS
    for name in LENGTHS:
        for i, mask in enumerate(predicted_masks(name)):
            write_grey(tmp_path / "flat" / f"{name}_{i:05d}.png", mask)
    assert {name: len(frames) for name, frames in find_predictions(tmp_path / "flat").items()} == LENGTHS


@pytest.mark.parametrize("kind", ["ids", "probability"])
def test_ids_and_probability_folders_are_predictions(kind, gt, pred):
    for name in LENGTHS:
        (pred / name / "masks").rename(pred / name / kind)
    pairs, _ = pair_sequences(find_truth(gt, DAVIS), find_predictions(pred), DAVIS)
    assert pairs[0].pred["00000"].parent.name == kind


def test_masks_folder_of_one_sequence_is_accepted(gt, pred):
    files, _ = pair_sequences(find_truth(gt, DAVIS), find_predictions(pred / "duck" / "masks"), DAVIS, ["duck"])
    assert files[0].pred["00000"].parent == pred / "duck" / "masks"


def test_single_sequences_match_without_equal_names(tmp_path):
    write_masks(tmp_path / "masks", predicted_masks("duck"))
    write_masks(tmp_path / "anything", truth_masks("duck"))
    files, warnings = pair_sequences(
        find_truth(tmp_path / "anything", DAVIS), find_predictions(tmp_path / "masks"), DAVIS
    )
    assert [f.name for f in files] == ["anything"]
    assert list(files[0].pred) == list(files[0].gt)
    assert warnings == []


def test_folders_above_all_sequences_are_ignored(gt, pred, tmp_path):
    """As in published results, and in archives that were unpacked into a folder of their own."""
    (tmp_path / "results").mkdir()
    pred.rename(tmp_path / "results" / "480p")
    files, warnings = pair_sequences(find_truth(gt, DAVIS), find_predictions(tmp_path / "results"), DAVIS)
    assert [f.name for f in files] == list(find_truth(gt, DAVIS).sequences) and not warnings


def test_missing_sequence_is_an_error_and_extra_a_warning(gt, pred):
    write_masks(pred / "stranger" / "masks", predicted_masks("duck"))
    _, warnings = pair_sequences(find_truth(gt, DAVIS), find_predictions(pred), DAVIS)
    assert "1 predicted sequence(s) without ground truth were left out: stranger" in warnings[0]
    shutil.rmtree(pred / "swan")
    with pytest.raises(GsanetError, match=r"no prediction for 1 of 3 sequences: swan \(found stranger\); "):
        pair_sequences(find_truth(gt, DAVIS), find_predictions(pred), DAVIS)
    files, _ = pair_sequences(find_truth(gt, DAVIS), find_predictions(pred), DAVIS, ["goat", "duck"])
    assert [f.name for f in files] == ["goat", "duck"]
    with pytest.raises(GsanetError, match="no ground truth for horse"):
        pair_sequences(find_truth(gt, DAVIS), find_predictions(pred), DAVIS, ["horse"])


def test_the_split_of_a_missing_sequence_is_named(tmp_path):
    root = davis_root(tmp_path / "DAVIS")
    (root / "ImageSets" / "2016" / "train.txt").write_text("goat")
    with pytest.raises(GsanetError, match="goat is in the split train, not in val: add --split train"):
        find_truth(root, DAVIS).choose(["duck", "goat"])
    with pytest.raises(GsanetError, match="no ground truth for horse"):
        find_truth(root, DAVIS).choose(["horse"])
    assert find_truth(root, DAVIS, "train").choose(["goat"]) == ["goat"]


def test_the_prepared_folder_of_a_missing_sequence_is_named(tmp_path):
    for split, name in (("test", "duck"), ("train", "goat")):
        write_masks(tmp_path / f"DAVIS_{split}" / name / "GT", truth_masks(name))
    with pytest.raises(GsanetError, match=r"goat is in .*DAVIS_train, not in .*DAVIS_test: give that folder"):
        find_truth(tmp_path / "DAVIS_test", DAVIS).choose(["goat"])


def test_missing_prediction_is_an_error_only_for_evaluated_frames(gt, pred):
    (pred / "duck" / "masks" / "00008.png").unlink()
    _, warnings = pair_sequences(find_truth(gt, DAVIS), find_predictions(pred), DAVIS)
    assert "00008, which the protocol leaves out anyway" in warnings[0]
    with pytest.raises(GsanetError, match="duck: no prediction for 1 of 9 annotated frames: 00008"):
        pair_sequences(find_truth(gt, DAVIS), find_predictions(pred), protocol("segtrack2"))
    (pred / "duck" / "masks" / "00004.png").unlink()
    with pytest.raises(GsanetError, match=r"00004, 00008|annotated frames: 00004"):
        pair_sequences(find_truth(gt, DAVIS), find_predictions(pred), DAVIS)


def test_shifted_frame_numbers_are_an_error(gt, pred):
    """Predictions count from 1 and ground truth from 0. Each evaluated frame has the mask of the previous frame."""
    shutil.rmtree(pred / "goat" / "masks")
    write_masks(pred / "goat" / "masks", predicted_masks("goat"), first=1)
    with pytest.raises(GsanetError, match=r"goat: .*look shifted"):
        pair_sequences(find_truth(gt, DAVIS), find_predictions(pred), DAVIS)


def test_frames_with_other_names_are_matched_in_order(gt, pred):
    shutil.rmtree(pred / "goat" / "masks")
    for i, mask in enumerate(predicted_masks("goat")):
        write_grey(pred / "goat" / "masks" / f"frame{i + 1}.png", mask)
    files, warnings = pair_sequences(find_truth(gt, DAVIS), find_predictions(pred), DAVIS)
    goat = next(f for f in files if f.name == "goat")
    assert goat.pred["00003"].name == "frame4.png"
    assert warnings == ["goat: frame names differ from the ground truth's; matched in order"]


def test_predictions_between_annotated_frames_are_ignored(gt, pred):
    for i in (1, 2, 3, 5, 6, 7):
        (gt / "duck" / "GT" / f"{i:05d}.png").unlink()
    rules = protocol("fbms")
    files, warnings = pair_sequences(find_truth(gt, rules), find_predictions(pred), rules)
    duck = next(f for f in files if f.name == "duck")
    assert list(duck.gt) == ["00000", "00004", "00008"]
    assert warnings == []
    # Another tool numbers its masks from 1. There is a mask for every image, so they are matched in order.
    shutil.rmtree(pred / "duck" / "masks")
    for i, mask in enumerate(predicted_masks("duck")):
        write_grey(pred / "duck" / "masks" / f"{i + 1}.png", mask)
    files, warnings = pair_sequences(find_truth(gt, rules), find_predictions(pred), rules)
    duck = next(f for f in files if f.name == "duck")
    assert duck.pred["00004"].name == "5.png"
    assert len(warnings) == 1


def test_shifted_frame_numbers_with_sparse_annotation_are_an_error(gt, pred):
    """Predictions count from 1 and images from 0. Each annotated frame has the mask of the previous frame."""
    for i in (0, 1, 2, 3, 5, 6, 7, 8):
        (gt / "duck" / "GT" / f"{i:05d}.png").unlink()
    shutil.rmtree(pred / "duck" / "masks")
    write_masks(pred / "duck" / "masks", predicted_masks("duck"), first=1)
    rules = protocol("fbms")
    with pytest.raises(GsanetError, match=r"duck: predictions 00009 have no image and image 00000 no .*shifted"):
        pair_sequences(find_truth(gt, rules), find_predictions(pred), rules)


def test_images_in_another_folder(tmp_path, pred):
    write_truth(tmp_path / "full")
    for name in LENGTHS:
        shutil.copytree(tmp_path / "full" / name / "GT", tmp_path / "bare" / name)
    truth = find_truth(tmp_path / "bare", DAVIS, rgb=tmp_path / "full")
    assert {name: len(frames) for name, frames in truth.rgb.items()} == LENGTHS


def test_missing_masks_are_errors(tmp_path):
    with pytest.raises(GsanetError, match="no such folder of ground truth"):
        find_truth(tmp_path / "nowhere", DAVIS)
    with pytest.raises(GsanetError, match="no ground-truth masks"):
        find_truth(tmp_path, DAVIS)
    with pytest.raises(GsanetError, match="no such folder of predictions"):
        find_predictions(tmp_path / "nowhere")
    with pytest.raises(GsanetError, match="no masks in"):
        find_predictions(tmp_path)
    write_grey(tmp_path / "swan" / "1.png", disc(10, 10, 4))
    (tmp_path / "swan" / "1.bmp").write_bytes(b"")
    with pytest.raises(GsanetError, match=r"both 1\.bmp and 1\.png"):
        find_predictions(tmp_path)
