"""Archives and folders are read in the same way, and unsafe or damaged ones are errors."""

import io
import stat
import tarfile
import zipfile
from pathlib import Path

import pytest
from downloads import as_folder, as_tar, as_zip, write_download

from gsanet.prepare.archive import open_archives
from gsanet.utils.errors import GsanetError

FILES = {"A/b/one.txt": b"first\n", "A/two.bin": b"\0" * 700, "A/c.png": b"no image"}


@pytest.mark.parametrize("form", ["zip", "tar", "tar.gz", "tar.bz2", "tar.xz", "folder"])
def test_all_formats_have_the_same_entries(form, tmp_path):
    path = write_download(FILES, form, tmp_path, "Download-1.0")
    with open_archives([path], tmp_path) as source:
        entries = {str(entry): entry for entry in source.entries}
        assert set(entries) == {f"Download-1.0/{name}" for name in FILES}
        assert [entries[f"Download-1.0/{name}"].read() for name in FILES] == list(FILES.values())
        # Entries can be read again and in any order, also in a compressed tar.
        assert entries["Download-1.0/A/b/one.txt"].read() == b"first\n"
        assert entries["Download-1.0/A/two.bin"].size == 700
        assert (entries["Download-1.0/A/c.png"].stem, entries["Download-1.0/A/c.png"].suffix) == ("c", ".png")
    assert sorted(p.name for p in tmp_path.iterdir()) == [path.name], "no temporary folder is left"


def test_several_inputs_are_combined(tmp_path):
    archive, folder = as_zip({"a.txt": b"1"}, tmp_path / "x.zip"), as_folder({"b.txt": b"2"}, tmp_path / "y")
    with open_archives([archive, folder]) as source:
        assert [str(entry) for entry in source.entries] == ["x/a.txt", "y/b.txt"]


def test_system_files_are_skipped(tmp_path):
    files = {"__MACOSX/A/._c.png": b"", "A/.DS_Store": b"", "A/._c.png": b"", "./A/c.png": b"x"}
    files |= {"A/.ipynb_checkpoints/c-checkpoint.png": b"x", "A/@eaDir/c.png/SYNOPHOTO_THUMB_M.png": b"x"}
    with open_archives([as_zip(files, tmp_path / "x.zip")]) as source:
        assert [str(entry) for entry in source.entries] == ["x/A/c.png"]


@pytest.mark.parametrize("name", ["../evil.png", "/etc/evil.png", "A/../../evil.png", "C:\\evil.png", "..\\evil.png"])
@pytest.mark.parametrize("form", ["zip", "tar", "tar.gz"])
def test_no_file_is_written_outside_the_temporary_folder(name, form, tmp_path):
    (tmp_path / "scratch").mkdir()
    path = write_download({"A/good.png": b"", name: b"evil"}, form, tmp_path, "bad")
    before = sorted(tmp_path.iterdir())
    try:
        with open_archives([path], tmp_path / "scratch") as source:
            assert "bad/A/good.png" in map(str, source.entries)
            (unpacked,) = (tmp_path / "scratch").iterdir()
            assert not list(tmp_path.glob("evil*")) and not list((tmp_path / "scratch").glob("evil*"))
            assert {path.name for path in unpacked.iterdir()} == {".gsanet-lock", ".gsanet-temporary", "files"}
    except GsanetError as error:
        assert "bad" in str(error) and "evil" in str(error)
    assert sorted(tmp_path.iterdir()) == before


def test_links_out_of_an_archive_are_not_followed(tmp_path):
    (tmp_path / "secret").write_bytes(b"secret")
    with zipfile.ZipFile(tmp_path / "l.zip", "w") as archive:
        member = zipfile.ZipInfo("A/link")
        member.external_attr = (stat.S_IFLNK | 0o777) << 16
        archive.writestr(member, str(tmp_path / "secret"))
    with open_archives([tmp_path / "l.zip"]) as source:
        assert source.entries[0].read() != b"secret"
    for kind in (tarfile.SYMTYPE, tarfile.LNKTYPE):
        with tarfile.open(tmp_path / "l.tar", "w") as archive:
            link = tarfile.TarInfo("A/link")
            link.type, link.linkname = kind, "../../../../secret"
            archive.addfile(link)
        with pytest.raises(GsanetError, match=r"l\.tar"), open_archives([tmp_path / "l.tar"]):
            pass


@pytest.mark.parametrize("form", ["zip", "tar", "tar.gz"])
def test_truncated_archive_is_an_error(form, tmp_path):
    path = write_download({f"A/{i}.bin": bytes(range(256)) * 40 for i in range(4)}, form, tmp_path, "cut")
    data = path.read_bytes()
    path.write_bytes(data[: len(data) // 2])
    with (
        pytest.raises(GsanetError, match=r"cut\.\S+ is damaged or incomplete.*download it again") as caught,
        open_archives([path]),
    ):
        pass
    assert "\n" not in str(caught.value)


def test_damaged_file_does_not_spoil_the_others(tmp_path):
    path = tmp_path / "x.zip"
    with zipfile.ZipFile(path, "w", zipfile.ZIP_STORED) as archive:
        archive.writestr("A/one.bin", b"0123456789" * 20)
        archive.writestr("A/two.bin", b"whole")
    path.write_bytes(path.read_bytes().replace(b"0123456789", b"0123456780", 1))
    with open_archives([path]) as source:
        assert [entry.read() for entry in source.entries] == [b"", b"whole"]


def test_damaged_file_with_a_path_outside_is_an_error(tmp_path):
    (tmp_path / "kept.txt").write_bytes(b"mine")
    path = as_zip({"../../kept.txt": b"0123456789" * 20}, tmp_path / "x.zip")
    content = path.read_bytes()
    crc = content.index(b"PK\x01\x02") + 16
    path.write_bytes(content[:crc] + b"\0\0\0\0" + content[crc + 4 :])
    with pytest.raises(GsanetError, match=r"x\.zip is damaged"), open_archives([path], tmp_path):
        pass
    assert (tmp_path / "kept.txt").read_bytes() == b"mine"


def test_huge_file_is_an_error_before_it_is_unpacked(tmp_path, monkeypatch):
    monkeypatch.setattr("gsanet.prepare.archive.MAX_ANNOTATION_BYTES", 100)
    path = as_zip({"A/small.png": b"x", "A/huge.png": b"0" * 101}, tmp_path / "x.zip")
    with pytest.raises(GsanetError, match=r"x\.zip: A/huge\.png is larger than"), open_archives([path]):
        pass


def test_other_files_are_errors(tmp_path):
    (tmp_path / "notes.doc").write_bytes(b"hello")
    (tmp_path / "empty.zip").write_bytes(b"")
    for path, message in (
        (tmp_path / "gone.zip", "no such file or folder"),
        (tmp_path / "notes.doc", "neither a folder nor an archive"),
        (tmp_path / "empty.zip", "damaged or incomplete"),
    ):
        with pytest.raises(GsanetError, match=message), open_archives([path]):
            pass


def test_encrypted_zip_is_an_error(tmp_path):
    data = io.BytesIO()
    with zipfile.ZipFile(data, "w") as archive:
        archive.writestr("a.bin", b"x")
    raw = bytearray(data.getvalue())
    raw[raw.index(b"PK\x01\x02") + 8] |= 1  # the flag in the central directory
    (tmp_path / "e.zip").write_bytes(raw)
    with pytest.raises(GsanetError, match=r"e\.zip.*encrypted"), open_archives([tmp_path / "e.zip"]):
        pass


def test_unsupported_zip_compression_is_an_error(tmp_path):
    raw = bytearray(as_zip({"a.bin": b"x" * 99}, tmp_path / "d.zip").read_bytes())
    raw[raw.index(b"PK\x01\x02") + 10] = 9  # Deflate64, which Windows uses for large files
    (tmp_path / "d.zip").write_bytes(raw)
    with pytest.raises(GsanetError, match="pass the folder"), open_archives([tmp_path / "d.zip"]):
        pass


def test_links_in_folders_are_followed_once(tmp_path):
    as_folder({"a/b.txt": b"x"}, tmp_path / "far")
    (tmp_path / "near").mkdir()
    (tmp_path / "near" / "link").symlink_to(tmp_path / "far", target_is_directory=True)
    (tmp_path / "far" / "loop").symlink_to(tmp_path / "far", target_is_directory=True)
    with open_archives([tmp_path / "near"]) as source:
        assert [str(entry) for entry in source.entries] == ["near/link/a/b.txt"]


def test_compressed_tar_is_read_from_several_threads(tmp_path):
    from concurrent.futures import ThreadPoolExecutor

    files = {f"A/{i}.bin": bytes([i]) * (100 + i) for i in range(40)}
    with open_archives([as_tar(files, tmp_path / "x.tar.gz")], tmp_path) as source, ThreadPoolExecutor(8) as pool:
        contents = dict(
            zip(
                [entry.name for entry in source.entries],
                pool.map(lambda entry: entry.read(), source.entries),
                strict=True,
            )
        )
    assert contents == {Path(name).name: data for name, data in files.items()}


def test_names_in_a_zip_of_macos(tmp_path):
    """They are UTF-8 without the flag for it, and umlauts are two characters."""
    path = as_zip({"frames/Mu\u0308ller.jpg": b""}, tmp_path / "clip.zip")
    path.write_bytes(path.read_bytes().replace(b"\x14\0\0\x08", b"\x14\0\0\0"))
    with open_archives([path]) as archive:
        assert [entry.parts for entry in archive.entries] == [("clip", "frames", "M\u00fcller.jpg")]
