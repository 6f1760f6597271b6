"""The plan of a download agrees with its file."""

import json
from fractions import Fraction
from io import BytesIO

import av
import httpx
import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st
from PIL import Image
from serve_client import SMALL, post, wait_for_job

from gsanet.video import VideoWriter
from tiny import moving_square

pytestmark = pytest.mark.process

KINDS = [{"format": name} for name in ("png", "jpg", "gif", "webp", "webm", "prores", "mp4")]
EDITS = [{}, {"crop": True}, {"aspect": "9:16"}, {"margin": 0.1}, {"resolution": "101x77"}, {"size": 45}]


@pytest.fixture(scope="module")
def job(address, tmp_path_factory):
    """A clip with wide pixels and a pause."""
    path = tmp_path_factory.mktemp("plan") / "wide.mp4"
    with VideoWriter(path, Fraction(12), pixel_aspect=Fraction(4, 3)) as writer:
        for frame, time in zip(moving_square(4, 64, 96), (0, 0.1, 0.2, 0.9), strict=True):
            writer.write(frame, time)
    with httpx.Client(base_url=address, timeout=60) as client:
        yield client, wait_for_job(client, post(client, path, SMALL, preview=(None, "true")).json()["id"])


@settings(max_examples=12, deadline=None)
@given(st.sampled_from(KINDS), st.sampled_from(EDITS), st.booleans())
@example({"format": "mp4", "social": True}, {"crop": True}, False)
@example({"format": "mp4"}, {"resolution": "101x77"}, False)
@example({"format": "gif"}, {}, True)
@example({"format": "prores"}, {}, True)
def test_the_plan_has_the_size_and_the_warnings_of_the_file(job, kind, edits, shadow):
    client, source = job
    form = {"options": (None, json.dumps(kind | edits | {"shadow": shadow}))}
    plan = client.post(f"/v1/jobs/{source['id']}/plan", files=form).json()
    export = wait_for_job(client, client.post(f"/v1/jobs/{source['id']}/exports", files=form).json()["id"])
    file = BytesIO(client.get(export["results"][0]["url"]).content)
    if kind["format"] in ("webm", "prores", "mp4"):
        with av.open(file) as video:
            size = next(video.decode(video=0)).to_image().size
    else:
        size = Image.open(file).size
    assert plan == {"sizes": [[*size]], "warnings": export["warnings"]}
