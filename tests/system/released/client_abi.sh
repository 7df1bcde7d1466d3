#!/usr/bin/env bash
# A program that was compiled with a released client.h finds its functions, constants and fields in this libconsens.
# needs: releases
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
export LC_ALL=C
released=$here/../released
pinned=$released/client-abi.txt

"$released/client_abi.py" "$here/../../include/consens/client.h" | sort -u >"$work/current"
is 'each pinned name keeps its value or place' '' "$(comm -23 "$pinned" "$work/current")"
is 'each name is pinned' '' "$(comm -13 "$pinned" "$work/current")"
"$released/last.sh" file include/consens/client.h >"$work/client.h" &&
    "$released/client_abi.py" "$work/client.h" >"$work/earlier" && [ -s "$work/earlier" ]
is 'the header of the last release is read' 0 $?
is '... and all its names are pinned' '' "$(sort -u "$work/earlier" | comm -13 "$pinned" -)"
