#!/usr/bin/env bash
# The disk space of deleted keys returns without further writes (W9). Only the history keeps them, for an undo.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"

owned_mib() { du -sm --exclude='history-*' "$work/data" 2>/dev/null | cut -f1; }
owns_reserve() { (($(owned_mib) >= 5 * 40 + 2 * 200)); }
has_shrunk() { (($(owned_mib) <= 4 * 40 + 2 * 56)); } # as much as an empty node
start_node() { start 0 CONSENS_LOG_SEGMENT=40M CONSENS_DATA="$work/data" && until_true 30 is_ready 0; }

free_ports 1
start_node
head -c 1000000 /dev/zero >"$work/value"
is "130 MB are written" 201 "$(curl -sS -m 120 -T "$work/value" -o /dev/null -w '%{http_code}\n' "$(url 0)/big/[1-130]" | uniq | xargs)"
put_until 0 kept value >/dev/null
until_true 60 owns_reserve
is "the node owns space for them" 0 $?
is "they are deleted" 130 "$(insist -XDELETE "$(url 0)/big/?recurse")"
until_true 60 has_shrunk
is "the space returns" 0 $?
kill_nine 0
start_node
is "the snapshot that was cut is whole" "value" "$(get_until 0 kept)"
like "... without repairs" 'keys=1 .* healed=0 ' "$(grep event=snapshot_loaded "$work/node-0.log")"
