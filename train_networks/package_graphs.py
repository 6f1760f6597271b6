"""Writes the ONNX graphs that the package contains beside the weights of GSA-Net.

    python -m train_networks.package_graphs DATA -o src/gsanet                    # all graphs; takes minutes
    python -m train_networks.package_graphs DATA -o FOLDER --only int8

`weights/lite.graph.onnx` and `free_weights/base.graph.onnx` fit any weights with the structure of their model.
`free` has that of `base`. Write them again when the structure or the exporter changes.

`weights/lite.int8.graph.onnx` fits only the packaged weights. Its value ranges are measured on calibration images:

- four frames of each sequence in DATA/DAVIS_train, with flow by `dis`. Six sequences (every fifth) are left out for the
  test of the int8 model;
- twelve images of DATA/DUTS_train without motion.
"""

import argparse
from collections.abc import Iterator
from pathlib import Path

import numpy as np

from gsanet.data.layout import sequences
from gsanet.flow.methods import flow_method
from gsanet.model_files.checkpoint import load_model
from gsanet.model_files.packaged import find_weights
from gsanet.runtime.onnx.trace import arrays_of, trace_graph
from gsanet.segment.motion.flow_source import ComputedFlow
from gsanet.segment.motion.frames import FrameInfo
from gsanet.segment.motion.inputs import flow_input_image
from gsanet.segment.motion.neighbors import FrameNeighbors
from gsanet.segment.options import FlowKey
from gsanet.utils.files import make_folder
from gsanet.utils.types import ImageArray
from gsanet.video.images.io import read_rgb
from gsanet.video.resize import limit_size, resize
from train_networks.quantize import quantize

FLOW_KEY = FlowKey("forward", "dis")
SIZE = (256, 448)
"""(h,w) of the calibration images."""
TEST_SEQUENCES = 6
POSITIONS = (1 / 8, 1 / 3, 1 / 2, 7 / 8)
"""Positions of the frames in their sequence."""


def main() -> None:
    """Traces and quantizes the packaged models."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("-o", "--out", type=Path, required=True)
    parser.add_argument("--only", choices=("float32", "int8"))
    parser.add_argument("--sequences", type=int, default=24, help="maximum number of sequences for the calibration")
    arguments = parser.parse_args()
    with find_weights("lite") as file:
        model = load_model(file)
    folder, free_folder = arguments.out / "weights", arguments.out / "free_weights"
    make_folder(folder)
    make_folder(free_folder)
    float32_file = folder / "lite.graph.onnx"
    if arguments.only != "int8":
        float32_file.write_bytes(trace_graph(model))
        with find_weights("base") as file:
            (free_folder / "base.graph.onnx").write_bytes(trace_graph(load_model(file)))
    if arguments.only != "float32":
        graph = float32_file.read_bytes() if float32_file.is_file() else trace_graph(model)
        images = _calibration_images(arguments.data, arguments.sequences)
        (folder / "lite.int8.graph.onnx").write_bytes(quantize(graph, arrays_of(model), images))


def _calibration_images(data: Path, max_sequences: int) -> Iterator[tuple[ImageArray, ImageArray]]:
    """RGB and flow images, (h,w,3) each."""
    flow_source = ComputedFlow({FLOW_KEY.method: flow_method(FLOW_KEY.method)}, 448, causal=False)
    videos = sequences(data / "DAVIS_train", check_sizes=False)
    test_videos = videos[::5][:TEST_SEQUENCES]
    training_videos = [video for video in videos if video not in test_videos]
    for video in training_videos[:max_sequences]:
        files = [frame.rgb for frame in video.frames]
        for position in POSITIONS:
            index = int(position * len(files))
            image = read_rgb(files[index])
            current, previous, following = (
                limit_size(read_rgb(files[i]), flow_source.size)
                for i in (index, index - 1, min(index + 1, len(files) - 1))
            )
            info = FrameInfo(index, 0.0, files[index].stem, SIZE)
            flow = flow_source(FrameNeighbors(info, current, previous, following), FLOW_KEY)
            yield resize(image, SIZE), flow_input_image(flow, SIZE, flow_source.in_pixels, False)
    zero_flow = flow_input_image(np.zeros((*SIZE, 2), np.float32), SIZE, True, False)
    image_files = sorted((data / "DUTS_train" / "RGB").iterdir())[::600]
    for file in image_files[: max_sequences // 2]:
        yield resize(read_rgb(file), SIZE), zero_flow


if __name__ == "__main__":
    main()
