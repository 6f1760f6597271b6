"""Finds the holes and the light of a preview. The page draws the same ones as its downloads."""

import json
from collections.abc import Sequence
from pathlib import Path

import cv2
import numpy as np

from gsanet.preview.download.options import ExportOptions
from gsanet.preview.frames import MASK_SIZE, PreviewFrame, decode_mask, read_image, read_mask
from gsanet.results.correct.store import FrameMaps
from gsanet.results.render.analysis import Analysis
from gsanet.results.render.holes import HoleFinder
from gsanet.results.render.light import LightMeter
from gsanet.results.render.two_passes import Progress
from gsanet.segment.result import result_from_masks
from gsanet.utils.masks import object_mask
from gsanet.video.clip import Clip, Frame
from gsanet.video.resize import limited_size, resize


def kept_maps(view: PreviewFrame, export: ExportOptions) -> FrameMaps:
    """The maps of a frame of the preview in the current folder, with only the objects of an *export*."""
    probability, nearest_ids = maps = decode_mask(read_mask(Path(), view))
    if export.objects is not None:
        probability[~np.isin(nearest_ids, (0, *export.objects))] = 0
    return maps


def analyze(
    views: Sequence[PreviewFrame], export: ExportOptions, background: str, clip: Clip, progress: Progress
) -> Analysis:
    """The analysis of some frames, without their crop. The *clip* is not decoded."""
    finder = HoleFinder(export.fill_holes, float(clip.fps))
    meter = LightMeter.open(background, export, clip.add_warning)
    size = limited_size((clip.height, clip.width), MASK_SIZE)  # the maps of a large clip differ in size
    for index, view in enumerate(views):
        is_measured = meter is not None and meter.needs(view.time, view.shot)
        if not (export.fill_holes or is_measured):
            continue
        progress(0, len(views))
        probability, _ = kept_maps(view, export)
        if export.fill_holes:
            finder.add(object_mask(resize(probability, size), export.threshold), index, view.shot)
        if meter is not None and is_measured:
            frame = Frame(index, view.time, "", cv2.cvtColor(read_image(Path(), view), cv2.COLOR_BGR2RGB))
            meter.add(result_from_masks(frame, probability, None, export.threshold).copy_with(shot=view.shot))
    return Analysis(None, finder.holes(), meter.grades() if meter else ())


def write_analysis(analysis: Analysis, file: Path) -> None:
    """Writes the holes and the grades as JSON, with the names of their fields."""
    holes = {
        index: [{"size": size, "polygon": polygon.astype(float).round(5).tolist()} for size, polygon in own]
        for index, own in analysis.holes.items()
    }
    grades = [{"start": start, "curves": curves.round(4).tolist()} for start, curves in analysis.grades]
    file.write_text(json.dumps({"holes": holes, "grades": grades}, separators=(",", ":")))
