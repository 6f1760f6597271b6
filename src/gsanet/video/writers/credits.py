"""Title, author, copyright and date of a photograph outside of EXIF's standard tags.

Photo catalogs store them in XMP or IPTC, Windows in tags of its own, and other programs in the text of a PNG. Written
images get a new XMP packet with only these, because the source's packet may hold its location.
"""

from collections.abc import Iterator
from contextlib import suppress
from typing import NamedTuple, cast
from xml.etree import ElementTree
from xml.sax.saxutils import escape

from PIL import Image, IptcImagePlugin
from PIL.ExifTags import Base
from PIL.ImageFile import ImageFile

_NAMESPACES = {
    "rdf": "http://www.w3.org/1999/02/22-rdf-syntax-ns#",
    "dc": "http://purl.org/dc/elements/1.1/",
    "photoshop": "http://ns.adobe.com/photoshop/1.0/",
    "xmp": "http://ns.adobe.com/xap/1.0/",
    "exif": "http://ns.adobe.com/exif/1.0/",
    "GPano": "http://ns.google.com/photos/1.0/panorama/",
}

_DATES = ("photoshop:DateCreated", "exif:DateTimeOriginal", "xmp:CreateDate")

_MAX_LENGTH = 2000
"""Characters of a field. JPEG has 64 kB for all of them."""


class _FieldNames(NamedTuple):
    """The names of a field in each kind of metadata."""

    xmp: str
    iptc: int
    png: str
    windows: int | None


_FIELDS = (
    _FieldNames("dc:title", 5, "Title", Base.XPTitle),
    _FieldNames("dc:creator", 80, "Author", Base.XPAuthor),
    _FieldNames("dc:rights", 116, "Copyright", None),
)


def credits_as_xmp(image: Image.Image) -> bytes:
    """An XMP packet with the credits of an *image*. Empty if it has none."""
    elements = []
    for field in _FIELDS:
        if texts := next(filter(None, (_escape_for_xml(stored) for stored in _stored_texts(image, field))), None):
            if field.xmp == "dc:creator":
                value = f"<rdf:Seq>{''.join(f'<rdf:li>{text}</rdf:li>' for text in texts)}</rdf:Seq>"
            else:  # the other texts are translations
                value = f'<rdf:Alt><rdf:li xml:lang="x-default">{texts[0]}</rdf:li></rdf:Alt>'
            elements.append(f"<{field.xmp}>{value}</{field.xmp}>")
    if dates := _escape_for_xml([date for name in _DATES for date in _xmp_texts(image, name)]):
        elements.append(f"<{_DATES[0]}>{dates[0]}</{_DATES[0]}>")
    if not elements:
        return b""
    namespaces = " ".join(f'xmlns:{prefix}="{_NAMESPACES[prefix]}"' for prefix in ("rdf", "dc", "photoshop"))
    description = f'<rdf:Description rdf:about="">{"".join(elements)}</rdf:Description>'
    return f'<x:xmpmeta xmlns:x="adobe:ns:meta/"><rdf:RDF {namespaces}>{description}</rdf:RDF></x:xmpmeta>'.encode()


def is_panorama(image: Image.Image) -> bool:
    """Whether an *image* is marked as a 360° photograph."""
    return bool(_xmp_texts(image, "GPano:ProjectionType"))


def _stored_texts(image: Image.Image, field: _FieldNames) -> Iterator[list[str]]:
    """Yields the texts of a *field* in each kind of metadata, the most reliable first."""
    chunks = getattr(image, "text", {})  # also reads the metadata behind the pixels of a PNG
    yield _xmp_texts(image, field.xmp)
    yield [chunks.get(field.png, "")]
    with suppress(SyntaxError, OSError, TypeError, ValueError):  # damaged
        stored = (IptcImagePlugin.getiptcinfo(cast("ImageFile", image)) or {}).get((2, field.iptc)) or []
        yield [_decode_iptc(text) for text in (stored if isinstance(stored, list) else [stored]) if text]
    with suppress(SyntaxError, TypeError, ValueError):
        yield [bytes(image.getexif().get(field.windows or 0, b"")).decode("utf-16-le")]


def _xmp_texts(image: Image.Image, name: str) -> list[str]:
    """The values of a property of XMP, which is an element or an attribute."""
    try:
        root = ElementTree.fromstring(image.info.get("xmp", b"").rstrip(b"\0 "))
    except ElementTree.ParseError, AttributeError, LookupError, ValueError:  # missing or damaged
        return []
    prefix, _, local_name = name.partition(":")
    tag, texts = f"{{{_NAMESPACES[prefix]}}}{local_name}", []
    for description in root.iterfind(".//rdf:RDF/rdf:Description", _NAMESPACES):
        texts += [description.get(tag, ""), *(text for own in description.iterfind(tag) for text in own.itertext())]
    return [text for text in texts if text.strip()]


def _decode_iptc(text: bytes) -> str:
    """A text of IPTC. Old programs write Latin-1."""
    try:
        return text.decode()
    except UnicodeDecodeError:
        return text.decode("latin-1")


def _escape_for_xml(texts: list[str]) -> list[str]:
    """The *texts* that are not empty, as content of XML."""
    joined = "\0".join(texts)[:_MAX_LENGTH]
    printable = ("".join(filter(str.isprintable, " ".join(text.split()))) for text in joined.split("\0"))
    return [escape(text) for text in printable if text]
