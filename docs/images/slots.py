"""Draws how the two slots of each stream change from iteration to iteration, on the sample clip.

python docs/images/slots.py [MODEL]
"""

import sys

import numpy as np
from panels import save_rows
from PIL import Image

import gsanet
from gsanet.results.render.panel import colormap

FRAME = 32
HEIGHT = 124


def main(model: str = "lite") -> None:
    """Writes slots.webp, with a row for each stream and slot. All maps share one scale."""
    segmenter = gsanet.Segmenter.from_pretrained(model, quality="plain", device="cpu")
    result = next(result for result in segmenter.stream(gsanet.sample_clip(), slots=True) if result.index == FRAME)
    frame, rows, steps = Image.fromarray(result.image), [], range(segmenter.runtime.config.iterations + 1)
    for stream, image in (("RGB", frame), ("flow", Image.fromarray(result.flow).resize(frame.size))):
        maps = {
            name: [result.slots[f"iteration{step}_{slot}_{stream.lower()}"] for step in steps]
            for name, slot in (("foreground", "fg"), ("background", "bg"))
        }
        for name, own in maps.items():
            row = {f"{stream}: {name} slot": image}
            for step in steps:
                heat_map = Image.fromarray(colormap(own[step])).resize(frame.size, Image.Resampling.NEAREST)
                row[f"iteration {step}" if step else "guided"] = heat_map
            rows.append(row)
        is_foreground = np.greater(maps["foreground"], maps["background"])
        changed, saturated = is_foreground[0] != is_foreground[-1], np.abs(2 * maps["foreground"][-1] - 1) > 0.9
        print(f"{stream}: {changed.sum()} of {changed.size} pixels change their nearest slot.", end=" ")
        print(f"{saturated.mean():.0%} have a cosine beyond ±0.9 with the foreground slot.")
    save_rows("slots.webp", HEIGHT, *rows)


if __name__ == "__main__":
    main(*sys.argv[1:])
