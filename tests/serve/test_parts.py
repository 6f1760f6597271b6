"""Another part of a clip keeps the finished frames, and segments only the missing ones."""

import json
from io import BytesIO

import numpy as np
import pytest
from PIL import Image
from serve_client import post, wait_for_job, write_square_clip

from gsanet import open_clip
from gsanet.preview.frames import decode_ids

pytestmark = pytest.mark.process


@pytest.fixture(scope="module")
def square(tmp_path_factory):
    """Of 25 seconds. The server takes 20."""
    return write_square_clip(tmp_path_factory.mktemp("parts") / "square.mp4", 300)


def segment(client, file, **options):
    return wait_for_job(client, post(client, file, options, preview=(None, "true")).json()["id"])


def send(client, job, route, **options):
    return client.post(f"/v1/jobs/{job['id']}/{route}", files={"options": (None, json.dumps(options))})


def finished(client, job, route, **options):
    new = wait_for_job(client, send(client, job, route, **options).raise_for_status().json()["id"])
    assert new["state"] == "done", new["error"]
    return new


def frames(client, job):
    return client.get(f"/v1/jobs/{job['id']}/preview").json()["frames"]


def masks(client, job, size):
    file = client.get(f"/v1/jobs/{job['id']}/preview/file").content
    return [decode_ids(file[start + image :][:mask], size) for _, start, image, mask, _ in frames(client, job)]


def test_a_wider_part_adds_only_the_missing_frames(client, square):
    middle = segment(client, square, start=1, end=1.5)
    wide = finished(client, middle, "part", start=0.5, end=2)
    assert wide["part"] == [0.5, 2] and wide["progress"]["frames"] == 18
    assert [frame[0] for frame in frames(client, wide)] == pytest.approx(np.arange(6, 24) / 12, abs=1e-3)
    assert frames(client, wide)[6:12] == frames(client, middle)
    for frame, ids in zip(open_clip(square, start=0.5, end=2), masks(client, wide, (64, 96)), strict=True):
        assert ((ids == 1) == (frame.image.mean(2) > 128)).mean() > 0.97
    client.delete(f"/v1/jobs/{middle['id']}")
    assert finished(client, wide, "exports", format="masks")["progress"]["frames"] == 18


def test_a_distant_part_leaves_out_the_frames_between(client, square):
    distant = finished(client, segment(client, square, end=0.25), "part", start=24.5, quality="fast")
    assert (distant["part"], distant["options"]["quality"], len(frames(client, distant))) == ([24.5, None], "fast", 6)


def test_a_correction_holds_in_the_added_frames_and_in_a_further_run(client, longer_rabbit):
    first = segment(client, longer_rabbit, start=0.2, end=0.28)
    stone, rabbit = (252, 90), (180, 230)
    corrected = finished(client, first, "corrections", time=0.2, hint=[stone[::-1]], replace=True)
    wide = finished(client, corrected, "part", start=0.12, end=0.36)
    again = finished(client, wide, "corrections", quality="fast")
    for job in (wide, again):
        assert [(ids[stone] > 0, ids[rabbit] > 0) for ids in masks(client, job, (360, 640))] == [(True, False)] * 6
    assert np.array_equal(masks(client, again, (360, 640))[2], masks(client, corrected, (360, 640))[0])


def test_wrong_parts_are_refused(client, square):
    job = segment(client, square, end=0.25)
    for options, status in (({"start": 2, "end": 1}, 422), ({"start": 99}, 422), ({"every": 2}, 422), ({}, 413)):
        assert send(client, job, "part", **options).status_code == status
    assert send(client, {"id": "sample"}, "part").status_code == 403


def test_the_source_numbers_its_frames_like_the_masks(client, square):
    job = segment(client, square, start=5 / 12, end=1, every=3)
    source = client.get(f"/v1/jobs/{job['id']}/source").json()
    assert (source["first"], source["step"], source["times"][1]) == (2, 3, pytest.approx(5 / 12, abs=1e-3))


def test_the_source_has_all_frames(client, square):
    url = f"/v1/jobs/{segment(client, square, end=0.25)['id']}/source"
    times = client.get(url).json()["times"]
    shown = np.asarray(Image.open(BytesIO(client.get(f"{url}/frame?time={times[200]}").content)), float)
    errors = [np.abs(shown - frame.image).mean() for frame in open_clip(square).frames_at([199, 200, 201])]
    assert len(times) == 300 and np.argmin(errors) == 1
    assert client.get(f"{url}/frame?time=99").status_code == 422
