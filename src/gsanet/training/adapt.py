"""Adapts a video model to clips without ground truth: it learns from its own masks (self-training).

The tracker can refine these masks first. The model then learns its outlines and thin parts.
"""

import shutil
from collections.abc import Iterable, Iterator, Sequence
from contextlib import closing, contextmanager
from dataclasses import replace
from pathlib import Path

from gsanet.data.cache import digest
from gsanet.data.layout import GT
from gsanet.model.network import GSANet
from gsanet.model_files.average import average_of
from gsanet.model_files.checkpoint import load_model
from gsanet.model_files.file_hash import hash_weights
from gsanet.results.resume.provenance import hash_source
from gsanet.results.store.folder_names import unique_folder_names
from gsanet.segment.options import Options
from gsanet.segment.result import FrameResult
from gsanet.segment.segmenter import Segmenter
from gsanet.training.config import load_config
from gsanet.training.run_folder import RunFolder
from gsanet.training.train_stage import train
from gsanet.utils.errors import GsanetError, Interrupted, RetryableError
from gsanet.utils.files import make_folder, move
from gsanet.utils.processes import Progress
from gsanet.utils.startup import stop_signal
from gsanet.utils.temp_folder import TempFolder
from gsanet.utils.types import ImageArray
from gsanet.video.clip import Clip
from gsanet.video.images.io import write_mask, write_rgb
from gsanet.video.inputs.clip_spec import ClipSpec
from gsanet.video.inputs.image_sequence import RGB
from gsanet.video.open_clip import open_clip
from gsanet.video.resize import limit_size, resize_mask

MAX_FRAMES = 100
"""Maximum number of frames that are used of each clip."""

_CHUNK = 20
"""Consecutive frames of a long clip that are used together. Training computes flow between them."""

_DATASET, _RUN = "clips", "run"


@contextmanager
def work_folder(
    output: Path, weights: Path, clips: Sequence[ClipSpec], steps: int, refine: Path | None
) -> Iterator[Path]:
    """Yields a locked folder for :func:`adapt`, beside the file *output*. The same arguments get the same folder.

    It stays only if the block has not finished and can be continued. Streams cannot be read again.

    Raises:
        GsanetError: the folder cannot be created, or is in use.
        Interrupted: a signal arrived. The message names the folder.
    """
    make_folder(output.parent)
    if any(clip.is_stream for clip in clips):
        with closing(TempFolder("adapt", output.parent)) as temporary:
            try:
                yield temporary.path
            except Interrupted as error:
                raise Interrupted("stopped; a run on a pipe, a camera or a URL cannot continue", error.code) from None
        return
    sources = [*zip(unique_folder_names(clips), map(hash_source, clips), strict=True)]
    key = digest([output.name, hash_weights(weights), sources, steps, refine and hash_weights(refine)])
    work = output.with_name(f"gsanet-adapt-{key}")
    folder, is_over = RunFolder(work), False
    try:
        with folder.lock():
            work.chmod(0o700)  # it holds frames of the clips
            try:
                yield work
                is_over = True
            except GsanetError as error:
                # Any other error before the training would happen again.
                is_over = not (isinstance(error, Interrupted | RetryableError) or (work / _RUN).exists())
                raise
    except KeyboardInterrupt:
        raise Interrupted(f"stopped; the same command resumes from {work}", stop_signal.code or 130) from None
    finally:
        if is_over:  # Windows cannot delete the lock while it is open
            shutil.rmtree(work, ignore_errors=True)


def adapt(
    weights: Path,
    clips: Sequence[ClipSpec],
    work: Path,
    *,
    steps: int = 100,
    refine: Path | None = None,
    quiet: bool = False,
    progress: Progress | None = None,
) -> GSANet:
    """Trains the model in *weights* on its own masks of *clips*.

    Without *refine*, the result is the mean of the trained and the original weights. This limits the damage of
    wrong masks.

    Args:
        work: folder for the frames, the masks and the training run. A second call with the same arguments resumes.
        steps: training steps, over all clips.
        refine: as for :class:`gsanet.Segmenter`. None: the masks are not refined.
        progress: called with the number of segmented clips and the total.

    Raises:
        GsanetError: a clip cannot be read, no clip shows an object, or *refine* is no such file.
    """
    changes = [f"data={work}", f"train.videos={_DATASET}", f"train.steps={steps}", "train.validate_frames=0"]
    recipe = replace(load_config("lite-finetune", changes), model=load_model(weights).config)
    segmenter = Segmenter.from_pretrained(weights, Options(), refine=refine)
    for number, (clip, name) in enumerate(zip(clips, unique_folder_names(clips), strict=True)):
        if progress:
            progress(number, len(clips))
        for chunk, frames in enumerate(sample_chunks(open_clip(clip))):
            folder = work / _DATASET / f"{name}-{chunk}"
            if not folder.is_dir():
                _add_sequence(segmenter.stream(frames), folder, work / "unfinished", recipe.train.long_side)
    if not any((work / _DATASET).glob(f"*/{GT}/*.png")):
        raise GsanetError("cannot adapt the model: it found no object in these clips")
    run = work / _RUN
    train(recipe, run, pretrained=weights, quiet=quiet)
    trained = run / "last.safetensors"
    adapted = average_of([weights, trained]) if refine is None else load_model(trained)
    assert isinstance(adapted, GSANet)
    return adapted


def sample_chunks(clip: Clip) -> Iterator[Clip | list[ImageArray]]:
    """The frames of *clip* to learn from: all of a short clip, or chunks spread over the length of a long one."""
    length = clip.length
    if length is None or length <= MAX_FRAMES:
        yield clip
        return
    chunks = MAX_FRAMES // _CHUNK
    for chunk in range(chunks):
        start = chunk * (length - _CHUNK) // (chunks - 1)
        frames = clip.frames_at(range(start, start + _CHUNK))
        # The images of a chunk are in memory together. Masks have no more detail than this size.
        images = [limit_size(frame.image, 2048) for frame in frames]
        if images:  # frames of a damaged file may be missing
            yield images


def _add_sequence(results: Iterable[FrameResult], folder: Path, unfinished: Path, long_side: int) -> None:
    """Like :func:`write_sequence`, but the *folder* has the path *unfinished* until it is complete."""
    shutil.rmtree(unfinished, ignore_errors=True)
    write_sequence(results, unfinished, long_side)
    make_folder(folder.parent)
    move(unfinished, folder)


def write_sequence(results: Iterable[FrameResult], folder: Path, long_side: int) -> None:
    """Writes a segmented clip as a training sequence, with its masks as ground truth.

    Frames without an object have no ground truth.

    Args:
        long_side: maximum side of the written frames, in pixels.
    """
    for kind in (RGB, GT):
        (folder / kind).mkdir(parents=True)
    for result in results:
        name, image = f"{result.index:05d}.png", limit_size(result.image, long_side)
        write_rgb(folder / RGB / name, image)
        if result.mask.any():
            write_mask(folder / GT / name, resize_mask(result.mask, (image.shape[0], image.shape[1])))
