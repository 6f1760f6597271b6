"""The tasks of the tracker's decoder. This module does not need torch."""

from enum import IntEnum

TASK_INPUT = "task"
"""Optional input of an exported decoder: int64 (1,), by default :attr:`Task.OBJECT`."""

DETECTED_INPUT = "detected"
"""The next optional input: the head's map of a subject in the crop, float32 (1,h,w) of any size. By default it is 0.

The soft mask includes this map. Its other parts are from GSA-Net alone, and may be the room.
"""


class Task(IntEnum):
    """What the soft mask, the clicks and the memory stand for."""

    OBJECT = 0
    """One object, as the mask or the memory shows it. Things that it holds are other objects."""
    SUBJECT = 1
    """A subject with all that it holds or rides, also if the mask lacks these."""
    CLICKS = 2
    """The clicks or the box of a user. They may show a small thing, or contradict the mask."""
