"""Writes the credits of the photographs that the model ``free`` has learned from. They ship beside its weights.

python -m bundled_weights.labels.credits
"""

from bundled_weights.labels.free_images import Credit, read_credits
from gsanet.utils.files import write_text
from gsanet.weights.packaged import FREE, TRACKER_FILES

CREDITS_PAGE = TRACKER_FILES[FREE].with_name("CREDITS.md")

_HEADER = """\
# Credits of the model `free`

The model has learned from clips that were rendered from these photographs of COCO 2017.
The package contains none of them. Each link opens the photograph's page on Flickr, which names its author.

The licenses are those that COCO records: [CC BY 2.0](https://creativecommons.org/licenses/by/2.0/),
or [no known restrictions](https://www.flickr.com/commons/usage/).

| image of COCO | license | page |
|---|---|---|
"""


def photo_page(credit: Credit) -> str:
    """The address of the page on Flickr. COCO has only that of the image file, whose name starts with the ID."""
    photo_id = credit.url.rpartition("/")[2].partition("_")[0]
    return f"https://www.flickr.com/photo.gne?id={photo_id}"


def format_credits() -> str:
    """The text of :data:`CREDITS_PAGE`."""
    rows = (
        f"| {credit.split}/{credit.name} | {credit.license} | <{photo_page(credit)}> |\n" for credit in read_credits()
    )
    return _HEADER + "".join(rows)


if __name__ == "__main__":
    write_text(CREDITS_PAGE, format_credits())
