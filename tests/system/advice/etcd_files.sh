#!/usr/bin/env bash
# The advice of the native commands on a directory of etcd keeps its writes, or names the loss.
# needs: more time; quicker: start/founding.sh and swap/takeover.sh
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
with_threads 4
# shellcheck source=tests/system/swap/lib_takeover.sh
. "$here/swap/lib_takeover.sh"
has_keys() { all_as consens; is "$1" "$2" "$(ctl 0 get --prefix '' --keys-only | xargs)"; }
fresh() { stop && rm -rf d0 && cp -a original d0; }

begin 1
ctl 0 snapshot save early.db &>/dev/null
ctl 0 put later 1 >/dev/null
stop
mv d0 original

fresh
like "consens server refuses etcd's data" "To serve that data, run consens etcd with etcd's flags" \
    "$(PORT=${ports[1]} timeout 20 "$consens" server --data d0 2>&1)"
has_keys '... which consens etcd serves' 'a later'

fresh
like 'a restore refuses it' 'loses later writes, stop etcd and move that directory aside' \
    "$("$consens" snapshot restore early.db --data-dir d0 2>&1)"
mv d0 aside
"$consens" snapshot restore early.db --data-dir d0 >/dev/null
has_keys '... and succeeds after the move' a

fresh
like 'so does a recovery' 'start it with --force-new-cluster' "$("$consens" recover --force --data-dir d0 2>&1)"
flags=(--force-new-cluster)
has_keys '... and the flag keeps all writes' 'a later'
flags=()

ctl 0 snapshot save own.db &>/dev/null
fresh
cp own.db d0/member/snap/db
like 'a snapshot in place of the database is refused' 'is a snapshot, .* restore a snapshot' "$(refusal consens 0)"
restore d0/member/snap/db 0 && rm -r d0 && mv restored d0
has_keys '... and can be restored' 'a later'

fresh
native() { start 1 CLUSTER= CONSENS_DATA=both && until_true 30 is_ready 1; }
native && put_until 1 own 1 >/dev/null
stop
mv d0/member both
native
like "a native node warns of etcd's files" "move etcd's files elsewhere" "$(field 1 warnings)"
mv both/member d0
has_keys '... which serve elsewhere' 'a later'
is '... while it keeps its own' 1 "$(get_until 1 own)"
