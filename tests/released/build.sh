#!/usr/bin/env bash
# build.sh RELEASE [debug|release]: builds the program of the last release from
# program-RELEASE.tar.xz, once, and prints its path. The variant `release` is optimized, and has
# libconsens beside the program. Several tests may call this at the same time.
set -eu
cd "$(dirname "$0")/../.."
release=${1:-}
variant=${2:-debug}
sources=tests/released/program-$release.tar.xz
if [ ! -e "$sources" ] || [[ ! $variant =~ ^(debug|release)$ ]]; then
    echo "usage: build.sh RELEASE [debug|release], with RELEASE from" tests/released/program-*.tar.xz >&2
    exit 2
fi
to=$PWD/build/released/$release
program=$to/build/$variant/consens
goals=(program)
[ "$variant" = debug ] || goals=(build/release/libconsens.so.0 program)
mkdir -p "$to"
exec 9>"$to/lock"
flock 9
if [ ! -e "$program" ] || { [ "$variant" = release ] && [ ! -e "$to/${goals[0]}" ]; }; then
    tar -xJf "$sources" -C "$to" --no-same-owner
    env -u MAKEFLAGS -u MAKELEVEL -u WERROR -u LTO \
        make -s -C "$to" -j "${JOBS:-$(nproc)}" VARIANT="$variant" CFLAGS='-g0 -w' \
        "${goals[@]}" >"$to/log" 2>&1 || {
        tail -n 20 "$to/log" >&2
        exit 1
    }
fi
echo "$program"
