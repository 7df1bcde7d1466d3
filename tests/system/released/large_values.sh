#!/usr/bin/env bash
# Large values reach a follower that changes its release under one leader, on secure links with a realm. Only this
# release reads attachments. The third node is down, so each write needs the follower.
# needs: releases
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/lib_secure.sh
. "$here/lib_secure.sh"
earlier=$("$here/../released/build.sh" f92b13d) || exit 1
export CONSENS_REALM=blue CONSENS_MAX_LEVEL=6
secure_cluster 3
is 'three nodes are ready' 0 $?
leads() { as_root -f -XPOST "$(url "$1")/-/leader?to=n$(($1 + 1))" >/dev/null; }
has_labels() { [ "$(field 0 cluster_level)" = 6 ]; }
until_true 30 has_labels && until_true 30 leads 0
is 'the first one leads' 0 $?

for program in "$consens" "$earlier" "$consens"; do
    kill_nine 1
    consens=$program start 1
    until_true 30 all_ready
    release=$(field 1 version)
    kill_nine 2
    for bytes in 4000 7000 65536 1000000; do
        head -c $bytes /dev/urandom >"$work/value"
        as_root -f "$(url 0)/large" -T "$work/value" >/dev/null && as_root "$(url 1)/large" | cmp - "$work/value"
        is "$bytes bytes reach a follower of $release" 0 $?
    done
    start 2
    until_true 30 all_ready
done
