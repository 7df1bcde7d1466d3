#!/usr/bin/env bash
# A node that meets peers up to 0.7.0 names them, says to stop all nodes, and takes no part. old_handshake.c makes this
# build look like such a peer. OLD=PROGRAM runs a real one.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/lib_secure.sh
. "$here/lib_secure.sh"
cd "$work" || exit 1
"${CC:-gcc}" -shared -fPIC -o old.so "$here/released/old_handshake.c" -ldl || exit 1
printf '#!/bin/sh\nLD_PRELOAD="%s" ASAN_OPTIONS=verify_asan_link_order=0 exec "%s" "$@"\n' "$work/old.so" "$consens" >old
chmod +x old
old=${OLD:-$work/old}
can_preload || { is 'the static program runs, but cannot imitate an old one' 0 "$("$consens" version >/dev/null; echo $?)" && exit; }

stop() { kill -TERM "${pids[$1]}" && wait "${pids[$1]}"; }
status() { as_root "$(url "$1")/-/status" | jq -c "$2" 2>/dev/null; } # node, filter
warns() { [[ $(status "$1" '[(.warnings | length), .warnings[0]]') == "[1,\"$2"*'Stop all nodes, upgrade them'* ]]; }
write() { insist --oauth2-bearer "$root_token" -XPUT "$(url "$1")/$2" -d "$2"; }
read_back() { insist --oauth2-bearer "$root_token" "$(url "$1")/$2"; }

secure_init 3
consens=$old start_all
[ -n "${OLD:-}" ] || bootstrap_cluster --config consens.cfg
until_true 30 all_ready
is 'three old nodes take a write' created "$(write 0 before)"

stop 0
start 0
until_true 30 warns 0 "n2, n3 run a release before $("$here/../released/last.sh" version), which is too old"
is 'an upgraded node names the others in its only warning' 0 $?
length=$(field 0 length)
is 'the old nodes go on without it' created "$(write 1 meanwhile)"
like 'it refuses a write for the same reason' 'n2, n3 run a release before .* Nothing was applied' \
    "$(as_root -XPUT "$(url 0)/refused" -d x)"
until_true 30 grep -q 'warning_begins name=other_release .*n2, n3 run' node-0.log
is '... and logs it' 0 $?
like '... and its summary names them' 'n2 and n3 are too old' "$(status 0 .summary)"
is 'it runs, and has taken no entry' "$length" "$(field 0 length)"

stop 1
start 1
until_true 30 warns 1 'n3 runs a release before'
is 'two upgraded nodes name the third' 0 $?
is '... and serve' created "$(write 0 majority)"

for i in 0 1 2; do stop $i; done
start_all
until_true 30 all_ready
is 'after a stop of all nodes, the last one has every write' 'before meanwhile majority' \
    "$(read_back 2 before) $(read_back 2 meanwhile) $(read_back 2 majority)"
is_healthy() { [ "$(status 0 .health)$(status 1 .health)$(status 2 .health)" = '"ok""ok""ok"' ]; }
until_true 30 is_healthy
is '... and no node warns' 0 $?
