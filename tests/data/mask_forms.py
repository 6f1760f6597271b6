"""The same two objects in every file format of masks."""

from dataclasses import dataclass
from pathlib import Path

import cv2
import numpy as np
from PIL import Image

SIZE = (40, 60)
"""(height, width) of every form."""
FIRST, SECOND, VOID = (np.zeros(SIZE, bool) for _ in range(3))
FIRST[6:22, 8:28] = True
SECOND[6:22, 28:44] = True
VOID[26:36, 10:50] = True
BOTH = FIRST | SECOND
BINARY = BOTH.astype(np.uint8)


def values(first, second, void=0, dtype=np.uint8):
    """(H,W): two objects side by side, and a void region below them."""
    return np.select([FIRST, SECOND, VOID], [first, second, void], 0).astype(dtype)


def voc():
    """The palette of PASCAL VOC, DAVIS and YouTube-VOS."""
    colors = []
    for index in range(256):
        channels = [0, 0, 0]
        for bit in range(8):
            for channel in range(3):
                channels[channel] |= (index >> (3 * bit + channel) & 1) << (7 - bit)
        colors += channels
    return colors


VOC = voc()
GREYS = [value for value in range(256) for _ in range(3)]
VOC_COLORS = np.asarray(VOC, np.uint8).reshape(-1, 3)


def indexed(indices: np.ndarray, palette: list[int]) -> Image.Image:
    image = Image.frombytes("P", (indices.shape[1], indices.shape[0]), indices.astype(np.uint8).tobytes())
    image.putpalette(palette)
    return image


def grey(array: np.ndarray) -> Image.Image:
    return Image.fromarray(array)


def as_rgb(array: np.ndarray) -> Image.Image:
    return Image.fromarray(np.repeat(array[..., None], 3, axis=2))


def antialiased(mask: np.ndarray, low: int = 0, high: int = 255) -> np.ndarray:
    """Antialiased mask: drawn eight times as large, shifted by an eighth of a pixel, and averaged."""
    large = np.roll(np.kron(mask, np.ones((8, 8))), (1, 1), (0, 1)).astype(np.float32)
    return np.asarray(low + (high - low) * cv2.resize(large, SIZE[::-1], interpolation=cv2.INTER_AREA) + 0.5, np.uint8)


def with_alpha(color, opacity):
    rgb = color if color.ndim == 3 else np.repeat(color[..., None], 3, axis=2)
    return Image.fromarray(np.dstack([rgb, opacity]).astype(np.uint8))


NOISE = np.random.default_rng(0).integers(0, 256, (*SIZE, 3), np.uint8)
WHITE = np.full(SIZE, 255, np.uint8)


@dataclass(frozen=True)
class Form:
    """A mask file and how it should be read."""

    image: Image.Image
    suffix: str = ".png"
    quality: int = 75
    """JPEG quality."""
    void: bool = False
    """Whether the region below is void in datasets with void."""
    refused: str = ""
    """Error message of the evaluation, if it does not accept the file."""

    def save(self, folder: Path, name: str) -> Path:
        folder.mkdir(parents=True, exist_ok=True)
        path = folder / f"{name}{self.suffix}"
        self.image.save(path, quality=self.quality, subsampling=0)
        return path


def labels_with_void() -> np.ndarray:
    return values(1, 2, 255)


FORMS = {
    "one bit": Form(Image.fromarray(BOTH)),
    "palette, one object": Form(indexed(BINARY, VOC)),
    "palette, labels": Form(indexed(values(1, 2), VOC)),
    "palette, labels and void": Form(indexed(labels_with_void(), VOC), void=True),
    "palette, short": Form(indexed(values(1, 2), VOC[:9])),
    "palette without colors": Form(indexed(values(1, 2), [0, 0, 0])),
    "palette of greys": Form(indexed(values(1, 2), GREYS)),
    "palette of greys with void": Form(indexed(labels_with_void(), GREYS), void=True),
    "palette of greys, white first": Form(indexed(1 - BINARY, [255, 255, 255, 0, 0, 0])),
    "palette of greys, 38 and 75": Form(indexed(values(2, 1), [0, 0, 0, 38, 38, 38, 75, 75, 75])),
    "grey 0/255": Form(grey(BINARY * np.uint8(255))),
    "grey 0/1": Form(grey(BINARY)),
    "grey 0/38": Form(grey(BINARY * np.uint8(38))),
    "grey 0/200": Form(grey(BINARY * np.uint8(200))),
    "grey labels": Form(grey(values(1, 2))),
    "grey labels and void": Form(grey(labels_with_void()), void=True),
    "grey labels 38/75": Form(grey(values(38, 75))),
    "grey labels 38/128": Form(grey(values(38, 128))),
    "grey labels 38/255": Form(grey(values(38, 255))),
    "grey labels 38/75, RGB": Form(as_rgb(values(38, 75))),
    "grey, not quite black and white": Form(grey(np.where(BOTH, 254 + NOISE[..., 0] % 2, NOISE[..., 1] % 2))),
    "grey, 16 to 235": Form(grey(np.where(BOTH, 235, 16).astype(np.uint8)), refused="no background"),
    "antialiased": Form(grey(antialiased(BOTH))),
    "antialiased, RGB": Form(as_rgb(antialiased(BOTH))),
    "antialiased, 16 to 235": Form(grey(antialiased(BOTH, 16, 235))),
    "soft map": Form(grey(np.where(BOTH, 140 + NOISE[..., 0] % 100, NOISE[..., 1] % 120).astype(np.uint8))),
    "JPEG": Form(as_rgb(BINARY * np.uint8(255)), ".jpg"),
    "grey JPEG": Form(grey(BINARY * np.uint8(255)), ".jpg"),
    "16 bits 0/65535": Form(grey(BINARY.astype(np.uint16) * np.uint16(65535))),
    "16 bits 0/255": Form(grey(BINARY.astype(np.uint16) * np.uint16(255))),
    "16 bits 0/1": Form(grey(BINARY.astype(np.uint16))),
    "16 bits, labels": Form(grey(values(1001, 1002, dtype=np.uint16))),
    "16 bits, soft": Form(grey(antialiased(BOTH).astype(np.uint16) * np.uint16(257))),
    "float 0..1": Form(grey(antialiased(BOTH).astype(np.float32) / np.float32(255)), ".tif"),
    "float 0/0.9": Form(grey(BINARY.astype(np.float32) * np.float32(0.9)), ".tif"),
    "float 0/255": Form(grey(BINARY.astype(np.float32) * np.float32(255)), ".tif"),
    "float labels": Form(grey(values(1, 2, dtype=np.float32)), ".tif"),
    "colors": Form(Image.fromarray(VOC_COLORS[values(1, 2)])),
    "colors and void": Form(Image.fromarray(VOC_COLORS[labels_with_void()]), void=True),
    "colors, dark": Form(Image.fromarray(np.array([[0, 0, 0], [0, 0, 20], [12, 0, 0]], np.uint8)[values(1, 2)])),
    "colors, JPEG": Form(Image.fromarray(VOC_COLORS[BINARY * np.uint8(15)]), ".jpg", 100, refused="color image"),
    "grey, opaque": Form(with_alpha(BINARY * np.uint8(255), WHITE)),
    "labels, opaque": Form(with_alpha(values(38, 75), WHITE)),
    "labels, evenly transparent": Form(with_alpha(values(38, 75), WHITE // 2)),
    "photograph, cut out": Form(with_alpha(NOISE, BINARY * np.uint8(255)), refused="cut-out"),
    "photograph, cut out softly": Form(with_alpha(NOISE, antialiased(BOTH)), refused="cut-out"),
    "white, cut out": Form(with_alpha(WHITE, BINARY * np.uint8(255)), refused="cut-out"),
    "black, cut out": Form(with_alpha(WHITE * 0, BINARY * np.uint8(255)), refused="cut-out"),
    "labels on nothing": Form(with_alpha(VOC_COLORS[values(1, 2)], BINARY * np.uint8(255)), refused="cut-out"),
    "mask in a frame": Form(with_alpha(BINARY * np.uint8(255), np.pad(WHITE[1:-1, 1:-1], 1)), refused="cut-out"),
}
