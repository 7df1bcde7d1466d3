#!/usr/bin/env bash
# Runs the tests of the gRPC transport with a newer nghttp2 than Debian 12's, which schedules and limits streams differently.
# NGHTTP2 names a folder with its libnghttp2.so.14; otherwise micromamba installs it into build/nghttp2.
set -eu
cd "$(dirname "$0")/../.."
if [ -z "${NGHTTP2:-}" ]; then
    NGHTTP2=$PWD/build/nghttp2/lib
    if [ ! -e "$NGHTTP2/libnghttp2.so.14" ]; then
        command -v micromamba >/dev/null || { echo "FAIL set NGHTTP2, or install micromamba" && exit 1; }
        micromamba create -qy -p build/nghttp2 -c conda-forge libnghttp2=1.68
    fi
fi
library=$(realpath -e "$NGHTTP2/libnghttp2.so.14")
grep -q nghttp2_option_set_glitch_rate_limit "$library" || { echo "FAIL $library is too old" && exit 1; }
make --no-print-directory unit ONLY='grpc*' >/dev/null # builds them with the system's library
LD_PRELOAD=$library make --no-print-directory unit ONLY='grpc*'
