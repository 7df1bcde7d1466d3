#!/usr/bin/env bash
# The secure directories and the backup that a release wrote give the results that it gave (tests/released/0.*).
# RELEASES names the folders.
# needs: time; quicker: test_released_formats.c
# long data-of-older: RELEASES='0.6.0 0.7.0 0.8.0 0.9.0'
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
same=$here/../released/same
cd "$work" || exit 1
mkdir earlier current
free_ports 5

for release in ${RELEASES:-0.10.0 0.11.0}; do
    pinned=$here/../released/$release
    xz -dc "$pinned/results.json.xz" >earlier/open
    "$same/record.py" "$consens" "$work/open" "$(IFS=, && echo "${ports[*]}")" "$pinned/open.txt" >current/open
    is "$release: both directories and the backup open" 0 $?
    # A difference from a later release is one from this release too.
    mapfile -t later < <(printf '%s\n' "$pinned"/../0.*/differences.txt | sort -V | sed "0,\\|/$release/differences|d")
    "$same/compare.py" "$pinned/differences.txt" earlier current "${later[@]}"
    is "$release: all differences are on the list" 0 $?
done
