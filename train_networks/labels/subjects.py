"""The boxes of a photograph with one known subject, such as a dish or a garment."""

from collections.abc import Callable, Sequence

from train_networks.labels.detr import Box, box_iou, share_inside
from train_networks.labels.sources import NamedBox

PERSON, PORTRAIT = "person", "portrait"
"""The subjects that DETR finds."""

FOOD = "food"

NAMES = {
    "animal": ("an animal", "a bird", "a fish", "an insect"),
    "vehicle": ("a vehicle", "a car", "a boat", "an aircraft", "a train", "a bicycle"),
    FOOD: ("food", "a plate of food", "a bowl of food", "a cake", "a sandwich", "a fruit", "a drink"),
    "garment": ("a garment", "a shirt", "trousers", "a dress", "a hat", "a shoe"),
    "plant": ("a plant", "a bouquet", "a vase with flowers", "a flower"),
    "product": ("a product", "a package", "a toy", "a tool", "a device", "a musical instrument", "furniture"),
}
"""The other subjects, with the names by which OWL-ViT finds them. The subject becomes the category of the label."""

PART = 0.8
"""Share of a box in that of the subject. From there on, it is a part or a print, such as a person on a cover."""

SAME = 0.7
"""IoU of two boxes of one thing."""


def with_subject(boxes: list[NamedBox], subject: str, find: Callable[[Sequence[str]], list[Box]]) -> list[NamedBox]:
    """Adds the *subject* to the *boxes* of DETR, and removes its parts. *find* gives the boxes for some names."""
    if subject in (PERSON, PORTRAIT):
        return boxes
    found = find(NAMES[subject])

    def is_separate(thing: NamedBox) -> bool:
        if thing.category == PERSON and subject == "vehicle":  # a rider
            return True
        return all(share_inside(thing.box, box) < PART and box_iou(thing.box, box) < SAME for box in found)

    return [NamedBox(subject, box) for box in found] + [thing for thing in boxes if is_separate(thing)]
