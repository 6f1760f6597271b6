"""Add-on for Blender 5: removes the background of a movie strip. gsanet runs as another process."""

import json
import os
import shutil
import subprocess
import tempfile
from bisect import bisect_right
from pathlib import Path

import bpy

bl_info = {
    "name": "gsanet: Remove Background",
    "author": "The gsanet founders",
    "blender": (5, 0, 0),
    "location": "Video Sequencer > Strip > Remove Background",
    "description": "Cuts out the subject of a movie strip",
    "category": "Sequencer",
}

MODIFIER = "gsanet"

PLACEMENT = {
    "transform": ("offset_x", "offset_y", "scale_x", "scale_y", "rotation", "origin"),
    "crop": ("min_x", "max_x", "min_y", "max_y"),
}
"""Properties that the matte takes from its strip."""


class AddonError(Exception):
    """One line for the user."""


class Preferences(bpy.types.AddonPreferences):
    bl_idname = __name__

    program: bpy.props.StringProperty(name="gsanet", subtype="FILE_PATH", description="Empty: search the PATH")

    def draw(self, context: bpy.types.Context) -> None:
        self.layout.prop(self, "program")


def find_program(context: bpy.types.Context) -> str:
    """The command gsanet. A Blender from the Dock lacks the folder of uv and pipx in its PATH."""
    chosen = bpy.path.abspath(context.preferences.addons[__name__].preferences.program)
    folders = os.pathsep.join([*os.get_exec_path(), str(Path.home() / ".local" / "bin")])
    if program := shutil.which(chosen or "gsanet", path=folders):
        return program
    raise AddonError("gsanet was not found: install it, or choose its program in the preferences of this add-on")


def source_times(scene: bpy.types.Scene, strip: bpy.types.MovieStrip) -> list[float]:
    """For each frame of a strip in the timeline, the time of the middle of the source frame that it shows."""
    if strip.retiming_keys or strip.use_reverse_frames or strip.strobe > 1:
        raise AddonError("the strip is retimed or reversed: remove the background first, and retime a meta strip")
    if not Path(bpy.path.abspath(strip.filepath)).is_file():
        raise AddonError(f"no such file: {strip.filepath}")
    # Only the length tells whether a strip was added with "Adjust Playback Rate". A new one has every frame.
    whole = scene.sequence_editor.strips.new_movie("length", strip.filepath, strip.channel, strip.frame_final_start)
    count, fps = whole.frame_duration - strip.animation_offset_start - strip.animation_offset_end, whole.fps
    scene.sequence_editor.strips.remove(whole)
    if not fps:
        raise AddonError(f"Blender cannot read {strip.filepath}")
    rate = 1 if count == strip.frame_duration else fps * scene.render.fps_base / scene.render.fps
    frames = range(strip.frame_final_start, strip.frame_final_end)
    indices = (min(max(0, int((frame - strip.frame_start) * rate + 0.5)), count - 1) for frame in frames)
    return [(index + strip.animation_offset_start + 0.5) / fps for index in indices]


class Run:
    """The process of gsanet for one strip. It writes into a new folder, so Undo and Redo find their files."""

    def __init__(self, program: str, strip: bpy.types.MovieStrip, times: list[float], quality: str) -> None:
        source = Path(bpy.path.abspath(strip.filepath)).absolute()
        parent = Path(bpy.data.filepath or source).with_name("gsanet-mattes")
        parent.mkdir(exist_ok=True)
        self.folder = Path(tempfile.mkdtemp(prefix="", dir=parent))
        self._times, self._total = times, 1 + (times[-1] - times[0]) * strip.fps
        part = ["--start", f"{max(0, times[0] - 1 / strip.fps):.4f}", "--end", f"{times[-1]:.4f}"]
        # gsanet has its own Python.
        environment = {name: value for name, value in os.environ.items() if name not in ("PYTHONHOME", "PYTHONPATH")}
        with (self.folder / "log.txt").open("wb") as log:
            self.process = subprocess.Popen(
                [program, "segment", source, "-o", self.folder, "--save", "matte,rle", "--quality", quality, *part],
                stdin=subprocess.DEVNULL,
                stdout=subprocess.DEVNULL,
                stderr=log,
                env=environment | {"PYTHONUTF8": "1"},
                creationflags=getattr(subprocess, "CREATE_NO_WINDOW", 0),
            )

    @property
    def progress(self) -> float:
        """From 0 to 1."""
        files = sum(name.endswith(".png") for _, _, names in os.walk(self.folder) for name in names)
        return min(1, files / self._total)

    def finish(self) -> tuple[list[Path], list[str]]:
        """Waits for the process. Returns the matte of each frame in the timeline, and the warnings."""
        if self.process.wait():
            lines = (self.folder / "log.txt").read_text("utf-8", "replace").splitlines()
            raise AddonError(lines[-1] if lines else f"gsanet ended with the exit code {self.process.returncode}")
        (summary,) = self.folder.glob("*/summary.json")
        # Times, not numbers, connect the frames: the rate of a phone's clip varies.
        frames = [json.loads(line) for line in summary.with_name("rle.jsonl").read_text("utf-8").splitlines()]
        shown = (frames[max(0, bisect_right(frames, time, key=lambda own: own["time"]) - 1)] for time in self._times)
        files = [summary.with_name("matte") / f"{frame['frame']}.png" for frame in shown]
        return files, json.loads(summary.read_text("utf-8"))["warnings"]

    def discard(self) -> None:
        """Ends the process, and deletes its files."""
        self.process.kill()
        self.process.wait()
        shutil.rmtree(self.folder, ignore_errors=True)


def attach_matte(scene: bpy.types.Scene, strip: bpy.types.MovieStrip, files: list[Path]) -> None:
    """Adds the *files* as a muted strip, and makes it the mask of the *strip*."""
    strips = (strip.parent_meta() or scene.sequence_editor).strips
    channel = 1 + max(other.channel for other in strips)
    matte = strips.new_image(f"{strip.name} matte", str(files[0]), channel, strip.frame_final_start)
    for file in files[1:]:
        matte.elements.append(file.name)
    if bpy.data.filepath:
        matte.directory = bpy.path.relpath(matte.directory) + os.sep
    for group, names in PLACEMENT.items():
        for name in names:
            setattr(getattr(matte, group), name, getattr(getattr(strip, group), name))
    matte.use_flip_x, matte.use_flip_y, matte.mute = strip.use_flip_x, strip.use_flip_y, True
    mask = strip.modifiers.get(MODIFIER) or strip.modifiers.new(MODIFIER, "MASK")
    mask.input_mask_type, mask.input_mask_strip, strip.blend_type = "STRIP", matte, "ALPHA_OVER"


class RemoveBackground(bpy.types.Operator):
    """Cut out the subject of the active movie strip"""

    bl_idname = "sequencer.gsanet_remove_background"
    bl_label = "Remove Background"
    bl_options = {"UNDO"}  # noqa: RUF012 - Blender reads annotations as properties

    quality: bpy.props.EnumProperty(
        name="Quality", items=[(name, name.title(), "") for name in ("fast", "balanced", "best")], default="balanced"
    )

    @classmethod
    def poll(cls, context: bpy.types.Context) -> bool:
        scene = context.workspace.sequencer_scene
        strip = scene and scene.sequence_editor and scene.sequence_editor.active_strip
        return bool(strip) and strip.type == "MOVIE"

    def execute(self, context: bpy.types.Context) -> set[str]:
        """For scripts: waits for the result."""
        return self._finish() if self._start(context) else {"CANCELLED"}

    def invoke(self, context: bpy.types.Context, event: bpy.types.Event) -> set[str]:
        if not self._start(context):
            return {"CANCELLED"}
        self._timer = context.window_manager.event_timer_add(0.5, window=context.window)
        context.window_manager.modal_handler_add(self)
        return {"RUNNING_MODAL"}

    def modal(self, context: bpy.types.Context, event: bpy.types.Event) -> set[str]:
        if event.type == "ESC" and event.value == "PRESS":
            self.cancel(context)
            return {"CANCELLED"}
        if event.type == "TIMER":
            if self._run.process.poll() is not None:
                self._hide_progress(context)
                return self._finish()
            context.workspace.status_text_set(f"Removing the background: {self._run.progress:.0%}. Esc cancels")
        return {"PASS_THROUGH"}

    def cancel(self, context: bpy.types.Context) -> None:
        self._run.discard()
        self._hide_progress(context)

    def _hide_progress(self, context: bpy.types.Context) -> None:
        context.window_manager.event_timer_remove(self._timer)
        context.workspace.status_text_set(None)

    def _start(self, context: bpy.types.Context) -> bool:
        scene = context.workspace.sequencer_scene
        strip = scene.sequence_editor.active_strip
        self._names = scene.name, strip.name  # Undo would make references invalid
        try:
            self._times = source_times(scene, strip)
            self._run = Run(find_program(context), strip, self._times, self.quality)
        except (AddonError, OSError) as error:
            self.report({"ERROR"}, str(error))
            return False
        return True

    def _finish(self) -> set[str]:
        scene = bpy.data.scenes.get(self._names[0])
        strip = scene and scene.sequence_editor and scene.sequence_editor.strips_all.get(self._names[1])
        try:
            files, warnings = self._run.finish()
            if not strip or source_times(scene, strip) != self._times:
                raise AddonError("the strip was trimmed, renamed or deleted meanwhile: remove its background again")
        except AddonError as error:
            self._run.discard()
            self.report({"ERROR"}, str(error))
            return {"CANCELLED"}
        attach_matte(scene, strip, files)
        for warning in warnings:
            self.report({"WARNING"}, warning)
        return {"FINISHED"}


def draw_menu(menu: bpy.types.Menu, context: bpy.types.Context) -> None:
    menu.layout.separator()
    menu.layout.operator_context = "INVOKE_DEFAULT"
    menu.layout.operator_menu_enum(RemoveBackground.bl_idname, "quality")


def register() -> None:
    bpy.utils.register_class(Preferences)
    bpy.utils.register_class(RemoveBackground)
    bpy.types.SEQUENCER_MT_strip.append(draw_menu)


def unregister() -> None:
    bpy.types.SEQUENCER_MT_strip.remove(draw_menu)
    bpy.utils.unregister_class(RemoveBackground)
    bpy.utils.unregister_class(Preferences)
