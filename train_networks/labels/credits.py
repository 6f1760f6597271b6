"""Writes the credits of the images that the model ``free`` has learned from. They ship beside its weights.

python -m train_networks.labels.credits
"""

from gsanet.model_files.models import packaged_model
from gsanet.utils.files import write_text
from train_networks.labels.free_images import Credit, read_credits
from train_networks.labels.free_videos import REPOSITORY, read_video_names

CREDITS_PAGE = packaged_model("free").folder / "CREDITS.md"

_COCO_HEADER = """\
# Credits of the model `free`

The model's training clips are rendered from these photographs and videos. The package contains none of them.

## COCO 2017

Each link opens the photograph's page on Flickr, which names its author.
The licenses are those that COCO records: [CC BY 2.0](https://creativecommons.org/licenses/by/2.0/),
or [no known restrictions](https://www.flickr.com/commons/usage/).

| image of COCO | license | page |
|---|---|---|
"""

_OTHER_HEADER = """
## Other photographs

Each is a file in a repository on GitHub. The license and the author are those that this repository records.
The portraits of members of the US Congress are works of the US government. Their EXIF data names the office.

| repository and path | license | author | page |
|---|---|---|---|
"""

_VIDEOS_HEADER = f"""
## Videos

These clips and their masks are from [SA-V](https://ai.meta.com/datasets/segment-anything-video/) by Meta
(Ravi et al., 2024), under [CC BY 4.0](https://creativecommons.org/licenses/by/4.0/).
The copies are those of {REPOSITORY} on GitHub.

"""


def photo_page(credit: Credit) -> str:
    """The address of the page on Flickr. COCO has only that of the image file, whose name starts with the ID."""
    photo_id = credit.url.rpartition("/")[2].partition("_")[0]
    return f"https://www.flickr.com/photo.gne?id={photo_id}"


def format_credits() -> str:
    """The text of :data:`CREDITS_PAGE`."""
    credits = read_credits()
    coco = (f"| {own.split}/{own.name} | {own.license} | <{photo_page(own)}> |\n" for own in credits if own.split)
    others = (f"| {own.name} | {own.license} | {own.author} | <{own.url}> |\n" for own in credits if not own.split)
    videos = (f"- {name}\n" for name in read_video_names())
    return "".join([_COCO_HEADER, *coco, _OTHER_HEADER, *others, _VIDEOS_HEADER, *videos])


if __name__ == "__main__":
    write_text(CREDITS_PAGE, format_credits())
