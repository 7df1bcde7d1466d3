# lib_deps.sh: a copy of the Makefile and of config/deps.sh, which `try` runs as an ordinary user. Its PATH has only chosen
# programs, and `system` says which distribution it sees. The product is not compiled.
# shellcheck shell=bash source=tests/system/lib.sh disable=SC2034 # the tests use the variables
. "$(dirname "$0")/../lib.sh"
repository=$PWD state=$work/state
mkdir -p "$work"/{tree,bin} "$state"/{include,lib,python,root/etc,root/run}
cp -r --parents Makefile config/{deps.sh,scripts/deps,scripts/embed.sh} tests/tests.mk src/base/level.h src/etcd/proto/etcd.proto "$work/tree"
cd "$work/tree" || exit 1

mock() { printf '#!/bin/sh\n%s\n' "$2" >"$work/new" && chmod 755 "$work/new" && mv "$work/new" "$work/bin/$1"; }
real() { for name; do ln -sf "$(type -P "$name")" "$work/bin/$name"; done; }
hide() { for name; do rm -f "$work/bin/$name"; done; }
system() { printf 'ID="%s"\nVERSION_ID="%s"\nID_LIKE="%s"\n' "$1" "${2:-}" "${3:-}" >"$state/root/etc/os-release"; }
real ar ld nm objcopy od awk bash cat cmp curl cut env find flock grep head id jq ldd make mkdir mktemp mv nproc openssl pgrep prlimit \
    rm sed sort tar touch tr true uname xz
user=()
# Not the user of 40_start_errors.sh, which limits that user's processes.
[ "$(id -u)" != 0 ] || { user=(setpriv --reuid=61235 --regid=61235 --clear-groups) && chown -R 61235 "$work"; }

try() { # ARGUMENT... of make: sets $out, its single line $line, and $code
    out=$("${user[@]}" env -u MAKEFLAGS -u MAKELEVEL -u CC -u LTO -u VARIANT SYSTEM_ROOT="$state/root" TMPDIR="$state" PATH="$work/bin" \
        CPATH="$state/include${CPATH:+:$CPATH}" LDFLAGS="-L$state/lib ${LDFLAGS:-}" \
        PYTHONPATH="$state/python${PYTHONPATH:+:$PYTHONPATH}" make -j2 "$@" 2>&1)
    code=$?
    line=${out//$'\n'/ }
}
listed() { sed -En 's/^  ([^(]*) \(.*/\1/p' <<<"$out" | paste -sd ,; }
refuses() { # WHAT, the names in its message
    is "$1: fails, and names Docker once" '2 1' "$code $(grep -c -- '--target static --output' <<<"$out")"
    is '... lists what is missing' "$2" "$(listed)"
}
