"""No stored hash lets anybody test a password of a URL."""

import hashlib

import pytest

from gsanet.results.resume.provenance import hash_source
from gsanet.results.store.folder_names import unique_folder_names
from gsanet.video.inputs.clip_spec import parse_clip
from gsanet.video.inputs.fingerprint import source_fingerprint


@pytest.fixture(autouse=True)
def _data_folder(tmp_path, monkeypatch):
    monkeypatch.setenv("GSANET_DATA", str(tmp_path / "own"))


def stored(url):
    """All that results store about a URL: in a file, in a summary, and in the name of a folder."""
    clip, other = parse_clip(url), parse_clip("http://camera.example/flv?channel=9")
    return hash_source(clip), source_fingerprint(clip)["hash"], unique_folder_names([clip, other])[0]


@pytest.mark.parametrize(
    "url",
    [
        "http://admin:{}@camera.example/flv",
        "http://camera.example/flv?stream=main&user=admin&password={}",
        "http://camera.example/flv?X-Amz-Date={0}&X-Amz-Signature={0}",
    ],
)
def test_a_new_password_or_signature_is_the_same_source(url):
    assert stored(url.format("1234")) == stored(url.format("5678"))


@pytest.mark.parametrize("query", ["loginpas=1234", "p=1234", "1234"])
def test_other_people_cannot_test_a_guess(query, tmp_path, monkeypatch):
    own = stored(url := f"http://camera.example/flv?{query}")
    assert stored(url) == own
    monkeypatch.setenv("GSANET_DATA", str(tmp_path / "other"))
    assert not {*stored(url)} & {*own}


@pytest.mark.parametrize("is_writable", [True, False])
def test_the_query_tells_clips_apart(is_writable, tmp_path):
    if not is_writable:
        (tmp_path / "own").touch()
    first, second, again = (stored(f"http://camera.example/flv?channel={number}") for number in (1, 2, 1))
    assert first == again and not {*first} & {*second}


def test_a_plain_url_needs_no_key(tmp_path):
    url = "https://host.example/a.mp4"
    assert hash_source(parse_clip(url)) == hashlib.sha256(url.encode()).hexdigest()[:32]
    assert not any(tmp_path.iterdir())
