#!/usr/bin/env bash
# Builds build/windows on Linux: Python for Windows with gsanet in app/, and the wheel of PyAV beside it.
# It needs micromamba, and uv in the Python of $PYTHON.
set -euo pipefail
cd "$(dirname "$0")/.."
command -v micromamba >/dev/null || { echo "install micromamba: it brings Python for Windows from conda-forge" >&2; exit 1; }
python=${PYTHON:-python3} build=build/windows version=$(cat .python-version)
app=$build/app packages=$build/app/Lib/site-packages

rm -rf "$app" "$build"/*.whl
mkdir -p "$build"
micromamba create --quiet --yes --always-copy --prefix "$PWD/$app" --platform win-64 --channel conda-forge "python=$version"
# lib has the packages without a platform, and collides with Lib. The others serve compilers and Tk.
rm -rf "$app"/{lib,bin,Scripts,include,libs,Library/include,Library/lib,Lib/test,Lib/idlelib,Lib/ensurepip}
find "$app" -name '*.pdb' -delete

"$python" -m pip wheel --quiet --no-deps --wheel-dir "$build" .
"$python" -m pip download --quiet --no-deps --only-binary :all: --platform win_amd64 --python-version $version \
    --require-hashes --requirement installer/pyav.txt --dest "$build"
# Unlike pip, uv evaluates the markers of requirements for Windows.
"$python" -m uv pip install --quiet --python-platform windows --python-version $version --only-binary :all: \
    --link-mode copy --constraint constraints.txt --target "$packages" "$build"/*.whl pip
# The installer fetches PyAV, because its wheel has GPL code. OpenCV's own FFmpeg is not used.
rm -rf "$packages"/{av,av.libs,av-*.dist-info,bin} "$packages"/cv2/opencv_videoio_ffmpeg*.dll

cp installer/{pyav.txt,user_path.py} "$app"
"$python" installer/write_launcher.py "$app"
