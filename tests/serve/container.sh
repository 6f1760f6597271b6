#!/bin/sh
# The steps of the Dockerfile in a clean folder, for machines without a builder; takes minutes, so CI does not run it.
#     sh tests/serve/container.sh [FOLDER]
# Builds the wheel and installs it with the extra serve into a new environment. Starts the command of the container,
# as an unprivileged user if this one is root, and sends it requests.
set -eu
repository=$(cd "$(dirname "$0")/../.." && pwd)
folder=${1:-$(mktemp -d)}
run_as=""
if [ "$(id -u)" = 0 ]; then run_as="setpriv --reuid 65534 --regid 65534 --clear-groups"; fi
# Other users may not run a Python in /root. The first program of setpriv still may, so this one starts a second.
other_users_may_run() { $run_as "$(readlink -f "$1")" -c 'import subprocess, sys; subprocess.check_call([sys.executable, "-c", ""])' 2>/dev/null; }
python=""
for candidate in ${PYTHON:-$(command -v python3) /usr/local/bin/python3 /usr/bin/python3}; do
    if [ -x "$candidate" ] && other_users_may_run "$candidate"; then python=$candidate; break; fi
done
if [ -z "$python" ]; then echo "other users cannot run this Python: set PYTHON to another one" >&2; exit 1; fi
mkdir -p "$folder/src" "$folder/home"
chmod 755 "$folder"
for name in pyproject.toml LICENSE src constraints.txt; do cp -r "$repository/$name" "$folder/src/"; done
"$python" -m venv "$folder/env"
pip="$folder/env/bin/pip --disable-pip-version-check -q"
(cd "$folder/src" && $pip wheel --no-deps --wheel-dir "$folder/wheels" .)
$pip install -c "$folder/src/constraints.txt" "$(echo "$folder"/wheels/*.whl)"
if "$folder/env/bin/python" -c 'import torch' 2>/dev/null; then echo "PyTorch was installed" >&2; exit 1; fi

# The command at the end of the Dockerfile.
command=$(sed -n 's/^CMD \[\(.*\)\]$/\1/p' "$repository/Dockerfile" | tail -n 1 | tr -d '",')
if env -u GSANET_TOKEN "$folder/env/bin/gsanet" ${command#gsanet } 2>/dev/null; then
    echo "the server started without a token" >&2; exit 1
fi
if [ -n "$run_as" ]; then chown 65534:65534 "$folder/home"; fi
cd "$folder/home"
HOME="$folder/home" GSANET_TOKEN=0123456789abcdef0123 $run_as "$folder/env/bin/gsanet" ${command#gsanet } --port 7899 &
server=$!
trap 'kill $server 2>/dev/null || true' EXIT
for i in $(seq 60); do
    "$folder/env/bin/python" -c "import urllib.request as u; print(u.urlopen('http://127.0.0.1:7899/v1/health', timeout=4).read().decode())" 2>/dev/null && break
    [ "$i" = 60 ] && { echo "the server does not answer" >&2; exit 1; }
    sleep 1
done
GSANET_TOKEN=0123456789abcdef0123 "$folder/env/bin/python" "$repository/examples/client.py" http://127.0.0.1:7899 \
    "$repository/src/gsanet/assets/bunny.mp4" "$folder/out" '{"end": 0.2, "save": ["overlay"]}'
test -s "$folder/out/overlay.mp4"
echo "the server runs as user $(ps -o uid= -p $server | tr -d ' '); $(du -sm "$folder/env" | cut -f1) MB"
