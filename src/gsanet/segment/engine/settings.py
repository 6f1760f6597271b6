"""The tuned constants of the engine. ``make quality`` judges a change of one; docs/results.md has what they gain."""

from dataclasses import dataclass


@dataclass(frozen=True)
class EngineSettings:
    """Times are in seconds."""

    lookahead: float = 1.0
    """Time for which a frame with a new thing waits, so that later frames help to choose its subjects."""
    samples: tuple[float, ...] = (2, 4, 8, 16, 32)
    """Times after it at which single frames are sampled, if the choice is in doubt."""
    doubt: float = 4.0
    """A thing whose mean logit is less than this below :attr:`sure` is in doubt."""
    still: float = 0.7
    """Minimum share of what the first network finds that other frames show as background, for an empty mask."""
    quiet: float = 0.8
    """A key frame is skipped if the flow fails on less than this share of what ``keyframe_overlap`` allows."""
    longest_skip: int = 4
    """Intervals from one key frame to the next in a quiet scene."""
    propagation_scale: float = 0.6
    """Side of the propagation network's input, relative to that of the second network."""
    max_doubt: float = 0.32
    """The second network corrects a frame whose doubt exceeds this share of what ``keyframe_overlap`` allows."""
    sure: float = 1.0
    """Minimum mean logit of a subject. Below it, the first network decides alone."""
    same_object: float = 0.3
    """Minimum intersection over union of two masks of the same object."""
    previews: int = 2
    """Later key frames that fill the memory before the first frame of a shot."""
    remembered: int = 5
    """Frames in the memory of an object, beside the given ones. They are evenly spread over the shot."""
    certain: float = 0.6
    """Minimum predicted IoU of a frame in the memory."""
    visible: float = 0.7
    """Minimum predicted visibility of a remembered object. Below it, the object is hidden."""
    returned: float = 0.8
    """The same of a lost object."""
    lost: float = 2e-4
    """An object with a smaller part of the frame is lost. The network then searches the full frame."""
    part_width: float = 0.03
    """Minimum width of a part of an object, relative to the frame. Narrower differences are of the outline."""
    missing: float = 0.1
    """If a mask lacks larger parts of the subjects, the memory is erased."""
    covered: float = 0.2
    """A mask with less of what the first network finds shows something else."""
    patience: float = 0.5
    """Time for which it may do so. Then the memory is erased."""


SETTINGS = EngineSettings()
