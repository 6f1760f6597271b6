"""Damaged files and names give a result or an error of one line, whatever bytes are changed."""

import random
import tarfile
import zipfile
from fractions import Fraction

import numpy as np
import pytest
import tifffile
from PIL import Image

from gsanet.flow.flo_files import read_vectors, write_vectors
from gsanet.prepare.archive import open_archives
from gsanet.segment.object_choice import parse_object_choice
from gsanet.utils.errors import GsanetError
from gsanet.video import VideoWriter
from gsanet.video.images.io import read_rgb
from gsanet.video.inputs.clip_spec import parse_clip
from gsanet.video.open_clip import open_clip
from gsanet.video.trim import parse_time

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning:PIL.*")

COPIES = 60
"""Damaged copies of each file."""

IMAGE = np.random.default_rng(0).integers(0, 255, (24, 32, 3), np.uint8)


def damage(data, rng):
    """Cuts *data*, or changes, removes and inserts a few bytes."""
    if rng.random() < 0.25:
        return data[: rng.randrange(len(data))]
    content = bytearray(data)
    for _ in range(rng.choice((1, 2, 5, 20))):
        position = rng.randrange(min(len(content), rng.choice((64, 512, len(content)))))
        change = rng.random()
        if change < 0.7:
            content[position] = rng.choice((0, 1, 127, 128, 255, rng.randrange(256)))
        elif change < 0.85 and len(content) > 16:
            del content[position : position + rng.randrange(1, 9)]
        else:
            content[position:position] = rng.randbytes(rng.randrange(1, 9))
    return bytes(content)


def check(read, value):
    try:
        read(value)
    except GsanetError as error:
        assert str(error) and "\n" not in str(error)


def read_clip(path):
    for frame in open_clip(path):
        assert frame.image.shape[2] == 3


def read_archive(path):
    with open_archives([path]) as archive:
        for entry in archive.entries:
            entry.read()


def write_animation(path):
    frames = [Image.fromarray(np.roll(IMAGE, shift, 1)) for shift in range(4)]
    frames[0].save(path, save_all=True, append_images=frames[1:])


def write_video(path):
    with VideoWriter(path, Fraction(12)) as writer:
        for shift in range(6):
            writer.write(np.roll(IMAGE.repeat(2, 0).repeat(2, 1), shift, 1))


def write_zip(path):
    with zipfile.ZipFile(path, "w", zipfile.ZIP_DEFLATED) as archive:
        archive.writestr("data/a.txt", "text " * 50)


def write_tar(path):
    file = path.with_name("a.txt")
    file.write_text("text " * 50)
    with tarfile.open(path, "w:gz") as archive:
        archive.add(file, "data/a.txt")


FILES = {
    "flow.flo": (lambda path: write_vectors(path, np.zeros((6, 8, 2), np.float32)), read_vectors),
    "flow.npz": (lambda path: write_vectors(path, np.zeros((6, 8, 2), np.float32)), read_vectors),
    "image.jpg": (lambda path: Image.fromarray(IMAGE).save(path), read_clip),
    "image.bmp": (lambda path: Image.fromarray(IMAGE).save(path), read_rgb),
    "pages.tif": (lambda path: tifffile.imwrite(path, np.stack([IMAGE] * 4), photometric="rgb"), read_clip),
    "gray16.tif": (lambda path: tifffile.imwrite(path, IMAGE.astype(np.uint16)[..., 0] * 200), read_clip),
    "animation.gif": (write_animation, read_clip),
    "animation.webp": (write_animation, read_clip),
    "video.mp4": (write_video, read_clip),
    "video.mkv": (write_video, read_clip),
    "archive.zip": (write_zip, read_archive),
    "archive.tgz": (write_tar, read_archive),
}
"""Functions that write and read each file."""


@pytest.mark.parametrize("name", FILES)
def test_damaged_files(name, tmp_path):
    write, read = FILES[name]
    file = tmp_path / name
    write(file)
    read(file)
    data, rng = file.read_bytes(), random.Random(name)
    for _ in range(COPIES):
        file.write_bytes(damage(data, rng))
        check(read, file)


@pytest.mark.parametrize(
    ("parse", "examples"),
    [
        (parse_time, ["1:02:03.5", "0:00", "1e3", "00:01:00,5"]),
        (lambda text: parse_object_choice(text, None), ["largest", "1,3", "all"]),
        (lambda text: parse_object_choice(None, text), ["100,200@3.5", "10,20,30,40 5,5"]),
        (parse_clip, ["clip_%04d.png", "https://host/a.mp4?x=1", "a[1]*.mp4", "0", "rtsp://user:pw@host:1/a"]),
    ],
)
def test_damaged_text(parse, examples):
    rng = random.Random(0)
    for _ in range(2000):
        text = damage(rng.choice(examples).encode(), rng).decode("latin-1")
        check(parse, text.replace("\n", " "))
