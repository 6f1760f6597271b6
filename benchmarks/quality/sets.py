"""The sets of `make quality`: their clips, and the files that each clip needs.

README.md says where the data comes from. The scores of scores.py are:

- subjects, moving, everyday: J of the labelled frames. A clip is right if no such frame has a J below 90.
  The holder of the teddy does not count. His outline covers most of the frame, so that clip mainly scores recall.
- parts: real clips with a label in every frame. The score is the share of the frames in which no part, such as a hand,
  vanishes or appears.
- parts_report: the same for other clips. They only report the result of a change, and never help to choose one.
- photos: J of the labelled frames of `subjects`, each as a photograph.
- mends: J of hard clips after at most three marks on the page (mends.py).
- split: J of four of these clips after a true mask, in which two objects share the missing part.
- held: J with the things that subjects hold and wear, in clips from COCO (belongings.py) and in those of `subjects`.
- people: the share of the people in photographs of COCO whom `--object people` finds (small_people.py).
- every_frame: clips with true alpha in all frames. The score is the share of the cut-outs without a visible fault.
- talkers: the same for presenters before real rooms.
- plain: the same for things on plain backdrops.
- captions: the presenters of `talkers` under captions and name bars (captions.py). A caption stays where it covers
  the subject, so the score is the share of the covered pixels that the mask keeps.
- fur: photographs with true alpha, set in motion (fur.py). The score is 100 minus the error of their edges in percent.
- cases: J in the labelled boxes of clips that once went wrong (cases.py).
- live: the same in private live sessions (private_sessions.py).
- even: J of 60 photographs of DUTS with even backgrounds (even_photos.py), also against `--backdrop none`.
- scenes: rendered clips with a second object (objects.py). In `entering`, there is no prompt, and both objects count.
  In the others, the pasted object is followed from its true first mask. J is of all frames together.
- ids: all scenes of objects.py, with `--object all`. The score is the share of the found pixels with the correct ID.
- rooms: rendered clips in which a person enters late, returns, rests, passes by or leaves luggage (rooms.py). J as
  for scenes.
- dissolves: J after one video has dissolved into another one.
- prompted: J of 40 frames of DAVIS train after a true mask. In every second video, its halves are two objects.
- davis: J&F of 15 videos of DAVIS train.

The last six use networks that have not seen these videos.
"""

from collections.abc import Callable, Iterator
from functools import partial
from itertools import cycle, islice, pairwise, product
from pathlib import Path
from typing import NamedTuple

from benchmarks.quality import objects, scores
from benchmarks.quality.belongings import find_owners
from benchmarks.quality.captions import STYLES, score_caption
from benchmarks.quality.cases import CASES
from benchmarks.quality.even_photos import even_photos
from benchmarks.quality.fetch_clips import read_sources
from benchmarks.quality.folders import COCO, DAVIS, DUTS, HERE, LABELS, SHARED
from benchmarks.quality.mends import score_mend, score_split
from benchmarks.quality.private_sessions import SESSIONS, score_session
from benchmarks.quality.rooms import ROOMS
from benchmarks.quality.scores import IGNORED, IN_SCENES, Score
from benchmarks.quality.small_people import find_small_people, score_people
from gsanet import Segmenter
from gsanet.utils.errors import GsanetError

HELD_OUT_MODEL = str(HERE.parent / "lite-fold1.safetensors")
HELD_OUT = sorted(
    [*IN_SCENES, "bmx-bumps", "breakdance-flare", "dog-agility", "horsejump-low", "scooter-gray", "train"]
)
SCENES, CLIPS_PER_SCENE = ("touching", "front", "behind", "leaving", "entering"), 3

DISSOLVED = ("hike", "car-turn", "train", "scooter-gray", "rhino")
SPLIT = ("cups", "eucalyptus", "florist", "lilies")


class Clip(NamedTuple):
    """A clip of a set."""

    name: str
    score: Callable[[Segmenter], Score]
    files: tuple[Path, ...] = ()
    """Inputs that may be missing."""


Clips = Iterator[Clip]
"""Raises a GsanetError if the data of the remaining clips is missing."""


def require(
    folder: Path, pattern: str = "*", advice: str = "set GSANET_SHARED to a folder with the data"
) -> list[Path]:
    """The sorted paths in a *folder* that match the *pattern*. Raises a GsanetError if there are none."""
    if paths := sorted(folder.glob(pattern)):
        return paths
    raise GsanetError(f"there is no {folder / pattern}: {advice}")


def public_files(name: str) -> dict[str, Path]:
    """The local path of each clip in a set that fetch_clips.py downloads."""
    return {source.clip: source.file for source in read_sources() if source.set == name}


def labelled_clip(file: Path, labels: Path) -> Clip:
    """A clip with labels for some frames."""
    first_label = min(labels.glob("*.png"), default=labels / "*.png")
    return Clip(labels.name, partial(scores.score_labelled, file, labels), (file, first_label))


def public_clips(name: str) -> Clips:
    """Clips whose labels are in the repository."""
    for clip, file in public_files(name).items():
        yield labelled_clip(file, LABELS / name / clip)


def part_clips(name: str) -> Clips:
    """Public clips with a label in every frame."""
    for clip, _, (file, first_label) in public_clips(name):
        yield Clip(clip, partial(scores.score_parts, file, first_label.parent), (file, first_label))


def photo_clips() -> Clips:
    """The labelled frames of each clip in `subjects`."""
    for name, _, (file, first_label) in public_clips("subjects"):
        yield Clip(name, partial(scores.score_photos, file, first_label.parent), (file, first_label))


def mend_clips() -> Clips:
    """Clips with a fault, and with the marks that correct it."""
    for clip, file in public_files("mends").items():
        yield Clip(clip, partial(score_mend, file, LABELS / "mends" / clip), (file,))


def split_clips() -> Clips:
    """Clips of `mends` with a large missing part."""
    for clip, file in public_files("mends").items():
        if clip in SPLIT:
            yield Clip(clip, partial(score_split, file, LABELS / "mends" / clip), (file,))


def moving_clips() -> Clips:
    """Clips whose subjects are small, gray or far away."""
    for labels in require(SHARED / "subjects/moving/labels"):
        yield labelled_clip(SHARED / "subjects/moving/clips" / f"{labels.name}.mp4", labels)


def held_clips() -> Clips:
    """Clips whose subjects hold, wear or ride something. The public ones come first, since COCO may be missing."""
    for clip, file in public_files("subjects").items():
        labels = LABELS / "subjects" / clip
        if any(IGNORED in label for label in scores.read_labels(labels).values()):
            yield Clip(clip, partial(scores.score_ignored, file, labels), (file,))
    require(COCO, "instances.json")
    for number, (file, label) in enumerate(find_owners(COCO)):
        yield Clip(f"coco-{file.stem.lstrip('0')}", partial(scores.score_owner, file, label, number % 2 == 0), (file,))


def people_clips() -> Clips:
    """Photographs with small people."""
    require(COCO, "instances.json")
    for file, people in find_small_people(COCO):
        yield Clip(f"coco-{file.stem.lstrip('0')}", partial(score_people, file, people), (file,))


def alpha_clips(folder: str) -> Clips:
    """Clips with true alpha in every frame."""
    for alphas in require(SHARED / folder / "alpha", "*.npz"):
        file = SHARED / folder / "clips" / f"{alphas.stem}.mp4"
        yield Clip(alphas.stem, partial(scores.score_alpha, file, alphas), (file,))


def caption_clips() -> Clips:
    """Each presenter of `talkers` under each style of caption."""
    for alphas, style in product(require(SHARED / "talkers/alpha", "*.npz"), STYLES):
        file = SHARED / "talkers/clips" / f"{alphas.stem}.mp4"
        yield Clip(f"{alphas.stem}-{style}", partial(score_caption, file, alphas, style), (file,))


def fur_clips() -> Clips:
    """Toys with fur and hair, plants and nets."""
    for image in require(SHARED / "alpha/images"):
        alpha = SHARED / "alpha/alpha" / f"{image.stem}.png"
        yield Clip(image.stem, partial(scores.score_fur, image, alpha), (alpha,))


def case_clips() -> Clips:
    """Clips that once went wrong."""
    require(SHARED / "cases")
    for name, case in CASES.items():
        yield Clip(name, partial(scores.score_case, case), (SHARED / "cases" / f"{case.clip}.mp4",))


def live_clips() -> Clips:
    """Speakers before a camera."""
    require(SHARED / "cases")
    for name, session in SESSIONS.items():
        yield Clip(name, partial(score_session, session), (SHARED / "cases" / session.clip,))


def even_clips() -> Clips:
    """Real photographs before the sky, water, walls and studio sweeps."""
    require(DUTS, "RGB")
    for file, label in islice(even_photos(DUTS), 60):
        yield Clip(file.stem, partial(scores.score_even_photo, file, label))


def davis_clips(score: Callable[..., Score], *arguments: tuple[str | int, ...]) -> Clips:
    """Clips that are made of the held-out videos: one for each tuple of *arguments* of the function *score*."""
    require(DAVIS)
    if absent := [name for name in HELD_OUT if name not in scores.davis_videos()]:
        raise GsanetError(f"{DAVIS} lacks the videos {', '.join(absent)}: add them")
    for own in arguments:
        yield Clip("-".join(map(str, own)), partial(score, *own))


def room_clips() -> Clips:
    """People of DAVIS in rooms of COCO."""
    require(COCO, "instances.json")
    yield from davis_clips(scores.score_room, *product(ROOMS, range(CLIPS_PER_SCENE)))


SETS: dict[str, Callable[[], Clips]] = {
    "subjects": partial(public_clips, "subjects"),
    "parts": partial(part_clips, "parts"),
    "parts_report": partial(part_clips, "parts_report"),
    "photos": photo_clips,
    "mends": mend_clips,
    "split": split_clips,
    "held": held_clips,
    "people": people_clips,
    "every_frame": partial(alpha_clips, "every_frame"),
    "talkers": partial(alpha_clips, "talkers"),
    "plain": partial(alpha_clips, "plain"),
    "captions": caption_clips,
    "fur": fur_clips,
    "cases": case_clips,
    "live": live_clips,
    "even": even_clips,
    "moving": moving_clips,
    "everyday": partial(public_clips, "everyday"),
    "scenes": partial(davis_clips, scores.score_scene, *product(SCENES, range(CLIPS_PER_SCENE))),
    "ids": partial(davis_clips, scores.score_ids, *((scene,) for scene in (*objects.SCENES, *objects.WALKERS))),
    "rooms": room_clips,
    "dissolves": partial(davis_clips, scores.score_dissolve, *pairwise(DISSOLVED)),
    "prompted": partial(davis_clips, scores.score_prompted, *zip(HELD_OUT, cycle((1, 2)))),
    "davis": partial(davis_clips, scores.score_video, *((name,) for name in HELD_OUT)),
}

PUBLIC_SETS = ("subjects", "parts", "parts_report", "photos", "mends", "split", "everyday")
"""The sets that every clone can score."""

HELD_OUT_SETS = ("scenes", "ids", "rooms", "dissolves", "prompted", "davis")
"""The sets that need :data:`HELD_OUT_MODEL`."""
