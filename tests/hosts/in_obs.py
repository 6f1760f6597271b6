"""Shows a live address over blue in the real OBS, and saves obs.png: ``python in_obs.py PROGRAM CLIP``.

It needs a screen and a network namespace of its own, because OBS listens on all addresses.
"""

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
"""Those of docs/editors.md."""


def wait_for(condition):
    end = time.monotonic() + 120
    while not condition():
        assert time.monotonic() < end
        time.sleep(1)


subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
Path("obs-studio").mkdir()
Path("obs-studio/global.ini").write_text(
    "[General]\nFirstRun=true\n[OBSWebSocket]\nFirstLoad=false\nServerEnabled=true\nAuthRequired=false\n"
)
with ExitStack() as stack:
    stack.callback(subprocess.Popen(["obs", "--multi"], env=os.environ | {"XDG_CONFIG_HOME": str(Path.cwd())}).kill)
    live = subprocess.Popen([sys.argv[1], "live", sys.argv[2]], stdout=subprocess.PIPE, text=True)
    stack.callback(live.kill)
    address = live.stdout.readline().strip()
    wait_for(lambda: socket.socket().connect_ex(("127.0.0.1", 4455)) == 0)
    obs = obsws_python.ReqClient(host="127.0.0.1", timeout=60)
    wait_for(lambda: obs.get_scene_list().scenes)
    obs.create_input("Scene", "blue", "color_source_v3", {"color": 0xFFFF0000}, True)
    item = obs.create_input("Scene", "gsanet", "ffmpeg_source", SETTINGS | {"input": address}, True).scene_item_id
    wait_for(lambda: obs.get_scene_item_transform("Scene", item).scene_item_transform["sourceWidth"])
    time.sleep(3)
    obs.send(
        "SaveSourceScreenshot",
        {"sourceName": "Scene", "imageFormat": "png", "imageFilePath": str(Path("obs.png").absolute())},
    )
