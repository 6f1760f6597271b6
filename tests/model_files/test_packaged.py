"""Weights from files, from the package and from the Hugging Face Hub, and the sample clip."""

from functools import partial
from http.server import BaseHTTPRequestHandler, HTTPServer
from threading import Thread

import huggingface_hub
import numpy as np
import pytest

from gsanet import Segmenter, open_clip, sample_clip
from gsanet.model_files import packaged
from gsanet.utils.errors import GsanetError

pytestmark = pytest.mark.fake_networks


def test_weights_from_a_file(tiny_weights, tiny_model, tiny_frames):
    loaded = Segmenter.from_pretrained(tiny_weights, quality="fast", precision="float32", flow="none")
    assert loaded.name == str(tiny_weights) and loaded.options.flow == "none"
    expected = Segmenter(tiny_model, quality="fast", precision="float32", flow="none")
    np.testing.assert_array_equal(loaded.segment(tiny_frames[:3]), expected.segment(tiny_frames[:3]))


def test_weights_from_the_hub(tiny_weights, monkeypatch):
    requests = []

    def download(repository, file):
        requests.append((repository, file))
        return str(tiny_weights)

    monkeypatch.setattr(huggingface_hub, "hf_hub_download", download)
    assert Segmenter.from_pretrained("someone/model").name == "someone/model"
    assert requests == [("someone/model", "model.safetensors")]

    def unreachable(repository, file):
        raise huggingface_hub.errors.LocalEntryNotFoundError("no connection")

    monkeypatch.setattr(huggingface_hub, "hf_hub_download", unreachable)
    with pytest.raises(GsanetError, match=r"cannot download 'someone/model'.*no connection"):
        Segmenter.from_pretrained("someone/model")


class Hub(BaseHTTPRequestHandler):
    """Answers a request for the repository ``STATUS/CODE`` with this error."""

    def do_HEAD(self):
        status, code = self.path.split("/")[1:3]
        self.send_response(int(status))
        self.send_header("X-Error-Code", code)
        self.send_header("Content-Length", "0")
        self.end_headers()


@pytest.fixture
def local_hub(monkeypatch, tmp_path):
    monkeypatch.setenv("NO_PROXY", "127.0.0.1")
    monkeypatch.setattr("huggingface_hub.constants.HF_HUB_OFFLINE", False)
    monkeypatch.setattr("huggingface_hub.constants.HF_HUB_ETAG_TIMEOUT", 10)  # whatever the environment says
    monkeypatch.setattr("time.sleep", lambda _: None)  # between retries
    with HTTPServer(("127.0.0.1", 0), Hub) as server:
        options = {"endpoint": f"http://127.0.0.1:{server.server_port}", "cache_dir": tmp_path, "token": False}
        monkeypatch.setattr(huggingface_hub, "hf_hub_download", partial(huggingface_hub.hf_hub_download, **options))
        Thread(target=server.serve_forever, args=(0.01,)).start()
        yield
        server.shutdown()


@pytest.mark.usefixtures("local_hub")
@pytest.mark.parametrize(
    ("name", "message"),
    [
        ("401/RepoNotFound", "If it is private or gated, log in with `hf auth login`"),
        ("403/GatedRepo", "is gated: accept its terms .* log in with `hf auth login`"),
        ("403/Other", "If it is private or gated, log in"),
        ("404/EntryNotFound", "this repository on the hub has no model.safetensors"),
        ("503/Other", r"cannot download .* \(HTTP status 503\): check the connection"),
        ("a--b/c", "no valid name on the hub"),
    ],
)
def test_each_answer_of_the_hub_has_its_remedy(name, message):
    with pytest.raises(GsanetError, match=message), packaged.find_weights(name):
        pass


@pytest.mark.usefixtures("local_hub")
def test_offline_mode_of_the_hub(monkeypatch):
    monkeypatch.setattr("huggingface_hub.constants.HF_HUB_OFFLINE", True)
    with pytest.raises(GsanetError, match="no copy: unset HF_HUB_OFFLINE"), packaged.find_weights("503/Other"):
        pass


def test_lost_connection_to_the_hub(monkeypatch):
    def download(repository, file):
        raise ConnectionResetError("the peer closed the connection")

    monkeypatch.setattr(huggingface_hub, "hf_hub_download", download)
    with pytest.raises(
        GsanetError, match=r"cannot download 'someone/model' from the hub \(the peer closed .*try again"
    ):
        Segmenter.from_pretrained("someone/model")


@pytest.mark.parametrize("name", ["gone.safetensors", "some/folder/gone.safetensors", "a/b/c", "../x"])
def test_missing_file_is_not_requested_from_the_hub(name, monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(huggingface_hub, "hf_hub_download", lambda *_: pytest.fail("asked the hub"))
    with pytest.raises(GsanetError, match="no weights"):
        Segmenter.from_pretrained(name)


def test_run_folder_is_not_requested_from_the_hub(tmp_path, monkeypatch):
    monkeypatch.setattr(huggingface_hub, "hf_hub_download", lambda *_: pytest.fail("asked the hub"))
    (tmp_path / "runs" / "mine").mkdir(parents=True)
    monkeypatch.chdir(tmp_path)
    with pytest.raises(GsanetError, match=r"runs/mine is a folder: .* runs/mine/best\.safetensors"):
        Segmenter.from_pretrained("runs/mine")


def test_sample_clip():
    path = sample_clip()
    assert path.stat().st_size < 500_000
    clip = open_clip(path)
    assert (clip.width, clip.height, clip.length, clip.fps, clip.name) == (640, 360, 125, 25, "bunny")
    attribution = path.with_name("ATTRIBUTION.md").read_text()
    for text in ("Blender Foundation", "peach.blender.org", "Creative Commons Attribution 3.0", "bunny.mp4"):
        assert text in attribution
