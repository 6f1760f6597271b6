"""Shows the address that a command prints in the real OBS: ``python in_obs.py alpha|delay COMMAND...``.

It needs a screen and a network namespace of its own, because OBS listens on all addresses.
"""

import base64
import os
import socket
import subprocess
import sys
import time
from contextlib import ExitStack
from pathlib import Path

import obsws_python

SETTINGS = {
    "is_local_file": False,
    "input_format": "nut",
    "buffering_mb": 0,
    "ffmpeg_options": "probesize=32 analyzeduration=0",
}
"""Those of docs/live.md."""


def wait_for(condition):
    end = time.monotonic() + 120
    while not condition():
        assert time.monotonic() < end
        time.sleep(1)


def wait_for_frame(obs, scene, item):
    wait_for(lambda: obs.get_scene_item_transform(scene, item.scene_item_id).scene_item_transform["sourceWidth"])
    time.sleep(3)


def screenshot(obs, source):
    reply = obs.send("GetSourceScreenshot", {"sourceName": source, "imageFormat": "png"})
    return base64.b64decode(reply.image_data.partition(",")[2])


def alpha(obs, settings):
    """Saves the source over blue as obs.png."""
    obs.create_input("Scene", "blue", "color_source_v3", {"color": 0xFFFF0000}, True)
    wait_for_frame(obs, "Scene", obs.create_input("Scene", "gsanet", "ffmpeg_source", settings, True))
    Path("obs.png").write_bytes(screenshot(obs, "Scene"))


def delay(obs, settings):
    """Activates a connected source late. Saves screenshots whose names are milliseconds of the monotonic clock."""
    obs.create_scene("Other")
    wait_for_frame(
        obs, "Scene", obs.create_input("Scene", "gsanet", "ffmpeg_source", settings | {"reconnect_delay_sec": 1}, True)
    )
    for scene in ("Other", "Scene"):  # OBS disconnects the inactive source, and reconnects it without reading
        obs.set_current_program_scene(scene)
        time.sleep(3.5)
    for _ in range(20):
        time.sleep(0.2)
        Path(f"{time.monotonic() * 1000:.0f}.png").write_bytes(screenshot(obs, "gsanet"))


subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
Path("obs-studio").mkdir()
Path("obs-studio/global.ini").write_text(
    "[General]\nFirstRun=true\n[BasicWindow]\nPreviewEnabled=false\n"
    "[OBSWebSocket]\nFirstLoad=false\nServerEnabled=true\nAuthRequired=false\n"
)
profile = Path("obs-studio/basic/profiles/Untitled")  # a small canvas, because OBS renders without a GPU
profile.mkdir(parents=True)
(profile / "basic.ini").write_text(
    "[General]\nName=Untitled\n[Video]\nBaseCX=320\nBaseCY=180\nOutputCX=320\nOutputCY=180\n"
)
with ExitStack() as stack:
    stack.callback(subprocess.Popen(["obs", "--multi"], env=os.environ | {"XDG_CONFIG_HOME": str(Path.cwd())}).kill)
    live = subprocess.Popen(sys.argv[2:], stdout=subprocess.PIPE, text=True)
    stack.callback(live.kill)
    address = live.stdout.readline().strip()
    wait_for(lambda: socket.socket().connect_ex(("127.0.0.1", 4455)) == 0)
    obs = obsws_python.ReqClient(host="127.0.0.1", timeout=60)
    wait_for(lambda: obs.get_scene_list().scenes)
    {"alpha": alpha, "delay": delay}[sys.argv[1]](obs, SETTINGS | {"input": address})
