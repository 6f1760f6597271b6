"""Entry point of the command line. Errors, interrupts and missing packages become one line."""

import os
import re
import sys
import warnings
from collections.abc import Sequence

from gsanet.cli.standard_streams import protect_standard_streams, show_without_console
from gsanet.utils.extras import install_hint
from gsanet.utils.startup import stop_signal


def main() -> None:
    """Runs the command line. The exit code is 1 after an error of the user, 130 after Ctrl-C, 143 after SIGTERM.

    If the reader of stdout has exited (``head``), the command does its work silently, and the exit code is 141.
    """
    protect_standard_streams()
    try:
        code = _run() or _print_code()
    except (KeyboardInterrupt, Exception) as error:
        if not stop_signal.has_caused(error):
            show_without_console(f"{type(error).__name__}: {error}")
            raise
        code = stop_signal.code or 130
        _print_error("stopped")
    finally:
        stop_signal.running = False
    if stop_signal.code:
        exec("")  # resets a flag of Python, which would otherwise replace the exit code by the signal
    sys.exit(code)


def _run() -> int | str | None:
    """Imports and runs the command. Returns the exit code."""
    # Imported here: these imports take most of the start, and a missing package is reported below.
    from gsanet.cli.app import app
    from gsanet.cli.commands import register
    from gsanet.utils.errors import GsanetError, Interrupted
    from gsanet.utils.files import DISK_ERRORS
    from gsanet.utils.processes import thread_count

    # The stages of a clip run side by side already, and idle threads of OpenCV spin.
    os.environ.setdefault("OPENCV_FOR_THREADS_NUM", str(max(1, thread_count() // 2)))
    sys.argv[1:] = map(_with_path, sys.argv[1:])
    warnings.filterwarnings("ignore", module=r"PIL\.")  # about large images and unusual metadata
    try:
        register(sys.argv[1:])
        stop_signal.running = True
        app(windows_expand_args=False)  # take[1].jpg is a name. The commands expand patterns that name no file
    except GsanetError as error:
        _print_error(str(error))
        return error.code if isinstance(error, Interrupted) else 1
    except ModuleNotFoundError as error:
        message = missing_package(error, sys.argv[1:])
        if message is None:
            raise
        _print_error(message, prefix="")
        return 1
    except SystemExit as error:
        if error.code != 130:
            return error.code
        _print_error("stopped")  # Typer has caught the interrupt and prints nothing
        return stop_signal.code or 130
    except OSError as error:
        if error.filename is not None:
            _print_error(f"cannot open {os.fsdecode(error.filename)}: {error.strerror}")
        elif error.errno in DISK_ERRORS:
            _print_error(f"cannot write to the disk: {error.strerror}")
        else:
            raise
        return 1
    except MemoryError:
        has_resolution = any(word.partition("=")[0] == "--resolution" for word in sys.argv)
        advice = "a smaller --resolution" if has_resolution else "smaller frames, a smaller --size or fewer --jobs"
        _print_error(f"out of memory: use {advice}")
        return 1
    except RuntimeError as error:
        if "start new thread" not in str(error):
            raise
        _print_error("the system allows no more threads: raise its limit of processes or memory")
        return 1
    return 0


def _with_path(word: str) -> str:
    """An argument with the path that it means (:func:`gsanet.utils.paths.find_path`)."""
    from gsanet.utils.paths import find_path

    option, equals, value = word.partition("=") if word.startswith("--") else ("", "", word)
    # The command prompt of Windows does not remove single quotes.
    path = find_path(re.sub(r"^'(.+)'$", r"\1", value))
    if path.startswith("-") and "." in path and os.path.exists(path):  # noqa: PTH110 - pathlib is a slow import
        path = f"./{path}"  # a file, not an option
    return f"{option}{equals}{path}"


def _print_code() -> int:
    """Exit code of a successful command: 0 if its output was printed."""
    error: OSError | None = getattr(sys.stdout, "error", None)  # of a SafeStream
    if error is None:
        return 0
    if isinstance(error, BrokenPipeError):
        return 141
    _print_error(f"cannot print to standard output: {error.strerror}. The command itself has finished")
    return 1


def _print_error(message: str, prefix: str = "gsanet: ") -> None:
    """Prints one line on stderr."""
    line = message.replace("\n", "\\n")  # names of files may contain line breaks
    print(f"{prefix}{line}", file=sys.stderr)
    show_without_console(line)


EXTRAS = {
    "hub": ("huggingface_hub",),
    "torch": ("torch", "torchvision", "timm"),
    "train": ("lightning_fabric", "lightning_utilities", "tensorboard", "tomli_w"),
    "mit": ("segmentation_models_pytorch",),
    "export": ("onnx", "onnx_ir", "onnxscript"),
    "heif": ("pillow_heif",),
    "sam2": ("transformers",),
    "ray": ("fsspec", "ray"),
}
"""Extra of gsanet -> modules that it installs."""


def missing_package(error: ModuleNotFoundError, argv: Sequence[str]) -> str | None:
    """Install hint for an optional package; None for any other module, which is a bug.

    Args:
        argv: command line without the program.
    """
    module = (error.name or "").partition(".")[0]
    extra = next((extra for extra, modules in EXTRAS.items() if module in modules), None)
    if extra is None:
        return None
    command = next((word for word in argv if not word.startswith("-")), "")
    if extra == "torch":  # the extra of the command includes torch
        extra = {"pretrain": "train", "train": "train", "export": "export"}.get(command, extra)
    return f"{' '.join(filter(None, ('gsanet', command)))} needs {module.replace('_', '-')}: {install_hint(extra)}"
