"""Writes the credits of the files in the training data of ``free``. They ship beside its weights.

python -m train_networks.labels.credits
"""

import posixpath
from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence

from gsanet.model_files.models import packaged_model
from gsanet.utils.files import write_text
from train_networks.labels.free_files import Credit, read_commits, read_credits

CREDITS_PAGE = packaged_model("free").folder / "CREDITS.md"

_HEADER = """\
# Credits of the model `free`

These photographs and videos are the training data of the model. The package contains none of them.
The texts of CC BY and CC0 are at <https://creativecommons.org/licenses/>.
"""

_COCO_HEADER = """
## COCO 2017

Each number is an image of COCO (Lin et al., 2014). Its link opens the page on Flickr, which names its author.
The licenses are those that COCO records: [CC BY 2.0](https://creativecommons.org/licenses/by/2.0/),
or [no known restrictions](https://www.flickr.com/commons/usage/).
"""

_PHOTOGRAPHS_HEADER = """
## Other photographs

Each heading is a folder on GitHub. The license and the author of a file are those that its repository records.
The portraits of members of the US Congress are works of the US government. Their EXIF data names the office.
"""

_VIDEOS_HEADER = """
## Videos

They are listed in the same way. The masks beside the videos of `cvlab-kaist/VideoMaMa` are those of SA-V, too.
"""


def photo_page(credit: Credit) -> str:
    """The address of the page on Flickr. COCO has only that of the image file, whose name starts with the ID."""
    photo_id = credit.url.rpartition("/")[2].partition("_")[0]
    return f"https://www.flickr.com/photo.gne?id={photo_id}"


def format_credits() -> str:
    """The text of :data:`CREDITS_PAGE`."""
    credits = read_credits()
    coco = _coco_lines([own for own in credits if own.split])
    photographs = _repository_lines([own for own in credits if not own.split and not own.frames])
    videos = _repository_lines([own for own in credits if own.frames])
    return "".join([_HEADER, _COCO_HEADER, *coco, _PHOTOGRAPHS_HEADER, *photographs, _VIDEOS_HEADER, *videos])


def _coco_lines(credits: Sequence[Credit]) -> Iterator[str]:
    for (split, license), group in sorted(_grouped(credits, lambda own: (own.split, own.license)).items()):
        yield f"\n### {split}, {license}\n\n"
        pages = {int(posixpath.basename(own.name).partition(".")[0]): photo_page(own) for own in group}
        yield from (f"[{number}]({page})\n" for number, page in sorted(pages.items()))


def _repository_lines(credits: Sequence[Credit]) -> Iterator[str]:
    commits = read_commits()
    for repository, files in _grouped(credits, lambda own: own.repository).items():
        folder = posixpath.commonpath([posixpath.dirname(own.name) for own in files])
        yield f"\n### `{folder}` at {commits[repository][:12]}\n\n"
        for (author, license, url), group in _grouped(files, lambda own: (own.author, own.license, own.url)).items():
            names = " ".join(f"`{own.name.removeprefix(f'{folder}/')}`" for own in group)
            yield f"- {author}, {license}, <{url}>: {names}\n"


def _grouped[Key: Hashable](credits: Iterable[Credit], key: Callable[[Credit], Key]) -> dict[Key, list[Credit]]:
    groups = defaultdict(list)
    for credit in credits:
        groups[key(credit)].append(credit)
    return groups


if __name__ == "__main__":
    write_text(CREDITS_PAGE, format_credits())
