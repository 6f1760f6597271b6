"""The tuned constants that all presets share. ``make quality`` judges a change of one."""

from dataclasses import dataclass


@dataclass(frozen=True)
class EngineSettings:
    """Times are in seconds. The tolerance of a run is ``1 - keyframe_overlap``."""

    # Subjects and key frames
    lookahead: float = 1.0
    """Time for which a frame with a new thing waits, so that later frames help to choose its subjects.

    A frame with a loose piece or a hole waits a third as long.
    """
    nearly_sure: float = 4.0
    """Later frames vote on a thing whose mean logit is less than this below 0."""
    still: float = 0.7
    """Minimum share of a found piece that other frames show unchanged, for a part of the background."""
    disagreement: float = 0.4
    """Largest error of a warped mask that the tracker confirms, relative to the tolerance."""
    new_area: float = 0.2
    """Smallest changed area of the background that needs a key frame, relative to the objects and the tolerance."""
    uncertain_area: float = 0.8
    """Smallest area of unreliable flow that needs a key frame, relative to the objects and the tolerance."""
    lost_flow: float = 1.2
    """Unreliable share of a link that makes its frame a candidate for a key frame, relative to the tolerance."""
    longest_distance: float = 2.0
    """Time from one key frame to the next, at most."""
    longest_choice: float = 4.0
    """Time after which a key frame has its subjects chosen again, even if the tracker confirms them."""
    large_area: float = 0.1
    """Share of the frame above which objects do not raise ``new_area``, if all people or animals are wanted."""
    longest_skip: int = 4
    """Intervals from one key frame to the next, at most, if the user sets the interval or maps are only warped."""
    thickness: float = 56
    """Within the ``propagation_scales`` of its preset, an object is scaled to about this mean thickness in pixels."""
    max_doubt: float = 0.32
    """Expected error of the propagation network at which all of a mask is uncertain, relative to its area."""
    similar_area: float = 0.25
    """Minimum area of a further subject, relative to the largest one. Somebody twice as far away has it."""
    same_object: float = 0.3
    """Minimum intersection over union of two masks of the same object."""

    # Cameras
    camera_distance: float = 0.5
    """Time to the next key frame after one that confirms no mask. In less time, a slow thing would show no motion."""
    camera_flow_size: int = 320
    """The option ``flow_size`` if frames do not wait. It divides the usual widths, which makes the reduction cheap."""
    camera_link_side: int = 128
    """Long side of the links. They only find cuts, and say roughly where the objects of a key frame have gone."""
    camera_sides: tuple[int, int] = (112, 224)
    """Side of the propagation network's input on a slow machine, and on a fast one."""
    camera_warps: tuple[int, int] = (40, 2)
    """As :attr:`gsanet.segment.presets.QualityPreset.warps`."""
    camera_load: float = 0.7
    """Share of the time between two frames that the propagation should take."""
    same_mask: float = 0.85
    """Minimum intersection over union at which a late key frame confirms the mask that its frame has got."""
    moving: float = 0.15
    """An object moves if the share of its pixels that change is this much above that of the other pixels."""
    resting_area: float = 0.05
    """Minimum share of the frame of a person or an animal that has not moved. A smaller one may be a picture.

    So may one with less than half the area of the speaker.
    """
    near_area: float = 1 / 3
    """As ``similar_area``. The frame cuts off a speaker, but shows all of somebody behind."""
    resting_time: float = 3.0
    """Time for which the tracker follows an object that is no longer chosen."""
    still_mask: float = 0.95
    """Intersection over union with the mask at the last key frame below which a private session needs a new one."""
    room_noise: float = 8
    """Color difference, of 255, up to which a pixel of a private session equals its room."""
    same_room: float = 12
    """Amount by which this lowers the logit of the pixel."""
    dark_room: float = 50
    """Brightness, of 255, below which that amount falls. Dark clothes equal a dark room by chance."""
    unknown_room: float = 2
    """The amount for a pixel whose room is black, or that no key frame has shown."""
    room_in_subject: float = 0.1
    """A subject with a larger share of pixels that equal the room has been taken for a part of it."""

    # Following
    remembered: int = 5
    """Frames in the memory of an object, beside the given ones. They are evenly spread over the shot."""
    certain: float = 0.6
    """Minimum predicted IoU of a mask that needs no other evidence."""
    returned: float = 0.88
    """Minimum predicted visibility at which a prompted object is found in the frame of an earlier prompt."""
    lost: float = 2e-4
    """An object with a smaller part of the frame is lost. The network then searches the full frame."""
    part_width: float = 0.03
    """Minimum width of a part of an object, relative to the frame. Narrower differences are of the outline."""
    missing: float = 0.1
    """GSA-Net lacks a part of a thing if it misses this share of it, apart from the outline."""
    searched: float = 1.5
    """Time for which the network searches for a missing object beside others. Then it is away."""

    # IDs
    same_appearance: float = 0.7
    """Minimum similarity of two views of one object."""
    recognized: int = 50
    """Objects that are away, at most. With more, a stranger would too often resemble one of them."""
    min_component: float = 0.05
    """Minimum area of a component, relative to the largest one. A smaller one is no object, and enlarges no crop."""
    large_component: float = 0.2
    """Minimum area of a component that counts as much as another one, relative to that one."""

    # Detections
    min_score: float = 0.3
    """Minimum predicted IoU of a thing."""
    reliable: float = 0.7
    """Minimum score of a thing that a user can choose."""
    candidate: float = 0.5
    """Minimum score at which a chosen person or animal is an object of its own, and any other thing gets votes."""
    listed_area: float = 0.003
    """Minimum share of the frame of a thing that the page lists."""
    whole_object: float = 0.8
    """A thing with a larger share of an object is this object."""

    # Hints, clicks and masks of users
    hint_time: float = 1.0
    """Time after a hint within which an object must appear there."""
    hint_radius: float = 0.05
    """Maximum distance between a point and its object, as a fraction of the long side."""
    min_in_box: float = 0.25
    """Minimum part of an object in a box that means it. With less, the box shows a thing in front of it."""
    max_removed: float = 0.7
    """A component with a larger part of the mask is the object itself. A click removes only a part of it."""
    leftover: float = 0.3
    """Maximum area of a piece that a removed part cuts off and takes with it, relative to this part."""
    removed_width: float = 0.02
    """Minimum width of a removed part that is followed, relative to the frame. Others only correct the outline."""
    given_masks: int = 4
    """Most masks in the memory at once. A clip may have hundreds."""
    apart: float = 0.1
    """Two masks with a smaller intersection over union show different objects."""
    same_given: float = 0.5
    """Two given masks of one frame with at least this intersection over union show the same object."""

    # Corrections
    rim: float = 0.006
    """Width by which two outlines of the same object may differ, relative to the frame."""
    coarse_rim: float = 0.01
    """Width by which the outline of a detection or of a stroke may be wrong, relative to the frame."""
    changed_part: float = 0.02
    """Minimum area of a changed part that is followed, relative to the largest one."""
    jump: float = 0.1
    """Largest gap between the places of a changed part in two frames, relative to the width of the frame."""

    # Unsure frames
    unsure: float = 0.92
    """Predicted IoU below which a frame gets a warning. ``outline_error`` lowers this limit."""
    outline_error: float = 0.004
    """Width of the wrong pixels along the outline of a right mask, relative to the side of a square with its area."""
    undecided_width: float = 0.1
    """Minimum width of an undecided part that lowers the predicted IoU, relative to the root of the mask's area."""

    # Cleaning
    max_speck: float = 0.005
    """Maximum area of a speck, relative to the largest component of the mask. An ear behind a hand is larger."""
    max_hole: float = 0.002
    """Maximum area of a hole that is filled, relative to the largest component of the mask."""


SETTINGS = EngineSettings()
