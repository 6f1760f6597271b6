"""Converts YOLO segmentation labels to masks, for example after you have corrected those of gsanet:

python examples/yolo_masks.py labels/holiday/yolo masks
gsanet segment holiday.mp4 -o corrected --mask masks/train
"""

import sys
from pathlib import Path

from PIL import Image
from pycocotools import mask as coco

if len(sys.argv) != 3:
    sys.exit(__doc__)
dataset, out = map(Path, sys.argv[1:])
labels, photos = dataset / "labels", dataset / "images"
images = {file.relative_to(photos).with_suffix(""): file for file in photos.rglob("*.*")}
if not images:
    sys.exit(f"{photos} has no images: save them with --save yolo,frames")
for file in sorted(labels.rglob("*.txt")):
    name = file.relative_to(labels).with_suffix("")
    with Image.open(images[name]) as image:
        size = image.size
    outlines = []
    for line in filter(str.strip, file.read_text(encoding="utf-8-sig").splitlines()):
        _, *numbers = map(float, line.split())
        if len(numbers) < 6:
            sys.exit(f"{file} has boxes, not outlines")
        outlines.append([number * size[index % 2] for index, number in enumerate(numbers)])
    mask = Image.new("1", size)
    if outlines:
        objects = coco.decode(coco.frPyObjects(outlines, size[1], size[0]))
        mask = Image.fromarray(objects.any(axis=2))
    target = out / f"{name}.png"
    target.parent.mkdir(parents=True, exist_ok=True)
    mask.save(target)
