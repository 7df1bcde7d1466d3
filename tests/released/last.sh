#!/usr/bin/env bash
# last.sh WHAT: tells the tests about the last release. src/base/level.h names it, and last-program.tar.xz has its sources.
#
#   version, level, commit   prints that
#   file PATH                prints one of its source files
#   program [release]        builds it once, and prints its path; with `release`, optimized and with libconsens beside it
#
# Several tests may call this at the same time.
set -eu
cd "$(dirname "$0")/../.."
sources=tests/released/last-program.tar.xz

commit() { git get-tar-commit-id < <(xz -dc $sources 2>/dev/null); }
version() { sed -n 's/^#define RELEASE_OLDEST_PEER "\(.*\)"/\1/p' src/base/level.h; }

build() { # VARIANT
    local to goals=(program)
    to=$PWD/build/released/$(version)
    [ "$1" = debug ] || goals=(build/release/libconsens.so.0 program)
    mkdir -p "$to"
    exec 9>"$to/lock"
    flock 9
    if [ ! -e "$to/build/$1/consens" ] || { [ "$1" = release ] && [ ! -e "$to/${goals[0]}" ]; }; then
        tar -xJf $sources -C "$to" --no-same-owner
        if ! grep -qF "RELEASE_VERSION \"$(version)\"" "$to/src/base/level.h"; then
            echo "$sources is not of release $(version): see tests/released/README.md" >&2
            exit 1
        fi
        env -u MAKEFLAGS -u MAKELEVEL -u WERROR -u LTO \
            make -s -C "$to" -j "${JOBS:-$(nproc)}" VARIANT="$1" CFLAGS='-g0 -w' "${goals[@]}" >"$to/log" 2>&1 || {
            tail -n 20 "$to/log" >&2
            exit 1
        }
    fi
    echo "$to/build/$1/consens"
}

case $* in
version) version ;;
level) sed -n 's/^ *LEVEL_BASE = \([0-9]*\),.*/\1/p' src/base/level.h ;;
commit) commit ;;
'file '*) tar -xOf $sources "$2" ;;
program) build debug ;;
'program release') build release ;;
*) echo 'usage: last.sh version | level | commit | file PATH | program [release]' >&2 && exit 2 ;;
esac
