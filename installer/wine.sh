#!/usr/bin/env bash
# Runs a Windows program in Debian's Wine 8, whose prefix it sets up in build/wine: installer/wine.sh PROGRAM ARGUMENTS
set -euo pipefail
WINEPREFIX=$(cd "$(dirname "$0")/.." && pwd)/build/wine
# Wine lacks functions of these libraries, which NumPy and Python's _wmi need. Python brings Microsoft's own.
native=ucrtbase,msvcp140,msvcp140_1,vcruntime140,vcruntime140_1,concrt140
export WINEPREFIX WINEDEBUG=-all LC_ALL=C.UTF-8
export WINEDLLOVERRIDES="_wmi.pyd,mscoree,mshtml,winedbg.exe,winemenubuilder.exe=d;$native=n,b"

# Packages in Rust need ProcessPrng, which Wine lacks, too.
random=$WINEPREFIX/drive_c/windows/system32/bcryptprimitives.dll
if [ ! -f "$random" ]; then
    mkdir -p "$WINEPREFIX"
    { wine wineboot --init && wine winecfg -v win10; } >/dev/null 2>&1
    printf 'EXPORTS\nProcessPrng=advapi32.SystemFunction036\n' >"$WINEPREFIX/random.def"
    x86_64-w64-mingw32-ld --shared -e 0 "$WINEPREFIX/random.def" -o "$random"
fi
wine "$@" </dev/null 2>&1 | cat  # Python for Windows cannot use a file of Linux as a standard stream
