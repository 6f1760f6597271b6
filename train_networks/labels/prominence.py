"""Labels what a photograph of COCO is about, by size and place. The data set does not tell."""

import math

import numpy as np

from gsanet.segment.networks.detector import Kind
from train_networks.labels.photographs import Photograph

OTHER_WEIGHT = 0.15
"""Of the area of a thing that is no person and no animal."""

SIMILAR, MINOR = 0.5, 0.25
"""Weighted areas relative to the highest one. A thing between them may be a subject or not."""


def weighted_areas(photograph: Photograph) -> dict[int, float]:
    """The share of the image that each thing covers. A pixel counts less near the left and the right border."""
    columns = np.broadcast_to(2 - np.abs(np.linspace(-2, 2, photograph.ids.shape[1])), photograph.ids.shape)
    areas = np.bincount(photograph.ids.ravel(), columns.ravel(), minlength=256) / photograph.ids.size
    return {id: areas[id] * (OTHER_WEIGHT if own.kind == Kind.OTHER else 1) for id, own in photograph.things.items()}


def with_prominence(photograph: Photograph) -> Photograph:
    """Marks the main thing and similar ones as prominent, with their belongings. Furniture beside people is not."""
    things, areas = photograph.things, weighted_areas(photograph)
    if not things:
        return photograph
    main = max(areas, key=lambda id: areas[id])
    main = things[main].owner or main

    def label(id: int) -> float:
        if areas[id] < MINOR * areas[main] or things[id].kind == Kind.OTHER != things[main].kind:
            return 0
        return 1 if areas[id] >= SIMILAR * areas[main] else math.nan

    return photograph._replace(
        things={id: own._replace(prominent=label(own.owner or id)) for id, own in things.items()}
    )
