"""The installer and the installed program under Wine, in this order. ``make test-windows`` runs this file."""

import os
import shutil
import subprocess
import sys
import time
from pathlib import Path

import httpx
import pytest
from desktop_helpers import download_and_quit, open_result
from page_helpers import DONE, drop, wait_until

from gsanet import __version__

ROOT = Path(__file__).parents[2]
WINE, DRIVE = ROOT / "installer" / "wine.sh", ROOT / "build" / "wine" / "drive_c"
FOLDER = DRIVE / "Meine Programme" / "Fähre"
PYTHON = FOLDER / "gsanet-python" / "python.exe"


def wine(*arguments, **options):
    return subprocess.run([WINE, *arguments], stdout=subprocess.PIPE, text=True, errors="replace", **options)


def install(downloads):
    return wine(downloads / "setup.exe", "/S", "/D=C:\\Meine", "Programme\\Fähre").returncode  # /D takes no quotes


def stored(name):
    return next(DRIVE.glob(f"users/*/AppData/Local/gsanet/jobs/{name}"), None)


def wait_for(condition):
    end = time.monotonic() + 200
    while not (value := condition()):
        assert time.monotonic() < end
        time.sleep(0.5)
    return value


def start_from_menu():
    """Returns the process and the address of the app."""
    if port := stored("port"):
        port.unlink()
    (shortcut,) = DRIVE.glob("users/*/AppData/Roaming/**/gsanet.lnk")
    process = subprocess.Popen([WINE, "start", "/wait", "/unix", shortcut])
    address = f"http://127.0.0.1:{wait_for(lambda: stored('port')).read_text()}"
    httpx.get(f"{address}/v1/app", timeout=200).raise_for_status()
    return process, address


@pytest.fixture(scope="module")
def downloads(tmp_path_factory):
    shutil.rmtree(DRIVE.parent, ignore_errors=True)
    folder = tmp_path_factory.mktemp("downloads")
    assert shutil.copy(ROOT / "dist" / f"gsanet-{__version__}-setup.exe", folder / "setup.exe").stat().st_size < 200e6
    yield folder
    wine("wineboot", "--kill")


def test_a_damaged_wheel_leaves_nothing(downloads):
    (wheel,) = (ROOT / "build" / "windows").glob("av-*.whl")
    (downloads / wheel.name).write_bytes(wheel.read_bytes() + b"changed")
    assert install(downloads) and not FOLDER.exists()
    shutil.copy(wheel, downloads)


def test_folders_of_the_user_stay(downloads):
    files = [FOLDER / f"gsanet-python{suffix}" / "notes.txt" for suffix in ("", ".old", ".new")]
    for file in files:
        file.parent.mkdir(parents=True)
        file.touch()
    assert install(downloads) and all(file.exists() for file in files)
    shutil.rmtree(FOLDER)


def test_it_adds_the_command_and_open_with(downloads):
    assert install(downloads) == 0
    assert __version__ in wine(PYTHON.with_name("bin") / "gsanet.exe", "--version").stdout
    assert "gsanet-python\\bin" in wine("reg", "query", "HKCU\\Environment").stdout
    assert "gsanet.clip" in wine("reg", "query", "HKCU\\Software\\Classes\\.mp4\\OpenWithProgids").stdout


def test_files_commands_and_the_server(tmp_path):
    uv = [sys.executable, "-m", "uv", "pip", "install", "--python-platform", "windows", "-c", ROOT / "constraints.txt"]
    subprocess.run([*uv, "--target", tmp_path, "pytest"], check=True)
    files = ["windows/on_windows.py", *(f"utils/test_{name}.py" for name in ("text_files", "input_files", "threads"))]
    environment = os.environ | {"PYTHONPATH": f"Z:{tmp_path};Z:{ROOT / 'tests'}"}
    process = wine(
        PYTHON, "-m", "pytest", "--noconftest", "-p", "no:cacheprovider", *files, cwd=ROOT / "tests", env=environment
    )
    assert process.returncode == 0, process.stdout


def test_work_survives_an_update(downloads, browser, tiny_clip):
    process, address = start_from_menu()
    page = browser.new_page(reduced_motion="reduce")
    page.set_default_timeout(200_000)
    page.goto(address)
    drop(page, tiny_clip)
    wait_until(page, DONE)
    assert install(downloads), "a running app is not replaced"
    assert download_and_quit(page).startswith(b"\x1aE") and process.wait(120) == 0
    assert install(downloads) == 0
    process, address = start_from_menu()
    assert download_and_quit(open_result(browser, address)).startswith(b"\x1aE") and process.wait(120) == 0


def test_the_uninstaller_keeps_the_files_of_the_user():
    (FOLDER / "notes.txt").touch()
    wine(FOLDER / "uninstall-gsanet.exe", "/S")
    wait_for(lambda: [path.name for path in FOLDER.iterdir()] == ["notes.txt"])
    assert stored("*/job.json") and not any(DRIVE.glob("users/*/AppData/Roaming/**/gsanet.lnk"))
    assert "gsanet" not in wine("reg", "query", "HKCU\\Environment").stdout
