"""All kinds of outputs give the same warnings and notes."""

import logging

import numpy as np
import pytest
from PIL import Image

from gsanet import Segmenter, open_clip, remove, segment_to_file, segment_to_folder
from gsanet.results.clip_warnings import printed_notes
from gsanet.segment.result import result_from_masks

OUTPUTS = {
    "folder": lambda clip, out, segmenter: segment_to_folder(clip, out, segmenter=segmenter),
    "file": lambda clip, out, segmenter: segment_to_file(clip, out / "a.webm", segmenter=segmenter),
    "cropped file": lambda clip, out, segmenter: segment_to_file(clip, out / "a.gif", segmenter=segmenter, crop=True),
    "array": lambda clip, out, segmenter: remove(np.zeros((32, 32, 3), np.uint8), segmenter=segmenter),
    "image": lambda clip, out, segmenter: remove(Image.new("RGB", (32, 32)), segmenter=segmenter),
}


@pytest.mark.parametrize("output", OUTPUTS)
@pytest.mark.parametrize(
    ("probability", "iou", "warning"), [(0, 0.1, "no object found in any frame"), (1, 0.1, "unsure"), (1, 0.99, None)]
)
def test_each_output_warns_once(
    segmenter, short_clip, tmp_path, monkeypatch, caplog, output, probability, iou, warning
):
    def stream(self, clip, **options):
        for frame in clip:
            yield result_from_masks(frame, np.full(frame.size, probability, np.float32)).copy_with(predicted_iou=iou)

    monkeypatch.setattr(Segmenter, "stream", stream)
    monkeypatch.setenv("GSANET_MATTING", "none")
    OUTPUTS[output](short_clip, tmp_path, segmenter)
    assert [warning in line for line in caplog.messages] == ([True] if warning else [])


def test_notes_are_printed_only_in_the_block(short_clip, monkeypatch, capsys):
    monkeypatch.setattr(logging.getLogger("gsanet"), "propagate", False)  # as without pytest's handlers
    monkeypatch.setattr(logging.getLogger("gsanet"), "handlers", [])  # tests run workers of the server in threads
    clip = open_clip(short_clip)
    with printed_notes():
        clip.add_note("printed")
    clip.add_note("only stored")
    assert capsys.readouterr().err == f"{short_clip}: printed\n"
