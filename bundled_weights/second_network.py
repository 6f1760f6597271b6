"""Trains the second network: its head for whole things, its decoder, and its weights for subjects and clicks.

    python -m bundled_weights.second_network DATA -o runs/second

DATA holds DUTS_train, DUTS_val, DAVIS_train and COCO_small. The folder ``weights`` of the run then has the files for
``src/gsanet/weights``. A second call continues the first one. No stage sees the videos that ``make quality`` scores.
Training starts from DINOv2 alone, or from the files of an earlier run (``--pretrained``).
"""

import argparse
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import numpy as np
import torch
from numpy.typing import NDArray
from timm.layers import set_fused_attn

from bundled_weights.label_segments import write_segments
from bundled_weights.muon import Muon
from bundled_weights.subjects.train import RECIPE as SUBJECTS_RECIPE
from bundled_weights.subjects.train import train_subjects
from bundled_weights.things.features import VALIDATION, write_views
from bundled_weights.things.images import LabelledImage, read_coco, read_labelled, read_prominent
from bundled_weights.things.label import write_labels
from bundled_weights.things.labels import HELD_OUT, Labels, images_to_label
from bundled_weights.things.scenes import write_scenes
from bundled_weights.things.train import RECIPE as HEAD_RECIPE
from bundled_weights.things.train import export as export_head
from bundled_weights.things.train import train_head
from bundled_weights.things.views import draw_surroundings
from gsanet.data.layout import image_pairs, sequences
from gsanet.data.refiner_dataset import RefinerDataset
from gsanet.runtime.allocator import keep_freed_memory
from gsanet.runtime.onnx.export_refiner import export_refiner
from gsanet.runtime.onnx.metadata import part_file
from gsanet.runtime.precision import choose_precision
from gsanet.runtime.torch_refiner import load_refiner
from gsanet.segment.networks.load import load_mask_network
from gsanet.segment.networks.mask_network import MaskNetwork
from gsanet.segment.networks.merged_patches import single_patches
from gsanet.training.config import TrainingConfig, load_config
from gsanet.training.refine_stage import RefineStage, train_refiner
from gsanet.weights.average import interpolate_weights
from gsanet.weights.checkpoint import load_any, save_model

DECODER_RECIPE = Path(__file__).with_name("decoder.toml")

IMAGE_MODEL = Path(__file__).parents[1] / "benchmarks" / "lite-stage1.safetensors"
"""A weak first network. The decoder learns to correct its masks."""

IMAGES = 3200
"""Labelled images of DUTS."""

PHOTOGRAPHS = 1300
"""Random images of DUTS that the decoder sees without labels. Most show animals and vehicles."""

CLICK_IMAGES = 2104
"""Images of DUTS whose parts and surfaces are labelled, for clicks."""

FINE_TUNED = 0.6
"""Share of a fine-tuned decoder in its average with the earlier one. Alone, it loses small, distant objects."""

CHUNK = 32
"""Images that are pasted into each other."""

STAGES = ("label", "features", "head", "scenes", "decoder", "subjects", "clicks")


class BundledEncoderStage(RefineStage):
    """Stage 3 with the bundled encoder in 8 bits, which clips use. It is faster than that of PyTorch."""

    def _encode(self, images: NDArray[np.uint8]) -> tuple[NDArray[np.uint8], NDArray[np.float16]]:
        masks = self._predict_masks(torch.from_numpy(images).permute(0, 3, 1, 2))
        network = load_mask_network(device="cpu")
        assert isinstance(network, MaskNetwork)
        features = np.stack([network.features(image, single_patches(image.shape[:2])) for image in images])
        return masks[:, 0].numpy(), features.reshape(len(images), -1, features.shape[-1]).astype(np.float16)


class DecoderStage(BundledEncoderStage):
    """Trains with Muon, with which new layers need fewer steps. Clicks are rare: they have their own weights."""

    optimizer = Muon

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self.dataset = RefinerDataset(self.views, clicked=(0.1, 0.02))


@dataclass(frozen=True)
class Run:
    """A run in the folder *out*, with a method for each of :data:`STAGES`. *scale* multiplies images and steps."""

    data: Path
    out: Path
    scale: float = 1
    changes: Sequence[str] = ()
    """``key=value`` for all recipes. The head has the table ``train``; the others have ``refine``."""
    pretrained: Path | None = None
    """An exported decoder, with its head and its weights for clicks beside it."""
    images: int = IMAGES

    def label(self) -> None:
        """Labels the things in DUTS and DAVIS."""
        write_labels(images_to_label(self.data, self._scaled(self.images)), self.out / "labels")

    def features(self) -> None:
        """Encodes the views on which the head trains."""
        folder, coco = self.out / "features", [*read_coco(self.data / "COCO_small", validation=False)]
        write_views(folder / VALIDATION, 0, read_coco(self.data / "COCO_small", validation=True))
        for first in range(0, self._scaled(len(coco)), CHUNK):
            write_views(folder / f"coco-{first:05d}.pt", first, coco[first : first + CHUNK])
        for first, images in self._labelled_chunks():
            write_views(folder / f"labelled-{first:05d}.pt", first, images)
            write_views(folder / f"surroundings-{first:05d}.pt", first + 1, images, draw_surroundings)

    def head(self) -> None:
        """Trains and exports the head for whole things."""
        recipe = load_config(HEAD_RECIPE, self.changes)
        recipe = replace(recipe, train=replace(recipe.train, steps=self._scaled(recipe.train.steps)))
        pretrained = self.pretrained and part_file(self.pretrained, "things")
        head = train_head(recipe, self.out / "features", self.out / "head", pretrained)
        export_head(head, part_file(self._refiner, "things"))

    def scenes(self) -> None:
        """Writes the data folder of the decoder."""
        for first, images in self._labelled_chunks():
            write_scenes(self.out / "data" / "DUTS_train", first, images)
        pairs = image_pairs(self.data / "DUTS_train", check_sizes=False)
        chosen = np.random.default_rng(1).permutation(len(pairs))[: self._scaled(PHOTOGRAPHS)]
        for first in range(0, len(chosen), CHUNK):
            photographs = [read_prominent(pairs[number]) for number in chosen[first : first + CHUNK]]
            write_scenes(self.out / "data" / "DUTS_train", 2 * len(pairs) + first, photographs)
        _link(self.data / "DUTS_val", self.out / "data" / "DUTS_val")
        for video in sequences(self.data / "DAVIS_train", need_gt=True, check_sizes=False):
            if video.name not in HELD_OUT:
                for file in filter(None, (file for frame in video.frames for file in (frame.rgb, frame.gt))):
                    _link(file, self.out / "data" / file.relative_to(self.data))

    def decoder(self) -> None:
        """Trains and exports the decoder."""
        recipe = self._recipe(DECODER_RECIPE, self.out / "data")
        train_refiner(
            recipe, self.out / "decoder", image_model=IMAGE_MODEL, pretrained=self.pretrained, stage=DecoderStage
        )
        weights = self.out / "decoder" / "last.safetensors"
        if self.pretrained:
            weights = write_average(self.pretrained, weights, weights.with_name("average.safetensors"))
        export_refiner(weights, self._refiner)

    def subjects(self) -> None:
        """Fine-tunes the decoder on subjects with their belongings. Without one in this run, it takes the earlier."""
        recipe = self._recipe(SUBJECTS_RECIPE, self.data)
        held_out = self._scaled(recipe.refine.validate_frames)
        pairs = max(self._scaled(recipe.refine.images), held_out + recipe.refine.batch)
        recipe = replace(recipe, refine=replace(recipe.refine, images=pairs, validate_frames=held_out))
        start = self.pretrained if self.pretrained and not self._refiner.exists() else self._refiner
        train_subjects(recipe, start, self.out, part_file(self._refiner, "subjects"))

    def clicks(self) -> None:
        """Fine-tunes the decoder on clicks and boxes, also on things that are not prominent."""
        segments, count = (self.out / "segments").resolve(), self._scaled(CLICK_IMAGES)
        write_segments(self.data / "DUTS_train", segments, count)
        recipe = self._recipe("lite-refiner", self.data, segments=str(segments), images=count, only_clicks=True)
        start = part_file(self.pretrained, "clicks") if self.pretrained else self._refiner
        train_refiner(recipe, self.out / "clicks", image_model=IMAGE_MODEL, pretrained=start, stage=BundledEncoderStage)
        export_refiner(self.out / "clicks" / "last.safetensors", part_file(self._refiner, "clicks"))

    def _recipe(self, name: str | Path, data: Path, **changes: Any) -> TrainingConfig:
        """A recipe without the held-out videos. *changes* are those of its table ``refine``."""
        recipe = load_config(name, self.changes, {"data": str(data)})
        steps = self._scaled(recipe.refine.steps)
        return replace(recipe, refine=replace(recipe.refine, steps=steps, held_out=HELD_OUT, **changes))

    @property
    def _refiner(self) -> Path:
        return self.out / "weights" / "lite.refiner.onnx"

    def _scaled(self, count: int) -> int:
        return max(1, round(self.scale * count))

    def _labelled_chunks(self) -> Iterator[tuple[int, list[LabelledImage]]]:
        """The number of the first image of each chunk, and its images."""
        images, labels = images_to_label(self.data, self._scaled(self.images)), self.out / "labels"
        for first in range(0, len(images), CHUNK):
            chunk = images[first : first + CHUNK]
            yield first, [read_labelled(files, Labels.load(labels / f"{files.rgb.stem}.npz")) for files in chunk]


def write_average(exported: Path, fine_tuned: Path, file: Path) -> Path:
    """Writes the average of an *exported* decoder and its *fine_tuned* weights."""
    model = load_any(fine_tuned)
    interpolate_weights(model, load_refiner(exported), FINE_TUNED)
    save_model(model, file)
    return file


def _link(target: Path, link: Path) -> None:
    """Creates a symbolic link, unless it exists."""
    if not link.exists():
        link.parent.mkdir(parents=True, exist_ok=True)
        link.symlink_to(target.resolve())


def main() -> None:
    """Runs the stages in order."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("-o", "--out", type=Path, required=True)
    parser.add_argument("--only", nargs="+", choices=STAGES, default=STAGES, help="stages, to run others beside them")
    parser.add_argument("--scale", type=float, default=1, help="share of the images and steps, for a trial")
    parser.add_argument("--set", action="append", default=[], metavar="KEY=VALUE", help="change a key of the recipes")
    parser.add_argument("--pretrained", type=Path, metavar="FILE", help="lite.refiner.onnx of an earlier run")
    parser.add_argument("--images", type=int, default=IMAGES, help="images of DUTS to label")
    arguments = parser.parse_args()
    keep_freed_memory()
    torch.set_flush_denormal(True)  # denormal numbers are ten times slower
    set_fused_attn(choose_precision("auto", torch.device("cpu")) == "float32")  # its gradient is slow in bfloat16
    run = Run(arguments.data, arguments.out, arguments.scale, arguments.set, arguments.pretrained, arguments.images)
    for name in arguments.only:
        stage = getattr(run, name)
        print(f"{name}: {stage.__doc__}", flush=True)
        stage()


if __name__ == "__main__":
    main()
