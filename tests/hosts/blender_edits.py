"""Edits strips in the real Blender: ``python blender_edits.py ADDON PROGRAM``. Each case renders into its folder."""

import os
import sys
import wave
from pathlib import Path

import bpy


def edit(operator, **options):
    area = bpy.context.screen.areas[0]
    area.type = "SEQUENCE_EDITOR"
    with bpy.context.temp_override(area=area, region=area.regions[-1]):
        getattr(bpy.ops.sequencer, operator)(**options)


def new_scene(clip, fps=30, **options):
    """Returns the only strip."""
    bpy.ops.wm.read_homefile(use_empty=True)
    bpy.context.workspace.sequencer_scene = scene = bpy.context.scene
    scene.render.resolution_x, scene.render.resolution_y, scene.render.fps = 160, 96, fps
    scene.view_settings.view_transform = "Standard"
    properties = bpy.ops.sequencer.movie_strip_add.get_rna_type().properties
    options |= {own.identifier: False for own in properties if "move_strips" in own.identifier}  # needs a window
    edit("movie_strip_add", filepath=str(Path(clip).absolute()), frame_start=1, use_framerate=False, **options)
    return scene.sequence_editor.active_strip


def remove_background():
    assert bpy.ops.sequencer.gsanet_remove_background(quality="fast") == {"FINISHED"}


def render(case, first, last):
    scene = bpy.context.scene
    scene.frame_start, scene.frame_end, scene.render.filepath = first, last, str(Path(case, "###").absolute())
    bpy.ops.render.render(animation=True)


def timing():
    for case, clip, fps, first, last in (
        ("600_ticks", "uneven.mov", 30, 1, 14),
        ("rate_not_adjusted", "uneven.mov", 30, 12, 15),
        ("90000_ticks", "uneven.mp4", 30, 8, 14),
        ("milliseconds", "uneven.mkv", 24, 3, 11),
        ("starts_in_a_pause", "pause.mp4", 30, 22, 27),
        ("within_a_pause", "pause.mp4", 30, 15, 16),
        ("30_in_60", "even.mp4", 60, 1, 8),
    ):
        strip = new_scene(clip, fps, adjust_playback_rate=case != "rate_not_adjusted")
        strip.frame_final_start, strip.frame_final_end = first, last + 1
        render("original", first, first + 2)  # fills the cache
        remove_background()
        render(case, first, last)
    for frame in range(8, 0, -1):
        render("30_in_60_backwards", frame, frame)


def placement():
    strip = new_scene("even.mp4")
    strip.use_flip_x = strip.use_flip_y = True
    strip.transform.offset_x = 9
    remove_background()
    render("mirrored", 1, 2)
    strip.use_flip_x = strip.use_flip_y = False
    render("mirrored_back", 1, 2)
    strip.name, strip.crop.min_x, transform = 'take "2"', 10, strip.transform
    transform.offset_x, transform.offset_y, transform.rotation, transform.origin = 30, -8, 0.3, (0.3, 0.4)
    transform.scale_x, transform.scale_y = 1.25, 0.8
    bpy.context.view_layer.update()  # as before each preview
    assert strip.modifiers[0].input_mask_strip.transform.offset_x == 30
    render("moved", 1, 2)
    for frame, offset, origin in ((1, 0, (0.3, 0.4)), (5, 40, (0.6, 0.7))):
        transform.offset_x, transform.origin = offset, origin
        transform.keyframe_insert("origin", frame=frame)
        transform.keyframe_insert("offset_x", frame=frame)
    render("keyframes", 1, 5)
    bpy.ops.wm.save_as_mainfile(filepath=str(Path("keyframes.blend").absolute()))
    strips = bpy.context.scene.sequence_editor.strips
    for own in strips:
        own.select = own == strip
    edit("split", frame=3)
    render("split", 1, 5)
    strips.remove(strip)
    render("first_part_deleted", 3, 5)
    bpy.context.scene.animation_data.action = None
    next(own for own in strips if own.type == "MOVIE").transform.offset_x = 15
    render("keyframes_deleted", 3, 4)


def second_run():
    strip = new_scene("even.mp4")
    strip.frame_final_end, strip.blend_type = 3, "ADD"
    with wave.open("sound.wav", "w") as file:
        file.setparams((1, 1, 8000, 0, "NONE", ""))
        file.writeframes(bytes(8000))
    sound = bpy.context.scene.sequence_editor.strips.new_sound("length", str(Path("sound.wav").absolute()), 5, 1)
    sound.frame_final_start, sound.frame_final_end = 4, 20
    users = strip.modifiers.new("gsanet", "MASK")
    users.input_mask_type, users.input_mask_id = "ID", bpy.data.masks.new("drawn")
    strip.transform.keyframe_insert("offset_x", frame=1)
    remove_background()
    remove_background()
    assert (sound.name, sound.frame_final_start, sound.frame_final_end) == ("length", 4, 20)
    assert len(bpy.data.scenes) == len(bpy.data.actions) == 1
    assert users.input_mask_type == "ID" and strip.blend_type == "ADD" and len(strip.modifiers) == 2
    assert bpy.context.scene.sequence_editor.use_cache_raw


def without_the_addon():
    bpy.ops.preferences.addon_disable(module="gsanet_blender")
    bpy.ops.wm.open_mainfile(filepath=str(Path("keyframes.blend").absolute()), use_scripts=False)
    render("without_the_addon", 1, 5)


bpy.ops.preferences.addon_install(filepath=sys.argv[1])
bpy.ops.preferences.addon_enable(module="gsanet_blender")
bpy.context.preferences.addons["gsanet_blender"].preferences.program = sys.argv[2]
for cases in (timing, placement, second_run, without_the_addon):
    cases()
os._exit(0)  # the module bpy may hang when Python ends
