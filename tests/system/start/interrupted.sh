#!/usr/bin/env bash
# On a directory that an interrupted procedure of 0.6.0 has left, each command does what 0.6.0 did, except for listed
# corrections. An interrupted procedure of this build leaves the old keys or the new (tests/released/starts/README.md).
# This runs a fixed sample; FAULTS=all runs the whole matrix.
# needs: root
# long interrupted: FAULTS=all
export TMPDIR=/dev/shm
# shellcheck disable=SC2034 # for lib.sh
wants_memory=yes
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
starts=$here/../released/starts
libraries=$PWD/build/starts # /dev/shm may be mounted with noexec
mkdir -p "$libraries" "$work/originals" && cd "$work" || exit 1
for source in "$starts/copies.c" "$here/failing_call.c"; do
    library=$libraries/$(basename "$source" .c).so
    "${CC:-gcc}" -shared -fPIC -o "$library" "$source" -ldl && ln -s "$library" . || exit 1
done
printf 'cluster\n    node\n        n0\n            http = 127.0.0.1:7100\n' >n0.cfg

export ASAN_OPTIONS=verify_asan_link_order=0
if [ -n "${STORE:-}" ]; then
    /usr/bin/python3 -uB "$starts/store.py" "$consens" "$STORE"
    is "$STORE is written" 0 $?
    exit
fi
/usr/bin/python3 -uB "$starts/matrix.py" "$consens" "${FAULTS:-sample}"
is 'each difference is a listed correction, and no keys are lost' 0 $?
