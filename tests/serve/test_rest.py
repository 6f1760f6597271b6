"""REST service: from an upload to its results."""

import asyncio
import io
import json
import re
import runpy
import sys
import zipfile
from pathlib import Path
from urllib.parse import quote

import av
import httpx
import numpy as np
import pytest
from PIL import Image
from serve_client import SMALL, post, wait_for_job

from gsanet.serve.http.uploads import RequestBody
from gsanet.serve.jobs.limits import RequestError

sys.path.insert(0, str(Path(__file__).parents[1] / "video"))
from sounds import flashing

pytestmark = pytest.mark.process

EXAMPLE = Path(__file__).parents[2] / "examples" / "client.py"


@pytest.fixture(scope="module")
def image(tiny_frames):
    file = io.BytesIO()
    Image.fromarray(tiny_frames[0]).save(file, "PNG")
    return file.getvalue()


def test_from_upload_to_results(client, tiny_clip):
    accepted = post(client, tiny_clip, {**SMALL, "save": ["overlay", "masks", "coco"], "end": 0.5})
    assert accepted.status_code == 202
    job = accepted.json()
    assert accepted.headers["location"] == f"/v1/jobs/{job['id']}"
    assert (
        job["name"] == "tiny.mp4"
        and job["options"].items() >= {"size": 64, "flow_size": 448, "background": "blur"}.items()
    )
    status = wait_for_job(client, job["id"])
    assert status["state"] == "done" and status["error"] is None
    assert status["progress"]["frames"] == status["progress"]["total"] == 6
    assert [result["name"] for result in status["results"]] == ["coco.json", "masks.zip", "overlay.mp4", "summary.json"]
    files = {result["name"]: client.get(result["url"]) for result in status["results"]}
    assert all(len(files[result["name"]].content) == result["bytes"] for result in status["results"])
    with zipfile.ZipFile(io.BytesIO(files["masks.zip"].content)) as masks:
        assert masks.namelist() == [f"masks/{i:05d}.png" for i in range(6)]
        with Image.open(masks.open("masks/00000.png")) as mask:
            assert mask.size == (96, 64)
    assert len(json.loads(files["coco.json"].content)["images"]) == 6
    with av.open(io.BytesIO(files["overlay.mp4"].content)) as video:
        assert sum(1 for _ in video.decode(video=0)) == 6
    assert files["overlay.mp4"].headers["content-disposition"] == 'inline; filename="tiny-overlay.mp4"'
    summary = files["summary.json"].text
    assert "gsanet-serve" not in summary, "it shows a path of the server"
    assert (json.loads(summary)["clip"], json.loads(summary)["source"]) == ("tiny", "tiny.mp4")
    head = client.head(f"/v1/jobs/{job['id']}/results/overlay.mp4")
    assert int(head.headers["content-length"]) == len(files["overlay.mp4"].content) and not head.content
    part = client.get(f"/v1/jobs/{job['id']}/results/overlay.mp4", headers={"range": "bytes=0-9"})
    assert part.status_code == 206 and len(part.content) == 10
    assert client.delete(f"/v1/jobs/{job['id']}").status_code == 204
    assert client.get(f"/v1/jobs/{job['id']}").status_code == 404


def test_an_uploaded_background(client, image):
    form = {"file": ("cat.jpeg", image), "background": ("beach.png", image)}
    accepted = client.post("/v1/jobs", files=form, data={"options": '{"size": 64}'}).json()
    assert accepted["options"]["background"] == "file"
    status = wait_for_job(client, accepted["id"])
    assert (status["state"], status["progress"]["frames"]) == ("done", 1)
    assert "composite.png" in [result["name"] for result in status["results"]]


def test_annotations_of_a_photo_name_the_upload(client, image):
    options = json.dumps({"size": 64, "save": ["coco"]})
    id = client.post("/v1/jobs", files={"file": ('"Größe".png', image)}, data={"options": options}).json()["id"]
    assert wait_for_job(client, id)["state"] == "done"
    annotations = client.get(f"/v1/jobs/{id}/results/coco.json").json()
    assert [item["file_name"] for item in annotations["images"]] == ['"Größe".png']


def test_wrong_names_of_results(client, tiny_clip):
    id = post(client, tiny_clip).json()["id"]
    wait_for_job(client, id)
    for name in ("nothing.mp4", "..%2f..%2fclip.mp4", quote(str(tiny_clip), ""), "clip.mp4", "."):
        assert client.get(f"/v1/jobs/{id}/results/{name}").status_code == 404, name
    assert client.get(f"/v1/jobs/{id}/preview").status_code == 404


@pytest.fixture(scope="module")
def previewed(address, tiny_clip):
    """ID of a finished job with a preview."""
    with httpx.Client(base_url=address, timeout=60) as client:
        form = {"file": ("tiny.mp4", tiny_clip.read_bytes()), "preview": (None, "true")}
        options = {"size": 64, "flow": "none"}
        id = str(client.post("/v1/jobs", files=form, data={"options": json.dumps(options)}).json()["id"])
        assert wait_for_job(client, id)["state"] == "done"
        return id


def test_a_preview_has_a_frame_and_a_mask_for_each_frame(client, previewed):
    index = client.get(f"/v1/jobs/{previewed}/preview").json()
    assert len(index["frames"]) == 12 and index["fps"] == 12
    assert client.get(f"/v1/jobs/{previewed}/preview?after=10").json()["frames"] == index["frames"][10:]
    time, offset, image_bytes, mask_bytes, objects = index["frames"][6]
    assert time == 0.5 and isinstance(objects, list)
    last = offset + image_bytes + mask_bytes - 1
    part = client.get(index["url"], headers={"range": f"bytes={offset}-{last}"}).content
    for content, kind in ((part[:image_bytes], "JPEG"), (part[image_bytes:], "PNG")):
        with Image.open(io.BytesIO(content)) as image:
            assert image.format == kind


@pytest.mark.parametrize(
    ("options", "name"),
    [
        ({"format": "png", "start": 0.5, "tint": "#ff0000", "outline": "white"}, "cutout.png"),
        ({"format": "jpg", "background": "white", "start": 0.5, "size": 48}, "composite.jpg"),
        ({"format": "webm", "end": 0.25}, "cutout.webm"),
        ({"format": "mp4", "background": "white", "aspect": "9:16", "end": 0.25}, "composite.mp4"),
        ({"format": "prores", "background": "#0000ff", "end": 0.25}, "composite.mov"),
        ({"format": "gif", "background": "original", "end": 0.25}, "composite.gif"),
        ({"format": "masks", "objects": []}, "masks.zip"),
        ({"format": "coco"}, "coco.json"),
    ],
    ids=str,
)
def test_exports(client, previewed, options, name):
    answer = client.post(f"/v1/jobs/{previewed}/exports", files={"options": (None, json.dumps(options))})
    assert answer.status_code == 202
    (result,) = wait_for_job(client, answer.json()["id"])["results"]
    assert result["name"] == name
    content = client.get(result["url"]).content
    if name == "composite.jpg":
        with Image.open(io.BytesIO(content)) as image:
            assert image.size == (48, 32)
    if name == "composite.mp4":
        with av.open(io.BytesIO(content)) as video:
            assert video.streams.video[0].codec_context.width / video.streams.video[
                0
            ].codec_context.height == pytest.approx(9 / 16, abs=0.03)
    if name == "composite.gif":
        with Image.open(io.BytesIO(content)) as image:
            assert image.n_frames == 3
    if name == "composite.mov":
        with av.open(io.BytesIO(content)) as video:
            red, _, blue = next(video.decode(video=0)).to_ndarray(format="rgb24")[2, 2]
            assert blue > 200 > 60 > red
    if name == "masks.zip":
        with zipfile.ZipFile(io.BytesIO(content)) as masks, Image.open(masks.open("masks/00003.png")) as mask:
            assert mask.getextrema() == (0, 0), "no object was chosen"


def test_each_object_gets_a_cropped_file(client):
    options = json.dumps({"format": "png", "start": 2, "per_object": True, "crop": True, "invert": True})
    export = client.post("/v1/jobs/sample/exports", files={"options": (None, options)}).json()
    (result,) = wait_for_job(client, export["id"])["results"]
    with zipfile.ZipFile(io.BytesIO(client.get(result["url"]).content)) as files:
        alpha = np.asarray(Image.open(files.open("objects/object1.png")))[..., 3]
    assert alpha.shape[1] < 400 and (alpha[0, 0], alpha[len(alpha) // 2, alpha.shape[1] // 2]) == (255, 0)


def test_a_job_takes_edits_for_its_cutouts(client, clip):
    job = wait_for_job(client, post(client, clip, {**SMALL, "save": ["matte"], "grow": 3, "crop": True}).json()["id"])
    assert client.get(f"/v1/jobs/{job['id']}/results/summary.json").json()["edits"] == {"grow": 3, "crop": True}
    assert "grow changes only cut-outs" in post(client, clip, {"grow": 3}).json()["detail"]
    assert "give it to its export" in post(client, clip, {"grow": 3}, preview=(None, "true")).json()["detail"]


def test_result_files_are_written_again(client, clip, previewed):
    def render(id, **options):
        return client.post(f"/v1/jobs/{id}/render", files={"options": (None, json.dumps(options))}).json()

    source = wait_for_job(client, post(client, clip).json()["id"])["id"]
    job = wait_for_job(client, render(source, save=["cutout"], aspect="1:1", outline="red")["id"])
    assert [result["name"] for result in job["results"]] == ["cutout.zip", "summary.json"], job
    with zipfile.ZipFile(io.BytesIO(client.get(job["results"][0]["url"]).content)) as files:
        assert len(files.namelist()) == 3 and len({*Image.open(files.open("cutout/00000.png")).size}) == 1
    assert client.get(job["results"][1]["url"]).json()["edits"] == {"aspect": "1:1", "outline": "red"}
    assert "quality" in render(source, quality="best")["detail"]
    assert "background must be" in render(source, background="clip.mp4")["detail"]
    assert "the job has no masks" in render(job["id"])["detail"]
    assert "use its exports" in render(previewed)["detail"]


def test_an_animation_fits_into_a_number_of_megabytes(client, previewed):
    def size(**options):
        form = {"options": (None, json.dumps({"format": "gif", "background": "original", **options}))}
        answer = client.post(f"/v1/jobs/{previewed}/exports", files=form)
        return wait_for_job(client, answer.json()["id"])["results"][0]["bytes"]

    limit = 0.8 * size()
    assert 0 < size(max_megabytes=limit / 1e6) <= limit


def test_a_file_for_social_media_fits_into_its_megabytes(client):
    def export(megabytes, **options):
        options |= {"background": "original", "end": 1.22, "max_megabytes": megabytes}
        answer = client.post("/v1/jobs/sample/exports", files={"options": (None, json.dumps(options))})
        job = wait_for_job(client, answer.json()["id"])
        return job["results"][0]["bytes"], " ".join(job["warnings"])

    for limit in (8000, 6000):
        size, warning = export(limit / 1e6, format="mp4", social=True)
        assert size <= limit and "fewer than the 360 pixels" in warning
    assert "the smallest possible file has" in export(0.0001, format="mp4", social=True)[1]
    assert "the smallest possible file has" in export(0.0001, format="jpg")[1]


def test_previews_and_exports_have_warnings_and_notes(client, tmp_path):
    Image.new("RGBA", (64, 48), (0, 0, 0, 0)).save(tmp_path / "empty.png")
    preview = post(client, tmp_path / "empty.png", {"size": 64}, preview=(None, "true")).json()["id"]
    wait_for_job(client, preview)
    export = client.post(f"/v1/jobs/{preview}/exports", files={"options": (None, '{"format": "png"}')}).json()["id"]
    for job in (wait_for_job(client, id) for id in (preview, export)):
        assert job["warnings"][0].startswith("empty.png: no object found in any frame")
        assert job["notes"][0] == "transparent pixels are shown on white, and stay transparent in cut-outs"


def test_the_clip_of_a_job_runs_again(client, previewed):
    form = {
        "job": (None, previewed),
        "preview": (None, "true"),
        "options": (None, json.dumps({"size": 128, "end": 0.2})),
    }
    job = client.post("/v1/jobs", files=form).json()
    assert job["name"] == "tiny.mp4" and job["options"]["size"] == 128
    assert wait_for_job(client, job["id"])["progress"]["frames"] == 3


def test_the_preview_has_the_sound_of_the_selected_part(client, tmp_path):
    clip = flashing(tmp_path / "a.mkv", 2, every=1)
    form = {"file": (clip.name, clip.read_bytes()), "preview": (None, "true")}
    options = {"size": 64, "flow": "none", "start": 0.5, "end": 1.5}
    job = client.post("/v1/jobs", files=form, data={"options": json.dumps(options)}).json()
    wait_for_job(client, job["id"])
    url = client.get(f"/v1/jobs/{job['id']}/preview").json()["sound"]
    with av.open(io.BytesIO(client.get(url).content)) as sound:
        assert [stream.type for stream in sound.streams] == ["audio"]
        assert 0.95 < sound.duration / 1e6 < 1.05


@pytest.mark.parametrize(
    ("fps", "codec", "layout", "rate", "expected_fps"),
    [(120, "aac", "5.1", 96_000, 60), (12, "mp3", "mono", 44_100, 24)],
)
def test_files_for_social_media_keep_their_limits(client, tmp_path, fps, codec, layout, rate, expected_fps):
    with av.open(str(tmp_path / "a.mkv"), "w") as file:
        video, sound = (
            file.add_stream("mpeg4", rate=fps, width=64, height=32),
            file.add_stream(codec, rate, layout=layout),
        )
        for _ in range(fps // 4):
            file.mux(video.encode(av.VideoFrame.from_ndarray(np.zeros((32, 64, 3), np.uint8))))
        samples = av.AudioFrame.from_ndarray(
            np.full((sound.codec_context.channels, rate // 4), 0.1, np.float32), "fltp", layout
        )
        samples.sample_rate, samples.pts = rate, 0
        file.mux([*sound.encode(samples), *sound.encode(None), *video.encode(None)])
    id = post(client, tmp_path / "a.mkv", {"size": 64, "flow": "none"}, preview=(None, "true")).json()["id"]
    wait_for_job(client, id)
    options = json.dumps({"format": "mp4", "background": "blur", "social": True, "start": 0.08, "size": 480})
    export = client.post(f"/v1/jobs/{id}/exports", files={"options": (None, options)}).json()
    content = client.get(wait_for_job(client, export["id"])["results"][0]["url"]).content
    assert b"elst" not in content
    with av.open(io.BytesIO(content)) as file:
        video, sound = file.streams
        assert video.start_time == sound.start_time == 0 and video.duration * video.time_base == 3
        assert (video.codec_context.width, video.codec_context.height, video.average_rate) == (720, 360, expected_fps)
        assert (sound.codec_context.codec.name, sound.codec_context.channels, sound.codec_context.rate) == (
            "aac",
            2,
            48_000,
        )
        assert [float(item.duration * item.time_base) for item in file.streams] == pytest.approx([3, 1 / 6], abs=0.03)


def test_the_sample_is_ready_and_stays(client):
    job = client.get("/v1/jobs/sample").json()
    assert (job["state"], job["expires_in"]) == ("done", None)
    assert client.get("/v1/jobs/sample/preview").json()["frames"]
    assert client.delete("/v1/jobs/sample").status_code == 403
    assert client.get("/v1/jobs/sample").status_code == 200


def test_several_jobs_in_one_request(client, previewed):
    (job,) = client.get(f"/v1/jobs?id={previewed}&id=unknown").json()
    assert job["id"] == previewed
    answer = client.get("/v1/jobs")
    assert answer.status_code == 422 and "?id=ID" in answer.json()["detail"]


def test_example_client(address, tiny_clip, tmp_path, monkeypatch, capsys):
    kept_jobs = httpx.get(f"{address}/v1/health").json()["kept"]
    monkeypatch.setattr(sys, "argv", ["client.py", address, str(tiny_clip), str(tmp_path / "out"), json.dumps(SMALL)])
    runpy.run_path(str(EXAMPLE), run_name="__main__")
    assert (tmp_path / "out" / "overlay.mp4").stat().st_size > 100
    assert "done" in capsys.readouterr().out
    assert httpx.get(f"{address}/v1/health").json()["kept"] == kept_jobs, "it did not delete its job"
    monkeypatch.setattr(sys, "argv", ["client.py", address, str(EXAMPLE), str(tmp_path / "none")])
    with pytest.raises(SystemExit, match="cannot be read as a video"):
        runpy.run_path(str(EXAMPLE), run_name="__main__")


def test_a_stalled_upload_is_rejected():
    async def receive():
        await asyncio.sleep(60)
        return {"type": "http.disconnect"}

    async def read():
        body = RequestBody(receive, 100, timeout=0.05)
        try:
            await anext(aiter(body))
        finally:
            await body.drain()

    with pytest.raises(RequestError, match=r"no data for 0\.05 seconds") as error:
        asyncio.run(read())
    assert error.value.status == 408


def test_python_multipart_is_new_enough():
    """Every upload failed with versions before 0.0.27."""
    project = (EXAMPLE.parents[1] / "pyproject.toml").read_text()
    (bound,) = re.findall(r"python-multipart>=0\.0\.(\d+)", project)
    assert int(bound) >= 27
