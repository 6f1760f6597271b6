"""Uses the add-on in the real Blender: ``python in_blender.py ADDON PROGRAM``, in a folder with clip.mp4."""

import os
import sys
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock

import bpy

bpy.ops.preferences.addon_install(filepath=sys.argv[1])
bpy.ops.preferences.addon_enable(module="gsanet_blender")
bpy.context.preferences.addons["gsanet_blender"].preferences.program = sys.argv[2]
bpy.context.workspace.sequencer_scene = scene = bpy.context.scene
scene.render.resolution_x, scene.render.resolution_y, scene.render.fps = 640, 360, 24
scene.view_settings.view_transform = "Standard"
area = bpy.context.screen.areas[0]
area.type = "SEQUENCE_EDITOR"
with bpy.context.temp_override(area=area, region=area.regions[-1]):
    clip = str(Path("clip.mp4").absolute())
    bpy.ops.sequencer.movie_strip_add(filepath=clip, frame_start=101, use_framerate=False, move_strips=False)
strip = scene.sequence_editor.active_strip
strip.frame_final_start, strip.frame_final_end = 104, 109

# Without a window, Blender sends no events.
addon = sys.modules["gsanet_blender"]
run = addon.Run(sys.argv[2], strip, addon.source_times(scene, strip), "fast")
operator, context = Mock(_run=run), Mock()
operator.cancel = lambda context: addon.RemoveBackground.cancel(operator, context)
assert addon.RemoveBackground.modal(operator, context, SimpleNamespace(type="TIMER")) == {"PASS_THROUGH"}
assert "0%" in context.workspace.status_text_set.call_args.args[0]
assert addon.RemoveBackground.modal(operator, context, SimpleNamespace(type="ESC", value="PRESS")) == {"CANCELLED"}
assert run.process.poll() is not None and not run.folder.exists()

bpy.ops.ed.undo_push()
assert bpy.ops.sequencer.gsanet_remove_background("EXEC_DEFAULT", True, quality="fast") == {"FINISHED"}
scene.frame_start, scene.frame_end, scene.render.filepath = 104, 108, str(Path("frame###").absolute())
bpy.ops.render.render(animation=True)
bpy.ops.ed.undo()
(strip,) = bpy.context.scene.sequence_editor.strips
assert not strip.modifiers
os._exit(0)  # the module bpy may hang when Python ends
