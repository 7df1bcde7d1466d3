#!/usr/bin/env bash
# `consens recover` reads the data directories of all released formats (tests/released), and gives their whole state.
# These are the oldest and the newest; FORMATS=all takes those between them too.
# long recover-older: FORMATS=all
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
cd "$work" || exit 1

# Revision and digest of the state, from the head of a backup (src/engine/snapshot/head.c) and from a release's record.
facts() {
    /usr/bin/python3 -S -c '
import json, lzma, struct, sys
with open(sys.argv[1], "rb") as file:
    if sys.argv[1].endswith(".json.xz"):
        found = json.load(lzma.open(file))
        print(found["revision"], found["state_digest"])
    else:
        print("%d %016x%016x" % struct.unpack_from("<QQQ", file.read(4096), 80))' "$1"
}

for archive in "$here"/../released/*/cluster.tar.xz; do
    folder=${archive%/*}
    commit=$(basename "$folder")
    [[ ${FORMATS:-} == all || $commit == ab99a58 || $commit == 194b805 ]] || continue
    rm -rf cluster file
    # Of the zeros that files are prepared with, none is written.
    # shellcheck disable=SC2016 # tar's shell expands it
    tar --no-same-owner -xJf "$archive" cluster/n1 --to-command='mkdir -p "${TAR_FILENAME%/*}" &&
        dd of="$TAR_FILENAME" bs=64K iflag=fullblock conv=sparse status=none'
    "$consens" recover file --data cluster/n1 >out
    is "$commit is recovered" 0 $?
    is "$commit: with its revision and state" "$(facts "$folder/cluster.json.xz")" "$(facts file)"
done
