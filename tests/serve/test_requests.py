"""Valid and invalid requests to a server that does not run its jobs."""

import io
import json
import mimetypes
import queue
import socket
import struct
import threading
import zlib
from fractions import Fraction
from urllib.parse import quote, urlsplit

import av
import numpy as np
import pytest
import uvicorn
from PIL import Image
from serve_client import LIMITS, post
from starlette.testclient import TestClient

from gsanet.preview.download.options import export_options
from gsanet.serve.http.server import application, serve
from gsanet.serve.jobs.limits import Limits
from gsanet.serve.jobs.queue import JobQueue
from gsanet.serve.jobs.settings import validate_options
from gsanet.serve.jobs.worker_group import WorkerGroup
from gsanet.utils.errors import GsanetError
from gsanet.video import VideoWriter
from waiting import wait_until

pytestmark = pytest.mark.process  # uploads are read in a separate process


@pytest.fixture(scope="module")
def address():
    """URL of a server in a thread. It opens no model, and its jobs wait for ever."""
    urls, servers = queue.Queue(), []

    class Server(uvicorn.Server):
        def __init__(self, config):
            super().__init__(config)
            servers.append(self)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(JobQueue, "start", lambda self: None)
        patch.setattr(WorkerGroup, "submit", lambda self, job: None)
        patch.setattr(uvicorn, "Server", Server)
        thread = threading.Thread(target=serve, kwargs={"port": 0, "limits": Limits(**LIMITS), "on_ready": urls.put})
        thread.start()
        yield urls.get(timeout=60)
        servers[0].should_exit = True
        thread.join(60)
    assert not thread.is_alive()


@pytest.fixture
def private_file(tmp_path):
    """A file that no request may read."""
    path = tmp_path / "private.txt"
    path.write_text("a secret")
    return path


def assert_running(client):
    assert client.get("/v1/health").json()["status"] == "ok"


def large_png(side):
    """A PNG of a few bytes with *side* x *side* pixels in its header."""

    def chunk(kind, data):
        return struct.pack(">I", len(data)) + kind + data + struct.pack(">I", zlib.crc32(kind + data))

    header = struct.pack(">IIBBBBB", side, side, 8, 2, 0, 0, 0)
    data = zlib.compress(bytes(1000))
    return b"\x89PNG\r\n\x1a\n" + chunk(b"IHDR", header) + chunk(b"IDAT", data) + chunk(b"IEND", b"")


def test_uploads_that_are_no_images_or_videos(client, private_file):
    path = str(private_file).encode()
    playlist = b"#EXTM3U\n#EXT-X-TARGETDURATION:9\n#EXTINF:9,\nfile://" + path + b"\n#EXT-X-ENDLIST\n"
    script = (
        b"%!PS-Adobe-3.0 EPSF-3.0\n%%BoundingBox: 0 0 64 64\n%%EndComments\n(" + path + b") (r) file pop showpage\n"
    )
    for name, content, status in [
        ("text", b"This is no video.\n" * 40, 422),
        ("empty", b"", 422),
        ("playlist", playlist, 422),
        ("list of files", b"ffconcat version 1.0\nfile " + path + b"\n", 422),
        ("PostScript", script, 422),
        ("60,000 pixels wide", large_png(60_000), 422),
        ("8,000 pixels wide", large_png(8000), 413),
        ("noise", b"RIFF" + b"\xff" * 5000, 422),
    ]:
        for file_name in ("holiday.mp4", "../escape.png"):
            answer = client.post("/v1/jobs", files={"file": (file_name, content)})
            assert answer.status_code == status, name
            detail = answer.json()["detail"]
            assert "\n" not in detail and "/tmp" not in detail and "secret" not in detail, name
    assert_running(client)


def test_a_raw_photograph_is_refused(client):
    """It is a TIFF file with a thumbnail, which the masks would have the size of."""
    answer = client.post("/v1/jobs", files={"file": ("IMG_0001.DNG", large_png(64))})
    assert answer.status_code == 422 and "IMG_0001.DNG is a raw photograph" in answer.json()["detail"]


def test_a_pdf_is_no_video(client):
    pages, file = [Image.new("RGB", (96, 64), color) for color in ("red", "blue")], io.BytesIO()
    pages[0].save(file, "PDF", save_all=True, append_images=pages[1:])
    answer = client.post("/v1/jobs", files={"file": ("scan", file.getvalue())})
    assert answer.status_code == 422 and "is a PDF document" in answer.json()["detail"]


def test_a_photo_may_have_more_pixels_than_a_video(client, tmp_path):
    Image.new("L", (8192, 6144)).save(tmp_path / "phone.jpg")
    job = post(client, tmp_path / "phone.jpg").json()
    assert (job["width"], job["height"]) == (8192, 6144)
    client.delete(f"/v1/jobs/{job['id']}")
    with VideoWriter(tmp_path / "large.mp4", Fraction(1)) as writer:
        writer.write(np.zeros((1000, 1200, 3), np.uint8))
    assert "1200x1000 is more than 1 million pixels" in post(client, tmp_path / "large.mp4").json()["detail"]


def test_damaged_and_long_videos(client, tiny_clip, tmp_path):
    truncated = tmp_path / "cut.mp4"
    truncated.write_bytes(tiny_clip.read_bytes()[:200])  # inside the index at the start of the file
    assert post(client, truncated).status_code == 422
    long_clip = tmp_path / "long.mp4"
    with VideoWriter(long_clip, Fraction(1)) as writer:
        for i in range(30):
            writer.write(np.full((32, 32, 3), i, np.uint8))
    answer = post(client, long_clip)
    assert answer.status_code == 413 and "choose a part with the options start and end" in answer.json()["detail"]


def test_invalid_options(client, address, tiny_clip, private_file):
    path, content = str(private_file), tiny_clip.read_bytes()
    for options in [
        {"model": path}, {"flow": str(private_file.parent)}, {"flow_weights": path}, {"background": path},
        {"background": f"{address}/docs"}, {"size": 10**9}, {"scales": [2] * 9}, {"out": str(private_file.parent)},
        {"save": ["all"]}, {"background": "green", "save": ["masks"]}, {"hint": "x"}, {"start": -1}, [1], "text", None,
        {"masks": [path]}, {"mask_start": 1},
    ]:  # fmt: skip
        answer = client.post("/v1/jobs", files={"file": ("a.mp4", content)}, data={"options": json.dumps(options)})
        assert answer.status_code == 422 and answer.json()["detail"], options


def test_a_file_name_instead_of_the_file(client):
    answer = client.post("/v1/jobs", files={"file": (None, "holiday.mp4")})  # curl -F file=holiday.mp4
    assert answer.status_code == 422 and "-F file=@" in answer.json()["detail"]


def test_a_form_without_a_clip_gets_an_example(client):
    for answer in (client.post("/v1/jobs"), client.post("/v1/jobs", files={"options": (None, "{}")})):
        assert "curl -F file=@holiday.mp4" in answer.json()["detail"]


def test_a_start_after_the_end_of_the_clip(client, tiny_clip):
    answer = post(client, tiny_clip, {"start": 7})
    assert answer.status_code == 422
    assert answer.json()["detail"] == "start is 7 s, but the clip has only 1.0 s"


def test_invalid_forms_and_addresses(client, tiny_clip):
    content = tiny_clip.read_bytes()
    multipart = {"content-type": "multipart/form-data; boundary=x"}
    cases = [
        (415, client.post("/v1/jobs", content=content)),
        (415, client.post("/v1/jobs", json={"file": "a.mp4"})),
        (422, client.post("/v1/jobs", files={"options": (None, "{}")})),
        (422, client.post("/v1/jobs", files={"file": ("a", content)}, data={"options": "{"})),
        (422, client.post("/v1/jobs", files={"file": ("a", content)}, data={"options": "[" * 60_000})),
        (422, client.post("/v1/jobs", files={"../../x": ("a", content)})),
        (400, client.post("/v1/jobs", files=[("file", ("a", content)), ("file", ("b", content))])),
        (400, client.post("/v1/jobs", files=[(f"f{i}", (None, "1")) for i in range(40)])),
        (422, client.post("/v1/jobs", content=b"--x\r\nnonsense", headers=multipart)),
        (413, client.post("/v1/jobs", files={"file": ("a", bytes(4_000_000))})),
        (422, client.post("/v1/jobs", files={"file": ("a", content), "options": (None, "x" * 100_000)})),
        (405, client.put("/v1/jobs", content=b"x")),
        (404, client.get("/v1/jobs/AAAAAAAAAAAAAAAAAAAAAAAA")),
        (404, client.delete("/v1/jobs/..%2f..%2fx")),
        (405, client.post("/v1/health", content=bytes(2_000_000))),
    ]
    assert [answer.status_code for _, answer in cases] == [status for status, _ in cases]
    assert_running(client)


def test_requests_from_other_sites(client):
    assert client.get("/v1/health", headers={"host": "evil.example:7860"}).status_code == 421
    assert client.post("/v1/jobs", headers={"origin": "https://evil.example"}).status_code == 403
    assert client.post("/v1/jobs", headers={"origin": "null"}).status_code == 403
    assert client.post("/v1/jobs", headers={"sec-fetch-site": "cross-site"}).status_code == 403


def test_incomplete_uploads(address, client):
    parts = urlsplit(address)
    form = b"--b\r\nContent-Disposition: form-data; name=file; filename=a\r\n\r\nabc"
    header = (
        f"POST /v1/jobs HTTP/1.1\r\nHost: {parts.netloc}\r\nContent-Type: multipart/form-data; boundary=b\r\n"
        "Content-Length: 5000\r\n\r\n"
    )
    with socket.create_connection((parts.hostname, parts.port)) as connection:
        connection.sendall(header.encode() + form)
        connection.shutdown(socket.SHUT_WR)
        answer = connection.recv(1000)
    assert answer == b"" or answer.startswith(b"HTTP/1.1 400")
    truncated = client.post("/v1/jobs", content=form, headers={"content-type": "multipart/form-data; boundary=b"})
    assert truncated.status_code == 422
    # The server may notice the closed connection after it has answered the next request.
    wait_until(lambda: client.get("/v1/health").json()["waiting"] == 0)


def test_a_full_queue(client, tiny_clip):
    answers = [post(client, tiny_clip) for _ in range(5)]
    assert [answer.status_code for answer in answers] == [202, 202, 202, 202, 429]
    assert int(answers[4].headers["retry-after"]) >= 1
    for answer in answers[:4]:
        assert client.delete(f"/v1/jobs/{answer.json()['id']}").status_code == 204
    assert client.get("/v1/health").json()["waiting"] == 0


def test_other_programs_cannot_change_the_types_of_files(monkeypatch, tmp_path):
    """Windows stores the types in its registry. Browsers refuse scripts that are `text/plain`."""
    suffixes = {"/static/app.js": "text/javascript", "/static/style.css": "text/css", "/favicon.ico": "image/svg+xml"}
    monkeypatch.setattr(mimetypes, "_db", mimetypes.MimeTypes())
    for suffix in (".js", ".css", ".svg"):
        mimetypes.add_type("text/plain", suffix)
    with TestClient(application(JobQueue(tmp_path), lambda: None), "http://127.0.0.1") as client:
        types = {path: client.get(path).headers["content-type"].partition(";")[0] for path in suffixes}
    assert types == suffixes


def test_static_files_are_only_those_of_the_page(client, private_file):
    for path in ("../job.py", "..%2fjob.py", "%2e%2e/limits.py", str(private_file), quote(str(private_file), ""), ""):
        assert client.get(f"/static/{path}").status_code == 404, path


def test_invalid_export_options():
    for options in [
        {"format": "png", "background": __file__},
        {"format": "png", "background": "file"},
        {"format": "png", "tint": "clip.mp4"},
        {"format": "png", "outline": "clip.mp4"},
        {"format": "png", "blur": 20, "background": "red"},
        {"format": "mp4", "background": "transparent"},
        {"format": "exe"},
        {"format": "gif", "social": True},
        {"format": "masks", "grow": 2},
        {"format": "coco", "per_object": True},
        {"format": "png", "scale": 0},
        {"format": "png", "out": "folder"},
        {},
    ]:
        with pytest.raises(GsanetError):
            export_options(options)


def test_export_options_that_imply_or_need_nothing():
    assert {export_options({"format": format}).background for format in ("mp4", "jpg")} == {"#ffffff"}
    assert export_options({"format": "mp4", "blur": 30}).background == "blur"
    assert export_options({"format": "masks", "outline": "white", "aspect": "1:1"}).format == "masks"


def test_a_rotated_video_has_the_size_that_players_show(client, tiny_clip, tmp_path):
    phone = tmp_path / "phone.mp4"
    with av.open(str(tiny_clip)) as source, av.open(str(phone), "w") as target:
        stream = target.add_stream_from_template(source.streams.video[0])
        if not hasattr(stream, "set_display_rotation"):
            pytest.skip("this PyAV cannot write a display matrix")
        stream.set_display_rotation(90)
        for packet in source.demux(video=0):
            if packet.dts is not None:
                packet.stream = stream
                target.mux(packet)
    job = post(client, phone).json()
    assert (job["width"], job["height"]) == (64, 96)
    assert client.get(f"/v1/jobs/{job['id']}/results/overlay.mp4").status_code == 409
    client.delete(f"/v1/jobs/{job['id']}")


def test_health_and_documentation_page(client):
    health = client.get("/v1/health").json()
    assert health["status"] == "ok" and set(health) == {"status", "version", "waiting", "running", "kept"}
    page = client.get("/docs").text
    assert 'src="/static/docs.js"' in page and "//" not in page.replace("</", "")


def test_openapi_description(client, tiny_clip):
    description = client.get("/openapi.json").json()
    post_job = description["paths"]["/v1/jobs"]["post"]
    options = post_job["requestBody"]["content"]["multipart/form-data"]["schema"]["properties"]["options"]
    properties = options["properties"]
    assert "hint" in properties and "model" not in properties
    save = properties["save"]
    assert save["type"] == "array" and "list" in save["description"] and "comma" not in save["description"]
    for status, name in (("202", "JobStatus"), ("4XX", "ErrorAnswer")):
        schema = post_job["responses"][status]["content"]["application/json"]["schema"]
        assert schema == {"$ref": f"#/components/schemas/{name}"}
    assert "HTTPValidationError" not in json.dumps(description)
    wrong = client.get("/v1/jobs/x/preview?after=many")
    assert wrong.status_code == 422 and isinstance(wrong.json()["detail"], str)

    # The documentation page sends its example as a file called blob, and empty fields as empty parts.
    example = ("blob", json.dumps(options["example"]), "application/json")
    form = {"file": ("tiny.mp4", tiny_clip.read_bytes()), "options": example, "background": (None, "")}
    job = client.post("/v1/jobs", files=form).json()
    assert job["options"]["quality"] == "best"
    client.delete(f"/v1/jobs/{job['id']}")


@pytest.mark.parametrize("kind", ["people", "animals"])
def test_object_may_be_a_kind(kind):
    assert validate_options({"object": kind}).options.object == kind


def test_green_is_that_of_green_screens():
    request = validate_options({"background": "green", "save": ["composite"]})
    assert request.background == "rgb(0,177,64)"
