#!/usr/bin/env bash
# copy_gcc.sh ROOT: gives a Debian root this machine's GCC 16 as /usr/local/bin/gcc, where the image gcc:16 has its own.
set -eu
prefix=$(realpath "$(dirname "$(gcc -print-libgcc-file-name)")/../../../..")
[[ $prefix != /usr && $prefix != /usr/local ]] || { echo "copy_gcc.sh: gcc is installed in $prefix, so it cannot be copied" >&2 && exit 1; }
mkdir -p "$1$prefix"
cp -aT "$prefix" "$1$prefix"
printf '#!/bin/sh\nexec %s --sysroot=/ "$@"\n' "$prefix/bin/$(gcc -dumpmachine)-gcc" >"$1/usr/local/bin/gcc"
chmod 755 "$1/usr/local/bin/gcc"
