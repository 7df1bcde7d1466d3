#!/usr/bin/env bash
# An idle single node replaces a snapshot that a backup finds damaged, or that has vanished, and can restart (S7).
# needs: tools
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
cd "$work" || exit 1
by_etcdctl() { etcdctl --endpoints "http://$(etcd_address 0)" snapshot save backup; }
by_consens() { "$consens" snapshot save backup --endpoints "$(url 0)"; }
has_one_snapshot() { files=(consens-data*/snapshot-*) && [ ${#files[@]} = 1 ]; }
count_snapshots() { body_of 0 /-/metrics | sed -n 's/^consens_snapshots_total //p'; }
has_more_than() { [ "$(count_snapshots)" -gt "$1" ]; }
damage() { for at in "$@"; do printf rotten | dd of="${files[0]}" bs=1 seek="$at" conv=notrunc status=none; done; }
remove() { rm "${files[0]}"; }

survives() { # WHAT, the command of a backup, the fault
    put_until 0 last "$1" >out
    by_consens &>out
    until_true 40 has_more_than 0 && until_true 40 has_one_snapshot
    local count
    count=$(count_snapshots)
    "${@:3}"
    $2 &>out
    until_true 20 has_more_than "$count"
    is "$1: the node writes a new snapshot" 0 $?
    $2 &>out
    is '... the next backup succeeds' 0 $?
    kill_nine 0
    start 0
    until_true 20 is_ready 0
    is '... and the node restarts with its data' "$1 1000000" "$(get_until 0 last) $(get 0 k11 | wc -c)"
}

etcd_cluster 1
head -c 1000000 /dev/zero | tr '\0' x >value
for i in {1..12}; do put_until 0 "k$i" @value >out; done
survives 'etcdctl meets damage' by_etcdctl damage 9500000 11500000
like 'the log names the damage' 'event=snapshot_damaged .*damaged at bytes' "$(cat node-0.log)"
survives 'consens meets damage' by_consens damage 100000 5000000
survives 'damage that can be repaired' by_consens damage 5000000
survives 'a vanished file' by_consens remove

until_true 40 has_one_snapshot
kill_nine 0
damage 5000000
start 0
until_true 20 is_ready 0 && until_true 20 has_more_than 0
is 'a start that repairs its snapshot also writes a new one' 0 $?
