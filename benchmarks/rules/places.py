"""The hand-written rules of the engine, and its shortcuts. README.md explains them."""

from benchmarks.rules.switches import Rule

_CHOICE = "engine.subjects:SubjectChoice"
_FOLLOWER = "engine.subject_follower:SubjectFollower"
_PROMPTS = "engine.prompt_follower:PromptFollower"
_SCHEDULER = "engine.scheduler:KeyframeScheduler"
_PRIVATE = "engine.private_follower:PrivateFollower"

RULES = (
    # Subjects
    Rule(
        "background elsewhere",
        f"{_CHOICE}.choose",
        "self._find_background(",
        "background",
        "np.maximum(found, subjects) * (1 - value * beside_objects)",
    ),
    Rule(
        "added parts",
        "engine.follower:ObjectFollower._predict",
        "found.probability * ~added_parts(",
        "found.probability",
    ),
    Rule("resting bowl", f"{_CHOICE}.choose", "np.all(", "True", "subjects * value"),
    Rule("empty scene", f"{_CHOICE}.choose", "self._is_furniture(", "False"),
    Rule(
        "hands",
        "engine.association:only_hands",
        "{reaches_in(object_mask(probability)) for probability in living} ==",
        "False",
    ),
    Rule("withdrawn votes", "engine.subjects:_VotedFrame.withdraw_votes", "max(0, vote)", "0"),
    Rule(
        "two sightings",
        f"{_CHOICE}.choose",
        "votes.count > 1",
        "True",
        "not (value or thing.is_living or neighbor is None) and votes.score > 0",
    ),
    Rule("passer-by", f"{_CHOICE}._review", "votes.is_newcomer and", "False"),
    Rule("resting person", f"{_CHOICE}._review", "max(0, sum(", "0"),
    Rule(
        "first rejection",
        "engine.subjects:Votes.score",
        "bool(self.is_rejected)",
        "0",
        "(self.total - SETTINGS.nearly_sure * value) / self.count + self.later > 0",
    ),
    Rule("belongings", "engine.subjects:_is_belonging", "thing.kind == Kind.OTHER and", "False"),
    Rule(
        "split twins",
        "engine.subjects:_subjects",
        "_separate_pieces(",
        "[thing.probability]",
        "len(value)",
    ),
    Rule("tent", "engine.evidence:correct_kinds", "is_scenery(thing)", "False", "value and thing.is_candidate"),
    # Objects
    Rule(
        "resting piece",
        "engine.subject_follower:_drop_loose_pieces",
        "difference is not None and",
        "False",
        "value * piece.sum() / kept.sum()",
    ),
    Rule("filled interior", "engine.subject_follower:_subject_hint", "np.maximum(detected, region", "detected"),
    Rule(
        "withheld detection",
        "engine.subject_follower:_subject_hint",
        "item.role is not Role.THING",
        "True",
        "frame.subjects * (value | ~region)",
    ),
    Rule("waiting", f"{_FOLLOWER}._predict_keyframe", "self._are_gone(", "True", "value and foreground.any()"),
    Rule(
        "unsure object",
        f"{_FOLLOWER}._end_objects",
        "objects[item].iou < minimum",
        "False",
        "objects[item].probability * value",
    ),
    Rule("retired unknown", f"{_FOLLOWER}._end_objects", "ends_unknown and item.role", "False", "bool(value)"),
    Rule(
        "no unknown beside people",
        "engine.association:unknown_objects",
        "any((item.role",
        "False",
        "value * sum(piece.sum() for piece in large_components(foreground, SETTINGS.min_component)"
        " if not any(mask[piece].any() for mask in seeds.values())) / max(1, foreground.sum())",
    ),
    Rule(
        "second pass",
        "engine.second_pass:SecondPass.step",
        "_split_by_id(",
        "frame.first_maps",
        "segmented.crop.take(sum(value.values()))",
    ),
    Rule(
        "empty first frame",
        "engine.second_pass:SecondPass.step",
        "self.segment_between(",
        "frame.first_maps",
        "any((probability > 0.5).any() for probability in value.values())",
    ),
    # Prompts
    Rule("full-frame search", f"{_PROMPTS}._segment_or_search", "max(segmented", "segmented", "value is searched"),
    Rule("stranger", f"{_PROMPTS}._predict", "all((view.similarity", "False"),
    Rule("mixed saliency", f"{_PROMPTS}.step", "_expect(", "probability"),
    Rule("given part", "networks.dino_tracker:DinoTracker.predict", "_without_excluded(", "probability"),
    Rule("touching objects", f"{_PROMPTS}._predict", "self._share_union(", "{}", "len(value)"),
    # Key frames
    Rule(
        "unreliable flow",
        f"{_SCHEDULER}.schedule",
        "self._is_uncertain(",
        "False",
        "value or self._has_new_content(candidate, {})",
    ),
    Rule("lost flow", f"{_SCHEDULER}.schedule", "self._is_lost(", "False"),
    Rule("new content", f"{_SCHEDULER}._has_new_content", "bool(np.mean(", "False"),
    Rule("small newcomer", f"{_SCHEDULER}._has_new_content", "self._limits.large_area", "1"),
    Rule("doubtful frame", "engine.every_frame:Interpolator._step", "all((propagator.doubt", "True"),
    # Cleaning
    Rule("seams", "engine.cleaning:join_objects", "np.where(between", "total"),
    Rule("specks", "engine.cleaning:finish_frame", "remove_specks(", "part"),
    Rule("flicker vote", "engine.flicker:_ShotVote.release", "_clean(", "frame.probability"),
    Rule("round logo", "backdrop.pictures:round_picture_with_title", "eroded(disk, 1)", "None", "value is None"),
    # Private sessions
    Rule("timeout", f"{_PRIVATE}.step", "time - self._chosen_at[item] >", "False"),
    Rule("repeated motion", f"{_PRIVATE}._choose", "self._had_motion or", "True", "value and bool(moving)"),
    Rule("incumbent", f"{_PRIVATE}._choose", "1 + np.any(", "1", "np.max(value)"),
    Rule("joined neighbor", f"{_PRIVATE}._without_neighbor", "share_in(expected, mask) > THRESHOLD and", "False"),
    Rule("distance", f"{_PRIVATE}._choose", "self._nearest(", "living", "len(value)"),
    Rule("portrait", f"{_PRIVATE}._choose", "_is_alive(", "True"),
    Rule("coat", f"{_PRIVATE}._choose", "self._largest / 2", "0"),
    Rule(
        "clean plate", "engine.live:follow_camera", "PrivatePropagator if", "LivePropagator", "value is LivePropagator"
    ),
)

_LARGE_NETWORKS = ("flow", "prepare", "network", "things", "refine")

SHORTCUTS = {
    Rule("skipped key frames", f"{_SCHEDULER}.schedule", "self._is_due(", "True"): _LARGE_NETWORKS,
    Rule("confirmed key frames", f"{_SCHEDULER}._add_keyframe", "self._has_agreed and", "False"): _LARGE_NETWORKS,
    Rule("merged patches", "networks.dino_tracker:DinoTracker.encode", "expected is None", "True"): ("refine",),
    Rule("reused crops", "networks.tracker:FrameFeatures.crop", "self._cached_crop(", "None"): ("refine",),
    Rule("located by flow", f"{_FOLLOWER}._predict_keyframe", "_follows_flow(", "False"): ("refine",),
    Rule("warped maps", "propagation.propagator:Propagator.step", "self._warps_left and", "False"): ("propagate",),
    Rule("reused link", "propagation.propagator:_align", "link is None", "True"): ("propagate",),
    Rule("outline test", "engine.cleaning:_clean", "len(outlines) == 1 or", "False"): ("smooth",),
    Rule("coarse edges", "matting.alpha:estimate_alpha", "max(scale, min(", "scale"): ("write",),
    Rule("kept tiles", "matting.alpha:estimate_alpha", "tiles and", "False"): ("write",),
}
"""Code that only saves time, with the stages of `gsanet bench` that it affects."""
