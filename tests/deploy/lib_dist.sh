# lib_dist.sh: for the tests of the archives that `make dist` has left in build/dist. BUILT names another build/.
# shellcheck shell=bash disable=SC2034 source=tests/system/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../system/lib.sh"
trap 'is "the script runs to its end" 0 $?; finish; exit $?' EXIT
project=$(realpath "$here/../..")
built=$(realpath "${BUILT:-$project/build}")
chmod 755 "$work" # some tests run the program as another user

unpack() { # ARCH: into $work/ARCH
    mkdir "$work/$1" && tar -xzf "$built"/dist/consens-*-linux-"$1".tar.gz -C "$work/$1" --strip-components=1
}
unpack amd64 || exit 1
usual=$consens
consens=$work/amd64/bin/consens

passes() { # WHAT COMMAND...
    "${@:2}"
    is "$1" 0 $?
}
