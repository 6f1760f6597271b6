"""Old paths of modules, classes and functions. They still work, with a ``DeprecationWarning`` that names the new one.

One table and one import hook serve all of them. Forwarding files would clutter the package.
"""

from collections.abc import Callable, Sequence
from importlib import import_module
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from types import ModuleType
from typing import Any

from gsanet.utils.deprecation import renamed_arguments, renamed_attributes, warn_deprecated

__all__ = ["MOVED", "OldModules", "current_path", "old_names", "renamed_arguments", "renamed_attributes"]

MOVED = {
    "gsanet.base": "gsanet.utils",
    "gsanet.base.threshold": "gsanet.utils.masks",
    "gsanet.cli.entry": "gsanet.cli.main",
    "gsanet.compat.segment_functions": "gsanet.compat.results_functions",
    "gsanet.data.datasets.Mixture": "gsanet.data.datasets.MixedDataset",
    "gsanet.data.images": "gsanet.video.images.io",
    "gsanet.data.layout.Sequence": "gsanet.data.layout.Video",
    "gsanet.data.masks": "gsanet.data.mask_rules",
    "gsanet.data.masks.read_truth": "gsanet.data.mask_rules.read_mask_annotation",
    "gsanet.data.refiner_dataset": "gsanet.compat.data_refiner_dataset",
    "gsanet.data.refiner_views": "gsanet.compat.data_refiner_views",
    "gsanet.data.sample.Draw": "gsanet.data.sample.SampleSpec",
    "gsanet.errors": "gsanet.utils.errors",
    "gsanet.evaluation.files": "gsanet.evaluation.find_masks",
    "gsanet.evaluation.masks": "gsanet.evaluation.score_sequence",
    "gsanet.evaluation.masks.decide": "gsanet.evaluation.score_sequence.foreground",
    "gsanet.export": "gsanet.runtime.onnx",
    "gsanet.export.Facts": "gsanet.runtime.onnx.metadata.ModelCardInfo",
    "gsanet.export.export_onnx": "gsanet.compat.runtime_export.export_onnx",
    "gsanet.export.exporter": "gsanet.runtime.onnx.export",
    "gsanet.export.graphs": "gsanet.runtime.onnx.export_module",
    "gsanet.export.tracing": "gsanet.runtime.onnx.trace",
    "gsanet.flow.gmflow": "gsanet.compat.flow_gmflow",
    "gsanet.flow.gmflow_network": "gsanet.compat.flow_gmflow_network",
    "gsanet.flow.scaled": "gsanet.flow.resize",
    "gsanet.flow.vectors": "gsanet.flow.flo_files",
    "gsanet.model.checkpoint": "gsanet.weights.checkpoint",
    "gsanet.model.cost": "gsanet.runtime.cost",
    "gsanet.model.published": "gsanet.weights.published",
    "gsanet.model.refinement": "gsanet.model.edges",
    "gsanet.model.refinement.RefinementHead": "gsanet.model.edges.EdgeHead",
    "gsanet.model.slot_transformer": "gsanet.model.standard_slot_attention",
    "gsanet.prepare.Choices": "gsanet.prepare.PrepareOptions",
    "gsanet.prepare.Options": "gsanet.prepare.PrepareOptions",
    "gsanet.prepare.prepare": "gsanet.prepare.prepare_dataset",
    "gsanet.runtime.fixed_size": "gsanet.compat.runtime_fixed_size",
    "gsanet.runtime.folding": "gsanet.runtime.fuse",
    "gsanet.runtime.onnx.deprecated": "gsanet.compat.runtime_export",
    "gsanet.runtime.onnx.reference_file": "gsanet.compat.runtime_reference_file",
    "gsanet.runtime.onnx.session_cache": "gsanet.runtime.load",
    "gsanet.runtime.opening": "gsanet.runtime.load",
    "gsanet.runtime.opening.open_pretrained": "gsanet.runtime.load.load_runtime",
    "gsanet.runtime.torch_network": "gsanet.runtime.torch_runtime",
    "gsanet.runtime.torch_network.TorchNetwork": "gsanet.runtime.torch_runtime.TorchRuntime",
    "gsanet.scale": "gsanet.workers",
    "gsanet.scale.outcome": "gsanet.workers.report",
    "gsanet.scale.schedule": "gsanet.workers.scheduler",
    "gsanet.scale.schedule.Schedule": "gsanet.workers.scheduler.Scheduler",
    "gsanet.scale.shard": "gsanet.workers.batch",
    "gsanet.segment.Plan": "gsanet.compat.results_functions.Plan",
    "gsanet.segment.averaging": "gsanet.segment.engine.smoothing",
    "gsanet.segment.background": "gsanet.results.background",
    "gsanet.segment.choice": "gsanet.segment.object_choice",
    "gsanet.segment.choice.read_choice": "gsanet.segment.object_choice.parse_object_choice",
    "gsanet.segment.claims": "gsanet.results.folders",
    "gsanet.segment.claims.claimed": "gsanet.results.folders.lock_folders",
    "gsanet.segment.clicks": "gsanet.segment.prompts.clicks",
    "gsanet.segment.clip_file": "gsanet.results.clip_file",
    "gsanet.segment.clip_folder": "gsanet.results.clip_folder",
    "gsanet.segment.clip_name": "gsanet.compat.results_functions.clip_name",
    "gsanet.segment.correct": "gsanet.results.correct",
    "gsanet.segment.cutout": "gsanet.compat.results_functions",
    "gsanet.segment.deprecated": "gsanet.compat.results_functions",
    "gsanet.segment.engine.LiveSegmenter": "gsanet.LiveSegmenter",
    "gsanet.segment.engine.Segmenter": "gsanet.Segmenter",
    "gsanet.segment.engine.ids": "gsanet.segment.engine.objects",
    "gsanet.segment.find_clips": "gsanet.compat.results_functions.find_clips",
    "gsanet.segment.folding": "gsanet.runtime.fuse",
    "gsanet.segment.follow": "gsanet.segment.prompts.follow",
    "gsanet.segment.fovea": "gsanet.segment.networks.crops",
    "gsanet.segment.guidance": "gsanet.segment.prompts.guidance",
    "gsanet.segment.inference": "gsanet.segment.engine",
    "gsanet.segment.inference.crops": "gsanet.segment.networks.crops",
    "gsanet.segment.inference.exposure": "gsanet.segment.motion.neighbors",
    "gsanet.segment.inference.exposure.brighten": "gsanet.segment.motion.neighbors.brighten_neighbors",
    "gsanet.segment.inference.flow_source": "gsanet.segment.motion.flow_source",
    "gsanet.segment.inference.frames": "gsanet.segment.motion.frames",
    "gsanet.segment.inference.image_network": "gsanet.segment.networks.image_network",
    "gsanet.segment.inference.inputs": "gsanet.segment.motion.inputs",
    "gsanet.segment.inference.keyframes": "gsanet.segment.motion.keyframes",
    "gsanet.segment.inference.large_frames": "gsanet.segment.motion.large_frames",
    "gsanet.segment.inference.links": "gsanet.segment.motion.links",
    "gsanet.segment.inference.mask_network": "gsanet.segment.networks.dino_tracker",
    "gsanet.segment.inference.mask_network.CorrectionNetwork": "gsanet.compat.segment_refiner.CorrectionNetwork",
    "gsanet.segment.inference.merged_patches": "gsanet.segment.networks.merged_patches",
    "gsanet.segment.inference.neighbors": "gsanet.segment.motion.neighbors",
    "gsanet.segment.inference.other_objects": "gsanet.segment.prompts.other_objects",
    "gsanet.segment.inference.predictor": "gsanet.segment.networks.saliency",
    "gsanet.segment.inference.propagation": "gsanet.segment.engine.shot",
    "gsanet.segment.inference.references": "gsanet.segment.networks.references",
    "gsanet.segment.inference.refinement": "gsanet.segment.networks.load",
    "gsanet.segment.inference.sam2_network": "gsanet.segment.networks.sam2",
    "gsanet.segment.inference.threads": "gsanet.utils.threads",
    "gsanet.segment.inference.warping": "gsanet.segment.motion.links",
    "gsanet.segment.inference.warping.warp": "gsanet.flow.warping.warp",
    "gsanet.segment.inference.warping.warp_labels": "gsanet.flow.warping.warp_labels",
    "gsanet.segment.jobs": "gsanet.results.jobs",
    "gsanet.segment.keep_finished": "gsanet.segment.skip_finished",
    "gsanet.segment.kept": "gsanet.segment.motion.frames",
    "gsanet.segment.keyframes": "gsanet.segment.motion.keyframes",
    "gsanet.segment.links": "gsanet.segment.motion.links",
    "gsanet.segment.mask_frames": "gsanet.segment.prompts.mask_frames",
    "gsanet.segment.mask_sources": "gsanet.segment.prompts.mask_sources",
    "gsanet.segment.motion": "gsanet.segment.motion.flow_source",
    "gsanet.segment.motion.FolderMotion": "gsanet.segment.motion.flow_source.FlowFolder",
    "gsanet.segment.motion.Motion": "gsanet.segment.motion.flow_source.FlowSource",
    "gsanet.segment.motion.Window": "gsanet.segment.motion.flow_source.FrameNeighbors",
    "gsanet.segment.naming": "gsanet.results.folders",
    "gsanet.segment.naming.folder_names": "gsanet.results.folders.unique_folder_names",
    "gsanet.segment.network": "gsanet.runtime.torch_runtime",
    "gsanet.segment.network.Network": "gsanet.runtime.torch_runtime.TorchRuntime",
    "gsanet.segment.objects": "gsanet.segment.selection.chosen_objects",
    "gsanet.segment.open_clip": "gsanet.open_clip",
    "gsanet.segment.output": "gsanet.results",
    "gsanet.segment.output.matting": "gsanet.segment.matting.alpha",
    "gsanet.segment.output.matting.cutout": "gsanet.compat.segment_matting.cutout",
    "gsanet.segment.output.matting.matte": "gsanet.compat.segment_matting.matte",
    "gsanet.segment.output.matting_network": "gsanet.segment.matting.network",
    "gsanet.segment.output.overlay": "gsanet.segment.matting.overlay",
    "gsanet.segment.output.render": "gsanet.results.panel",
    "gsanet.segment.packaged_weights": "gsanet.weights.packaged.packaged_weights",
    "gsanet.segment.planning": "gsanet.results.jobs",
    "gsanet.segment.planning.settings_of": "gsanet.results.jobs.mask_settings",
    "gsanet.segment.profile": "gsanet.results.profile",
    "gsanet.segment.releases": "gsanet.compat.segment_summaries",
    "gsanet.segment.render": "gsanet.results.panel",
    "gsanet.segment.render.overlay": "gsanet.compat.results_functions.overlay",
    "gsanet.segment.sample_clip": "gsanet.sample_clip",
    "gsanet.segment.save": "gsanet.results.writer",
    "gsanet.segment.save.parse_kinds": "gsanet.results.writer.parse_outputs",
    "gsanet.segment.smoothing": "gsanet.segment.engine.smoothing",
    "gsanet.segment.spool": "gsanet.segment.selection.result_buffer",
    "gsanet.segment.tracking": "gsanet.segment.selection",
    "gsanet.segment.tracking.selection": "gsanet.segment.selection.chosen_objects",
    "gsanet.segment.tracking.tracker": "gsanet.segment.engine.objects",
    "gsanet.segment.tracks": "gsanet.segment.engine.objects",
    "gsanet.segment.truth": "gsanet.results.ground_truth",
    "gsanet.segment.truth.open_truth": "gsanet.results.ground_truth.open_ground_truth",
    "gsanet.serve.desk": "gsanet.serve.job_queue",
    "gsanet.serve.service": "gsanet.serve.server",
    "gsanet.serve.work": "gsanet.serve.worker",
    "gsanet.serve.work.work": "gsanet.serve.worker.run_worker",
    "gsanet.training.folder": "gsanet.training.run_folder",
    "gsanet.training.migrations": "gsanet.compat.training_checkpoints",
    "gsanet.training.parallel.launch": "gsanet.training.parallel.launch_fabric",
    "gsanet.training.refine_stage": "gsanet.compat.training_refiner",
    "gsanet.training.state": "gsanet.training.checkpoint",
    "gsanet.training.steps": "gsanet.training.batches",
    "gsanet.utils.deprecated": "gsanet.compat.names",
    "gsanet.video.colour_tags": "gsanet.video.color.tags",
    "gsanet.video.film_frames": "gsanet.video.images.exr_dpx",
    "gsanet.video.images": "gsanet.video.images.io",
    "gsanet.video.numbered": "gsanet.video.inputs.image_sequence",
    "gsanet.video.numbered.rows": "gsanet.video.inputs.image_sequence.group_sequences",
    "gsanet.video.objects": "gsanet.video.readers.memory",
    "gsanet.video.objects.picture_of": "gsanet.video.readers.memory.to_rgb_array",
    "gsanet.video.output_format": "gsanet.video.writers.formats",
    "gsanet.video.shown": "gsanet.video.images.display",
    "gsanet.video.tiff": "gsanet.video.images.tiff",
    "gsanet.video.tiff.pages_of": "gsanet.video.images.tiff.list_pages",
    "gsanet.video.trimmed": "gsanet.video.trim",
    "gsanet.video.values": "gsanet.video.color.bit_depth",
    "gsanet.weights.mark": "gsanet.weights.file_hash",
    "gsanet.weights.mark.mark_of": "gsanet.weights.file_hash.hash_weights",
    "gsanet.workers.task.Pool": "gsanet.workers.scheduler.WorkerPool",
}
"""Old path of a module, class or function -> its current path. The old paths never change.

An entry for a module or folder also covers everything inside it. A function without a successor moves to
:mod:`gsanet.compat` and gets the decorator ``typing_extensions.deprecated``.
"""

_PARENTS = {old.rpartition(".")[0] for old in MOVED}
"""Modules with old names."""


def current_path(old: str) -> str:
    """Current path of a module, class or function; *old* itself if it has not moved."""
    parent, _, name = old.rpartition(".")
    return MOVED.get(old) or (f"{current_path(parent)}.{name}" if parent else old)


class OldModules:
    """Import hook for modules that moved, and for old names in modules that still exist.

    It comes before Python's own search. After an update in place, an old folder may still hold ``__pycache__``, and
    Python would import it as an empty package.
    """

    @staticmethod
    def find_spec(name: str, path: Sequence[str] | None = None, target: ModuleType | None = None) -> ModuleSpec | None:
        """Import spec of an old module, or of a module with old names; None for any other name."""
        moved = name
        while moved and moved not in MOVED:
            moved = moved.rpartition(".")[0]
        if moved and not MOVED[moved].startswith(f"{moved}."):  # a module that is a folder now exists
            return ModuleSpec(name, OldModules)  # type: ignore[arg-type]
        spec = PathFinder.find_spec(name, path, target) if name in _PARENTS else None
        if spec is not None and isinstance(spec.loader, SourceFileLoader):
            spec.loader = _LoaderWithOldNames(name, spec.loader.path)
        return spec

    @staticmethod
    def create_module(spec: ModuleSpec) -> None:
        """Leaves the creation of the module to Python."""

    @staticmethod
    def exec_module(module: ModuleType) -> None:
        """Fills the old module with the names of the current one."""
        old = module.__name__
        current = import_module(current_path(old))
        warn_deprecated(old, current.__name__)
        vars(module).update(
            __all__=[name for name in vars(current) if not name.startswith("_")],
            __getattr__=lambda name: _load(f"{old}.{name}"),
        )
        if hasattr(current, "__path__"):
            module.__path__ = []  # a folder without files: modules inside it also come from this hook


class _LoaderWithOldNames(SourceFileLoader):
    def exec_module(self, module: ModuleType) -> None:
        super().exec_module(module)
        vars(module).setdefault("__getattr__", old_names(module.__name__))


def old_names(package: str, stacklevel: int = 3) -> Callable[[str], Any]:
    """Module ``__getattr__`` that serves the old names of a package.

    Args:
        stacklevel: 3 if it is the ``__getattr__`` itself, 4 if a ``__getattr__`` calls it.
    """

    def find(name: str) -> Any:
        old = f"{package}.{name}"
        value = _load(old)
        if not hasattr(value, "__deprecated__"):  # such a function warns when it is called
            warn_deprecated(old, current_path(old), stacklevel)
        return value

    return find


def _load(old: str) -> Any:
    """Module, class or function with this old path."""
    path = current_path(old)
    parent, _, name = path.rpartition(".")
    if path != old:
        try:
            module = import_module(parent)
            return getattr(module, name) if hasattr(module, name) else import_module(path)
        except ModuleNotFoundError as error:
            if error.name != path:  # a package that is not installed
                raise
    package, _, name = old.rpartition(".")
    raise AttributeError(f"module {package!r} has no attribute {name!r}")
