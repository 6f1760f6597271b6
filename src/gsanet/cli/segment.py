"""``gsanet segment`` and ``gsanet demo``: segment clips."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from gsanet.cli import options as opt
from gsanet.cli.app import add_options, command
from gsanet.cli.batch import BatchRun
from gsanet.cli.choices import SAVES, choice
from gsanet.cli.help import CUTOUT, FRAMES, MANY_CLIPS, RESULTS
from gsanet.cli.progress import MAX_NAMES, frame_progress, print_viewers, result_line
from gsanet.cli.stopping import handle_stop, how_to_continue
from gsanet.model_files.models import DEFAULT_MODEL
from gsanet.results.render.edits import Edits
from gsanet.utils.errors import GsanetError, Interrupted
from gsanet.utils.input_files import check_not_input, protect_inputs
from gsanet.utils.paths import is_url
from gsanet.utils.shell import quote_argument

if TYPE_CHECKING:
    from gsanet.video.inputs.clip_spec import ClipSpec

DEFAULT_SAVE = "masks,overlay"

_FOLDER_OPTIONS = ("preview", "truth", "jobs", "shard", "report")
"""Options that need a folder as ``--out``."""

_DEMO_BACKGROUND = Path(__file__).parents[1] / "serve" / "static" / "backgrounds" / "sunset.webp"


@command(
    "gsanet segment holiday.mp4 -o holiday.webm",
    "gsanet segment holiday.mp4 -o new.mp4 --background blur",
    "gsanet segment holiday.mp4 -o out",
    "gsanet segment holiday.mp4 -o sticker.webp --crop --grow -1 --feather 2",
    "gsanet segment clips/*.mp4 -o 'cutouts/{name}.webm'",
    "gsanet segment clips/*.mp4 frames_folder -o out --save masks,cutout --resume",
    "gsanet segment holiday.mp4 -o out --quality best --overwrite",
    "gsanet segment holiday.mp4 -o one --object largest --save masks,ids",
    "gsanet segment holiday.mp4 -o dog --mask 00000.png",
    "gsanet segment holiday.mp4 -o part --start 0:00:00.2 --duration 0.5 --every 2",
    "gsanet segment clips/*.mp4 -o all --jobs auto --report all.json",
)
@add_options("time_range", opt.time_range, panel=FRAMES)
@add_options("image_settings", opt.image_settings, panel=FRAMES)
@opt.edit_options
@add_options("batch_run", BatchRun, panel=MANY_CLIPS)
@opt.segmenter_options(*opt.PARAMETERS)
def segment(
    context: typer.Context,
    clips: Annotated[list[str], typer.Argument(metavar="CLIP")],
    out: Annotated[str, typer.Option("--out", "-o", metavar="FILE|FOLDER", rich_help_panel=CUTOUT)],
    save: Annotated[str, choice("--save", SAVES, several=True, panel=RESULTS)] = DEFAULT_SAVE,
    resume: Annotated[bool, typer.Option("--resume", rich_help_panel=RESULTS)] = False,
    overwrite: Annotated[bool, typer.Option("--overwrite", rich_help_panel=RESULTS)] = False,
    background: Annotated[str | None, typer.Option(metavar="WHAT", show_default="blur", rich_help_panel=CUTOUT)] = None,
    keep_location: Annotated[bool, typer.Option("--keep-location", rich_help_panel=RESULTS)] = False,
    preview: Annotated[bool, typer.Option("--preview", rich_help_panel=RESULTS)] = False,
    truth: Annotated[Path | None, typer.Option(metavar="FOLDER", show_default="none", rich_help_panel=RESULTS)] = None,
    each: Annotated[
        bool | None,
        typer.Option("--each/--no-each", show_default="photographs: each, frames: one clip", rich_help_panel=FRAMES),
    ] = None,
    model: opt.Model = DEFAULT_MODEL,
    *,
    time_range: Any,
    image_settings: dict[str, Any],
    edits: Edits,
    batch_run: BatchRun,
    arguments: dict[str, Any],
) -> None:
    """Remove the background from videos and photos, or write their masks.

    Masks have the names and the size of the frames. A clip that cannot be read does not stop the others, and the exit
    code is then 1.

    Args:
        clips: Videos, images, folders of either, patterns (*.mp4); also a URL (https://, rtsp://), a camera (0,
            /dev/video0) or a pipe (-).
        out: A name that ends with .webm, .webp, .mov, .mp4, .gif or .png gives one file per clip: {name}.webm has the
            name of the clip, and person{id}.mov is one file for each object. Any other name is a folder of results,
            with a subfolder for each clip: FOLDER/holiday/. It may be a URL such as s3://BUCKET/FOLDER.
        save: What to write, separated by commas.
        resume: Skip clips that are finished. A stopped clip continues without it, too.
        overwrite: Replace existing results, and start stopped clips again.
        background: New background, in a folder for `--save composite`: a color (#00ff00; green is that of green
            screens, 0,177,64), an image, a video, original, blur, grayscale, or transparent.
        keep_location: Keep the place of the recording in videos and photos. Dates, titles and chapters are always kept.
        preview: Show small frames in the terminal, with the object tinted. Clips are then segmented one at a time.
        truth: Ground truth to show in `--save panel`: FOLDER/holiday/00000.png or FOLDER/holiday/GT/00000.png, named
            like the frames.
        each: Treat every image as a separate clip, or numbered images as one clip.
    """
    from gsanet.results.clip_file import is_output_file
    from gsanet.results.clip_warnings import printed_notes
    from gsanet.results.render.background import check_background
    from gsanet.results.render.ground_truth import PANELS
    from gsanet.results.resume.provenance import is_result
    from gsanet.results.store.file_names import ID, NAME
    from gsanet.results.store.file_writer import is_image_file
    from gsanet.results.store.folder_writer import parse_outputs
    from gsanet.segment.prompts.mask_sources import mask_files
    from gsanet.video.inputs.find_clips import find_clips
    from gsanet.video.inputs.image_sequence import shorten_list
    from gsanet.video.inputs.input_files import input_files
    from gsanet.workers.task import BatchConfig

    if resume and overwrite:
        raise GsanetError("--resume and --overwrite exclude each other")
    if shapes := [clip for clip in clips if re.fullmatch(r"\d+:\d+", clip) and edits.crop and not Path(clip).exists()]:
        raise GsanetError(f"--crop takes no value: write --crop --aspect {shapes[0]}")
    writes_files = is_output_file(out) and not is_url(out)
    if each is None and writes_files and is_image_file(out) and NAME in out:
        each = True
    own_results = partial(is_result, out=Path(out)) if writes_files else None
    search = find_clips(clips, each=each, results=Path(out) if resume else None, is_result=own_results)
    clip_specs = [replace(clip, keep_location=keep_location, **image_settings) for clip in search.clips]
    if not clip_specs:
        raise GsanetError("; ".join(search.missing or search.skipped))
    for line in search.skipped + search.missing:
        typer.echo(f"gsanet: {line}", err=True)
    masks = arguments.get("masks", [])
    if masks and len(clip_specs) > 1:
        raise GsanetError(
            f"--mask shows an object of one clip, and there are {len(clip_specs)}: segment them one by one"
        )
    inputs = input_files(clip_specs, background, edits.behind, truth, arguments.get("flow"), *mask_files(masks))
    with protect_inputs(inputs), printed_notes():
        if writes_files:
            if used := [name for name in _FOLDER_OPTIONS if context.params[name]]:
                raise GsanetError(f"--{used[0]} needs a folder as --out, and {out} is a file")
            content = None if save == DEFAULT_SAVE else save
            options = {"save": content, "background": background, "overwrite": overwrite, "resume": resume}
            options |= time_range.to_dict()
            failed, count = _write_files(clip_specs, Path(out), model, arguments, edits, **options), len(clip_specs)
        else:
            config = BatchConfig(
                out=out,
                model=model,
                arguments=arguments,
                save=parse_outputs(save, background, edits),
                background=check_background(background, edits),
                existing="overwrite" if overwrite else "resume" if resume else "error",
                working_directory=str(Path.cwd()),
                truth=None if truth is None else str(truth),
            )
            if ID in out:
                raise GsanetError(f"{ID} needs a local file as --out, such as 'person{ID}.mov', and {out} is not one")
            if preview and is_url(out):
                raise GsanetError(f"--preview needs a local folder as --out, and {out} is not one")
            if out.startswith("memory:"):  # fsspec supports it, but each worker would have its own memory
                raise GsanetError(f"results at {out} are lost when the command ends: choose another --out")
            if truth is not None and PANELS.isdisjoint(config.save):
                raise GsanetError("--truth needs `--save panel`")
            report = batch_run.run(clip_specs, config, time_range, search.missing, preview, edits)
            failed, count = report.failed, len(report.outcomes)
    if failed := search.missing + failed:
        raise GsanetError(
            f"{len(failed)} of {len(search.missing) + count} clips failed: {shorten_list(failed, MAX_NAMES)}"
        )


def _write_files(
    clips: Sequence[ClipSpec], file: Path, model: str, arguments: Mapping[str, Any], edits: Edits, **options: Any
) -> list[str]:
    """Segments each clip into a file, and prints the paths of the files.

    Args:
        arguments: of :meth:`gsanet.Segmenter.from_pretrained`.
        options: of :func:`gsanet.segment_to_file`, with ``save``, ``background``, ``overwrite`` and ``resume``.

    Returns:
        The names of failed clips. Their errors are printed.

    Raises:
        GsanetError: several clips have one path, or the only clip cannot be segmented.
        Interrupted: a signal arrived. Finished files are kept.
    """
    from gsanet.results.clip_file import segment_to_file
    from gsanet.results.resume.file_journal import was_stopped
    from gsanet.results.resume.provenance import has_file
    from gsanet.results.store.file_names import NAME, FileName, warn_of_typos
    from gsanet.results.store.file_writer import choose_content
    from gsanet.results.store.folder_names import unique_folder_names
    from gsanet.segment.segmenter import Segmenter
    from gsanet.video.inputs.image_sequence import shorten_list

    content = choose_content(file, options["save"], options["background"], edits)
    warn_of_typos(file)
    has_results = partial(has_file, out=file) if options["resume"] and NAME in str(file) else None
    names = [FileName.parse(file, name) for name in unique_folder_names(clips, has_results)]
    if len({*names}) < len(clips):
        example = quote_argument(file.with_name(f"{NAME}{file.suffix}"))
        raise GsanetError(f"{file} is one file, and there are {len(clips)} clips: use -o {example}, or a folder")
    existing = [str(path) for name in names for path in name.existing()]
    for path in map(Path, existing):
        check_not_input(path)
    if existing and not options["overwrite"] and any(map(was_stopped, names)):
        options["resume"] = True
    if existing and not (options["overwrite"] or options["resume"]):
        exist = "exists" if len(existing) == 1 else "exist"
        raise GsanetError(f"{shorten_list(existing, MAX_NAMES)} {exist} already: --overwrite replaces existing files")
    failed, advice = [], how_to_continue(len(clips), options["overwrite"], options["resume"])
    segmenter = Segmenter.from_pretrained(model, **arguments)
    options |= edits.given()
    for clip, name in zip(clips, names, strict=True):
        path = Path(name)
        written: list[Path] = []
        try:
            with (
                handle_stop(f"stopped; {path} was not written: {advice}"),
                frame_progress(path.name) as progress,
            ):
                segment_to_file(clip, name, segmenter=segmenter, progress=progress, on_file=written.append, **options)
        except GsanetError as error:
            if len(clips) == 1 or isinstance(error, Interrupted):
                raise
            typer.echo(f"gsanet: {error}", err=True)
            failed.append(clip.display_name)
        else:
            typer.echo("\n".join(map(str, written)))
    if len(failed) < len(clips):
        print_viewers(file, content, options["background"])
    return failed


@command("gsanet demo", "gsanet demo --quality fast -o out")
@opt.segmenter_options("quality", "device", "precision", "runtime")
def demo(
    out: Annotated[Path, typer.Option("--out", "-o", metavar="FOLDER")] = Path("gsanet-demo"),
    model: opt.Model = DEFAULT_MODEL,
    *,
    arguments: dict[str, Any],
) -> None:
    """Cut the rabbit out of the clip that comes with gsanet.

    Writes the rabbit on another background, as an MP4 file. Also writes masks, the clip with the object tinted, and
    images of the optical flow and the slot maps of the key frames.

    Args:
        out: Folder of the results, which go to FOLDER/bunny/.
    """
    from gsanet.results.clip_folder import segment_clip
    from gsanet.results.resume.clip_jobs import plan_clips
    from gsanet.results.store.summary import read_summary, source_mismatch
    from gsanet.segment.segmenter import Segmenter
    from gsanet.video.sample_clip import sample_clip
    from gsanet.workers.report import ClipReport

    (job,) = plan_clips([sample_clip()], out, "overwrite")
    folder = job.folder
    if (old := read_summary(folder)) and old.source_facts and source_mismatch(job.source, str(folder), old):
        raise GsanetError(f"{folder} holds the results of another clip, {old.source}: choose another --out")
    with handle_stop("stopped; nothing was written"), frame_progress(folder.name) as progress:
        segmenter = Segmenter.from_pretrained(model, **arguments)
        save = ("masks", "overlay", "panel", "composite")
        summary = segment_clip(
            segmenter, job, save=save, background=str(_DEMO_BACKGROUND), progress=progress, keyframe_panels=True
        )
    frames, seconds = summary.frames, summary.seconds
    typer.echo(result_line(ClipReport(job.source.display_name, str(folder), "done", frames, seconds)))
    typer.echo(f"overlay   {folder / 'overlay.mp4'}")
    typer.echo(f"masks     {folder / 'masks'}")
    typer.echo(f"slot maps {folder / 'panel'}")
    typer.echo(f"look at   {folder / 'composite.mp4'}")
