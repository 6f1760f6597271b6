"""A network for ``--refine`` that takes an image and a mask. It corrects single frames, and has no memory."""

from gsanet.model.input_size import REFINER_MULTIPLE
from gsanet.runtime.onnx.graph import Graph
from gsanet.segment.networks.crops import crop_input_size, paste_crop
from gsanet.segment.networks.tracker import INPUT_SIDE, box_around
from gsanet.utils.types import ImageArray, ProbMap
from gsanet.video.color.brightness import brighten_shadows
from gsanet.video.resize import limit_size, resize


class CorrectionNetwork:
    """Runs the *graph* of such a network."""

    def __init__(self, graph: Graph) -> None:
        self._graph, self.device = graph, graph.device

    def __call__(self, image: ImageArray, probability: ProbMap) -> ProbMap:
        """Corrects the map *probability* (H,W) of the object in *image* (H,W,3)."""
        frame_size = (image.shape[0], image.shape[1])
        box = box_around([probability], (), frame_size)
        place, size = box.pixels(frame_size), crop_input_size(box, frame_size, INPUT_SIDE, REFINER_MULTIPLE)
        rgb = brighten_shadows(resize(image[place], size), limit_size(image, INPUT_SIDE))
        (output,) = self._graph.run(None, {"rgb": rgb[None], "mask": resize(probability[place], size)[None]})
        corrected = probability.copy()
        paste_crop(corrected, output[0], box)
        return corrected
