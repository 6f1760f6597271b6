"""Every kind of input with every kind of prompt and output gives a result, or an error of one line."""

import os
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

import av
import numpy as np
import pytest
from PIL import Image

from gsanet import GsanetError, open_clip, segment_to_file, segment_to_folder

pytestmark = pytest.mark.fake_networks

FRAMES = 3
PROMPTS = {
    "none": {},
    "mask by name": {"masks": "masks/00000.png"},
    "mask by time": {"masks": "object.png@0"},
    "folder of masks": {"masks": "masks"},
    "folder by time": {"masks": "masks@0"},
    "point": {"hint": "10,32"},
    "box": {"hint": "0,21,22,22"},
    "exclude": {"exclude": "80,10"},
}
SOURCES = {"video": "clip.mkv", "folder": "frames", "photo": "photo.png", "pattern": "frames/%05d.png", "pipe": "pipe"}
ERRORS = {("pipe", "exclude"): "can be read only once"}


@pytest.fixture
def square(tiny_frames, tmp_path, monkeypatch):
    """Writes all inputs into the working directory. Returns the mask of the first frame."""
    monkeypatch.chdir(tmp_path)
    for folder in ("frames", "masks"):
        (tmp_path / folder).mkdir()
    masks = tiny_frames.min(3) > 127
    with av.open("clip.mkv", "w") as container:
        stream = container.add_stream("ffv1", rate=24, width=96, height=64, pix_fmt="bgr0")
        for index, frame in enumerate(tiny_frames[:FRAMES]):
            container.mux(stream.encode(av.VideoFrame.from_ndarray(frame)))
            Image.fromarray(frame).save(f"frames/{index:05d}.png")
        container.mux(stream.encode())
    Image.fromarray(tiny_frames[0]).save("photo.png")
    for name, index in (("masks/00000.png", 0), ("masks/00002.png", 2), ("object.png", 0)):
        Image.fromarray(masks[index]).save(name)
    return masks[0]


@pytest.fixture
def source(request, square, tmp_path):
    """Kind of the input. A thread fills the pipe."""
    if request.param != "pipe":
        yield request.param
        return
    if sys.platform == "win32":
        pytest.skip("no named pipes")
    pipe = tmp_path / "pipe"
    os.mkfifo(pipe)
    with ThreadPoolExecutor(1) as pool:
        written = pool.submit(pipe.write_bytes, (tmp_path / "clip.mkv").read_bytes())
        yield request.param
        if not written.done():
            with suppress(OSError):
                pipe.read_bytes()


@pytest.mark.parametrize("output", ["folder", "file"])
@pytest.mark.parametrize("prompt", PROMPTS)
@pytest.mark.parametrize("source", [*SOURCES, "array"], indirect=True)
def test_input_with_prompt_and_output(tiny_frames, square, tmp_path, source, prompt, output):
    def run():
        clip = SOURCES.get(source, tiny_frames[:FRAMES])
        options = {"size": 96, "refine_size": 64, "flow": "dis", "flow_size": 64, **PROMPTS[prompt]}
        if output == "folder":
            return segment_to_folder(clip, "out", save="masks", **options) / "masks"
        return segment_to_file(clip, "out/a.png" if source == "photo" else "out/a.mov", save="masks", **options)

    if error := "takes the name" if (source, output) == ("array", "folder") else ERRORS.get((source, prompt)):
        with pytest.raises(GsanetError, match=rf"\A.*{error}.*\Z"):
            run()
        assert not [path for path in tmp_path.glob("out/**/*") if path.is_file()]
        return
    masks = np.stack([frame.image[..., 0] > 127 for frame in open_clip(run())])
    assert masks.shape == (1 if source == "photo" else FRAMES, *square.shape)
    if "masks" in PROMPTS[prompt] and (source, prompt) != ("photo", "folder of masks"):
        np.testing.assert_array_equal(masks[0], square)
