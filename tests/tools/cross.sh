#!/usr/bin/env bash
# cross.sh: the program and libconsens build for arm64, with the Makefile's own flags and tools, and
# `make install` copes with a program that does not run here. It needs only the cross compiler:
# the libraries' headers are this machine's, and the libraries themselves are empty stand-ins.
# src/README.md has the real cross build.
. "$(dirname "$0")/../system/lib.sh"
unset MAKEFLAGS MAKELEVEL VARIANT
cross='clang-22 --target=aarch64-linux-gnu'
to=build/arm64-check

mkdir -p $to/empty
for library in zmq czmq civetweb jansson xxhash ssl crypto nghttp2 protobuf-c yaml crypt; do
    printf '!<arch>\n' >"$to/empty/lib$library.a"
done
# Without the optimizer it takes a third of the time, but the compiler does not see ranges.
flags="-O0 -g0 -U_FORTIFY_SOURCE"
flags+=" -idirafter /usr/include -idirafter /usr/include/$(uname -m)-linux-gnu"
make --no-print-directory -j"${JOBS:-$(nproc)}" B=$to CC="$cross" WERROR=1 LTO="${LTO:-1}" CPPFLAGS= CFLAGS="$flags" \
    LDFLAGS="-L$to/empty -Wl,--warn-unresolved-symbols" DESTDIR="$work" PREFIX=/usr COMPLETER=false \
    install >"$work/node-make.log" 2>&1
is 'make install with a cross compiler' 0 $?
for file in bin/consens lib/libconsens.so.0 lib/libconsens.a; do
    like "$file is for arm64" 'Machine: +AArch64' "$(readelf -h "$work/usr/$file" 2>&1)"
done
is 'only symbols of those libraries are missing' '' \
    "$(grep -o 'undefined reference to .*' "$work/node-make.log" | sort -u |
        grep -vE '.(zmq_|z(config|sys|str|chunk)_|mg_|json_|XXH|nghttp2_|protobuf_c_|yaml_|crypt_|[A-Z][A-Z0-9_]+_|SHA1|SHA256|HMAC|a2i_|d2i_|i2d_)')"
like 'it says how to get the completions' 'COMPLETER=' "$(grep "^No completions" "$work/node-make.log")"
is 'and installs no empty ones' '' "$(find "$work/usr" -type f -empty)"
