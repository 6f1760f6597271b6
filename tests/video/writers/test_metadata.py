"""Dates, titles, chapters and timecodes that written files keep of their source."""

from dataclasses import replace
from fractions import Fraction
from xml.etree import ElementTree

import av
import pytest
from films import gray_ramp
from PIL import Image, PngImagePlugin

from gsanet.video.inputs.clip_spec import parse_clip
from gsanet.video.open_clip import open_clip
from gsanet.video.writers.output_file import OutputFile

DATE = "2024-05-31T12:30:45.000000Z"
PLACE = "+52.5200+013.4050/"


def write_tagged(path, tags, chapters=(), options=None):
    """Write two seconds of video with 25 frames per second. A chapter is (start, end, title)."""
    with av.open(str(path), "w", container_options=options or {}) as container:
        stream = container.add_stream("mpeg2video" if path.suffix == ".mxf" else "mpeg4", rate=25)
        stream.codec_context.width, stream.codec_context.height = 96, 64
        container.metadata.update(tags)
        if chapters:
            container.set_chapters(
                [
                    {"id": i, "start": start, "end": end, "time_base": Fraction(1), "metadata": {"title": title}}
                    for i, (start, end, title) in enumerate(chapters)
                ]
            )
        for image in gray_ramp(50):
            container.mux(stream.encode(av.VideoFrame.from_ndarray(image, format="rgb24")))
        container.mux(stream.encode(None))
    return path


def copy(clip, path, **options):
    """Writes all frames of *clip*, and returns the tags and chapters of the new file."""
    with OutputFile(path, clip, **options) as file:
        for frame in clip:
            file.write(frame.image, frame.time)
    with av.open(str(path)) as container:
        chapters = [
            (*(float(chapter[side] * chapter["time_base"]) for side in ("start", "end")), chapter["metadata"]["title"])
            for chapter in container.chapters()
        ]
        return {name.lower(): text for name, text in container.metadata.items()}, chapters


@pytest.mark.parametrize("source", ["phone.mp4", "film.mkv", "camera.mov"])
@pytest.mark.parametrize("target", ["out.mp4", "out.webm", "out.mov", "out.mkv"])
def test_date_title_and_author_are_copied(tmp_path, source, target):
    kept = {"creation_time": DATE, "title": "Garden", "artist": "Jürgen 🐰", "copyright": "© Jürgen"}
    source = write_tagged(tmp_path / source, {**kept, "comment": "private"})
    tags, _ = copy(open_clip(source), tmp_path / target)
    assert kept.items() <= tags.items() and "comment" not in tags


def test_the_date_of_an_mxf_file(tmp_path):
    source = write_tagged(tmp_path / "camera.mxf", {"creation_time": DATE})
    assert copy(open_clip(source), tmp_path / "out.mp4")[0]["creation_time"] == DATE


def test_an_iphone_has_its_date_in_a_tag_of_its_own(tmp_path):
    """An edited video has the time of the export as ``creation_time``."""
    apple = "com.apple.quicktime."
    tags = {f"{apple}creationdate": "2024-05-31T14:30:45+0200", f"{apple}location.ISO6709": PLACE}
    options = {"movflags": "use_metadata_tags"}
    source = write_tagged(tmp_path / "edited.mov", {"creation_time": "2025-01-01T00:00:00Z", **tags}, options=options)
    copied, _ = copy(open_clip(source), tmp_path / "out.mp4")
    assert (copied["creation_time"], copied["date"]) == (DATE, "2024-05-31T14:30:45+0200")
    assert PLACE not in copied.values()


def open_with_location(path):
    clip = open_clip(path)
    clip.keep_location = True
    return clip


@pytest.mark.parametrize("target", ["out.mp4", "out.mov", "out.webm"])
def test_the_location_is_copied_on_request_only(tmp_path, target):
    source = write_tagged(tmp_path / "phone.mp4", {"location": PLACE, "title": "Garden"})
    assert not any("location" in name for name in copy(open_clip(source), tmp_path / target)[0])
    assert copy(open_with_location(source), tmp_path / target)[0]["location"] == PLACE


@pytest.mark.parametrize("target", ["out.mp4", "out.webm", "out.mov"])
@pytest.mark.parametrize(
    ("part", "expected"),
    [
        ({}, [(0, 1, "One"), (1, 2, "Two")]),
        ({"start": 0.6}, [(0, 0.4, "One"), (0.4, 1.4, "Two")]),
        ({"start": 1.2, "end": 1.6}, [(0, 0.4, "Two")]),
        ({"end": 0.8, "every": 2}, [(0, 0.8, "One")]),
    ],
)
def test_chapters_of_a_time_range(tmp_path, target, part, expected):
    source = write_tagged(tmp_path / "film.mkv", {}, [(0, 1, "One"), (1, 2, "Two")])
    _, chapters = copy(open_clip(source, **part), tmp_path / target)
    assert [title for *_, title in chapters] == [title for *_, title in expected]
    for times, expected_times in zip(chapters, expected, strict=True):
        assert times[:2] == pytest.approx(expected_times[:2], abs=2e-3)


@pytest.mark.parametrize("source", ["photo.jpg", "photo.png", "photo.webp", "photo.heic"])
@pytest.mark.parametrize("target", ["out.png", "out.jpg", "out.webp"])
def test_photographs_keep_their_capture_time(tmp_path, source, target):
    if source.endswith("heic"):
        pytest.importorskip("pillow_heif").register_heif_opener()
    exif = Image.Exif()
    exif[0x0132], exif[0x010F], exif[0x0112] = "2024:06:01 08:00:00", "Cam", 6
    exif[0x8298] = "© Jürgen".encode()
    dates = {0x9003: "2024:05:31 12:30:45", 0x9011: "+02:00", 0x9291: "123"}
    place = {1: "N", 2: (52.0, 31.0, 12.0)}
    exif.get_ifd(0x8769).update({**dates, 0xA431: "serial number"})
    exif.get_ifd(0x8825).update(place)
    Image.new("RGB", (64, 48)).save(tmp_path / source, exif=exif)
    for open_source, expected in ((open_clip, {}), (open_with_location, place)):
        clip = open_source(tmp_path / source)
        with OutputFile(tmp_path / target, clip) as file:
            for frame in clip:
                file.write(frame.image, frame.time)
        with Image.open(tmp_path / target) as image:
            written = image.getexif()
        assert written[0x0132] == "2024:06:01 08:00:00" and not {0x010F, 0x0112} & set(written)
        assert written[0x8298].encode("latin-1").decode() == "© Jürgen"
        assert written.get_ifd(0x8769) == dates
        assert written.get_ifd(0x8825) == expected


@pytest.mark.parametrize(
    ("part", "fps", "expected"),
    [
        ({}, None, "10:20:30:24"),
        ({"every": 2}, None, "10:20:30:12"),
        ({"every": 2, "start": 0.04}, None, "10:20:31:00"),
        ({}, 50, "10:20:30:48"),
        ({}, 240, "10:20:30:230"),
        ({"every": 5}, 24, "10:20:30:23"),
    ],
)
def test_a_timecode_counts_the_frames_of_the_written_video(tmp_path, part, fps, expected):
    clip = open_clip(write_tagged(tmp_path / "camera.mov", {"timecode": "10:20:30:24"}), **part)
    copy(clip, tmp_path / "out.mov", fps=fps and Fraction(fps))
    assert open_clip(tmp_path / "out.mov").timecode == expected


def test_the_name_of_a_clip_carries_the_choice_of_the_user(tmp_path):
    spec = parse_clip(write_tagged(tmp_path / "phone.mp4", {"location": PLACE}))
    assert open_clip(replace(spec, keep_location=True)).keep_location and not open_clip(spec).keep_location


TITLE, AUTHOR, RIGHTS = "Tom & <Jerry>", "Jürgen 🐰", "© Studio"
XMP = f"""<?xpacket begin="\ufeff"?><x:xmpmeta xmlns:x="adobe:ns:meta/">
<rdf:RDF xmlns:rdf="http://www.w3.org/1999/02/22-rdf-syntax-ns#">
<rdf:Description xmlns:dc="http://purl.org/dc/elements/1.1/" xmlns:exif="http://ns.adobe.com/exif/1.0/"
    exif:GPSLatitude="52,31.2N" exif:DateTimeOriginal="2024-05-31T12:30:45">
  <dc:title><rdf:Alt><rdf:li xml:lang="x-default">Tom &amp; &lt;Jerry></rdf:li></rdf:Alt></dc:title>
  <dc:creator><rdf:Seq> <rdf:li>{AUTHOR}</rdf:li> <rdf:li>Erika</rdf:li> </rdf:Seq></dc:creator>
  <dc:rights><rdf:Alt><rdf:li xml:lang="x-default">{RIGHTS}</rdf:li></rdf:Alt></dc:rights>
</rdf:Description></rdf:RDF></x:xmpmeta><?xpacket end="w"?>""".encode()


def png_texts(texts):
    chunks = PngImagePlugin.PngInfo()
    for name, text in texts.items():
        chunks.add_text(name, text)
    return chunks


def written_credits(source, target):
    """Copies a photo. Returns the texts in the XMP of the copy, and the warnings."""
    clip = open_clip(source)
    with OutputFile(target, clip) as file:
        file.write(next(iter(clip)).image, 0)
    with Image.open(target) as image:
        xmp = image.info.get("xmp")
    return [*ElementTree.fromstring(xmp).itertext()] if xmp else [], clip.warnings


@pytest.mark.parametrize("source", ["photo.jpg", "photo.png", "photo.webp", "photo.tif"])
@pytest.mark.parametrize("target", ["out.png", "out.jpg", "out.webp"])
def test_photographs_keep_their_credits_in_xmp_but_not_the_location(tmp_path, source, target):
    chunks = png_texts({"XML:com.adobe.xmp": XMP.decode()})
    Image.new("RGB", (64, 48)).save(tmp_path / source, xmp=XMP, pnginfo=chunks, tiffinfo={700: XMP})
    texts, _ = written_credits(tmp_path / source, tmp_path / target)
    assert texts == [TITLE, AUTHOR, "Erika", RIGHTS, "2024-05-31T12:30:45"]
    assert b"52,31" not in (tmp_path / target).read_bytes()


def test_credits_in_the_texts_of_a_png(tmp_path):
    chunks = png_texts({"Title": TITLE, "Author": AUTHOR, "Copyright": RIGHTS, "Comment": "private"})
    Image.new("RGB", (64, 48)).save(tmp_path / "a.png", pnginfo=chunks)
    assert written_credits(tmp_path / "a.png", tmp_path / "b.jpg") == ([TITLE, AUTHOR, RIGHTS], [])


def test_credits_of_windows_beside_damaged_xmp(tmp_path):
    exif = Image.Exif()
    exif[0x9C9B], exif[0x9C9D] = (f"{text}\0".encode("utf-16-le") for text in (TITLE, AUTHOR))
    Image.new("RGB", (64, 48)).save(tmp_path / "a.jpg", exif=exif, xmp=XMP[:300])
    assert written_credits(tmp_path / "a.jpg", tmp_path / "b.png") == ([TITLE, AUTHOR], [])


def test_credits_in_iptc(tmp_path):
    fields = {5: TITLE.encode(), 80: AUTHOR.encode(), 116: RIGHTS.encode("latin-1"), 90: b"Berlin"}
    records = b"".join(bytes([0x1C, 2, tag]) + len(text).to_bytes(2) + text for tag, text in fields.items())
    segment = b"Photoshop 3.0\08BIM\4\4\0\0" + len(records).to_bytes(4) + records
    Image.new("RGB", (64, 48)).save(tmp_path / "a.jpg", extra=b"\xff\xed" + (len(segment) + 2).to_bytes(2) + segment)
    assert written_credits(tmp_path / "a.jpg", tmp_path / "b.png") == ([TITLE, AUTHOR, RIGHTS], [])


def test_a_long_text_fits_into_a_jpeg(tmp_path):
    chunks = png_texts(dict.fromkeys(("Title", "Author", "Copyright"), "&" * 70_000))
    Image.new("RGB", (64, 48)).save(tmp_path / "a.png", pnginfo=chunks)
    assert written_credits(tmp_path / "a.png", tmp_path / "b.jpg")[0] == ["&" * 2000] * 3


def test_a_warning_names_the_lost_mark_of_a_360_photo(tmp_path):
    mark = b'xmlns:GPano="http://ns.google.com/photos/1.0/panorama/" GPano:ProjectionType="equirectangular" exif:GPS'
    Image.new("RGB", (64, 32)).save(tmp_path / "a.jpg", xmp=XMP.replace(b"exif:GPS", mark))
    assert "360°" in written_credits(tmp_path / "a.jpg", tmp_path / "b.jpg")[1][0]


def test_a_warning_names_the_lost_mark_of_a_360_video(tmp_path):
    flat = open_clip(write_tagged(tmp_path / "flat.mp4", {}))
    tags = {"Spherical": "true", "Stitched": "true", "StitchingSoftware": "none", "ProjectionType": "equirectangular"}
    xml = "".join(f"<GSpherical:{name}>{text}</GSpherical:{name}>" for name, text in tags.items())
    box = b"uuid" + bytes.fromhex("ffcc8263f8554a938814587a02521fdd") + xml.encode()
    data = bytearray(flat.path.read_bytes())
    for parent in (b"moov", b"trak"):  # both grow by the new box, which follows the others in the track
        start = data.rindex(parent) - 4
        end = start + int.from_bytes(data[start : start + 4])
        data[start : start + 4] = (end - start + len(box) + 4).to_bytes(4)
    (tmp_path / "round.mp4").write_bytes(data[:end] + (len(box) + 4).to_bytes(4) + box + data[end:])
    marked = open_clip(tmp_path / "round.mp4")
    for clip in (flat, marked):
        copy(clip, tmp_path / "out.mp4")
    assert not flat.warnings and "lacks its 360° mark" in marked.warnings[0]
