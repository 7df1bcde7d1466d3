#!/usr/bin/env bash
# needs: root
# Nodes on small volumes of their own (S10): clients fill them and go on writing. Renewals, reads,
# backups and deletes go on, and so do new values after the deletes.
[ -n "${is_inside:-}" ] || exec unshare --mount env is_inside=1 bash "$0"
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
trap 'umount -l "$work"/volume-* 2>/dev/null; finish; exit $?' EXIT

printf 'server\n    log\n        segment = 40M\n' >"$work/40M.cfg"
printf 'server\n    log\n        segment = 64M\n' >"$work/64M.cfg"
segment=40M

clients() { python3 "$here/disks/volumes.py" "$1" "${ports[$2]}" "${@:3}" 2>&1; }
start_on() { start "$1" CONSENS_LOG_SEGMENT="$segment" CONSENS_CONFIG="$work/$segment.cfg" CONSENS_DATA="$work/volume-$1/data"; }
metric() { get "$1" -/metrics | awk -v name="$2" '$1 == name { print $2 }'; }
has_limit_below() { [ "$(field "$1" bytes_max)" -lt "$2" ] 2>/dev/null; }
takes_values() { [[ $(code -XPUT "$(url "$1")/new" -d value) == 20? ]]; }
has_logged() { grep -q "$2" "$work/node-$1.log"; }
has_small_snapshot() { [ "$(metric "$1" consens_snapshot_bytes)" -lt 5000000 ] 2>/dev/null; }

use_tmpfs() { # node, size
    mkdir -p "$work/volume-$1"
    mount -t tmpfs -o size="$2" tmpfs "$work/volume-$1"
}

end_cluster() {
    local i
    for i in "${!ports[@]}"; do
        kill_nine "$i"
        umount "$work/volume-$i"
        : >"$work/node-$i.log"
    done
}

can_be_emptied() { # name, node
    like "$1: a delete is taken" '^[0-9]+$' "$(insist -XDELETE "$(url "$2")/big/?recurse")"
    until_true 30 takes_values "$2"
    is "$1: new values are taken again" 0 $?
    until_true 30 has_small_snapshot "$2"
    is "$1: the disk is emptied" 0 $?
}

# ---- three volumes of different sizes
free_ports 3
sizes=(300M 250M 230M)
for i in 0 1 2; do
    use_tmpfs "$i" "${sizes[i]}"
    start_on "$i"
done
until_true 30 all_ready
for i in 0 1 2; do until_true 30 has_limit_below "$i" 25000000; done
is "leases are made" 200 "$(clients leases 0)"
like "the smallest volume stops the growth" '^507 .* the disk of .* Delete keys' "$(clients fill 0)"
is "the limit is a metric" "$(field 0 bytes_max)" "$(metric 0 consens_state_bytes_max)"
is "writes that need no more space go on" ok "$(clients churn 1 160)"
is "... and while a backup is read slowly" ok "$(clients hold 2 120)"
is "a backup of the full cluster is made" 200 "$(code "$(url 2)/-/snapshot")"
is "every snapshot has fitted" "" "$(grep -hE 'name=(snapshots|small_volume) ' "$work"/node-*.log)"
kill_nine 2
is "... and while the smallest node is down" ok "$(clients churn 0 160)"
start_on 2
until_true 60 same_digests
is "it receives a snapshot beside its own" 0 $?
like "... and logs that" 'event=snapshot_installed slot=' "$(cat "$work/node-2.log")"
for i in 0 1 2; do kill_nine "$i"; done
for i in 0 1 2; do start_on "$i"; done
until_true 60 all_ready
is "all start on their full volumes" 0 $?
is "... and take renewals" ok "$(clients churn 2 60)"
is "reads go on" 200 "$(code "$(url 2)/big/0")"
can_be_emptied "three nodes" 2
end_cluster

# ---- one node on ext4, with segments of the default size
free_ports 1
segment=64M
truncate -s 320M "$work/ext4"
mkfs.ext4 -q "$work/ext4"
mount -o loop "$work/ext4" "$work/volume-0"
start_on 0
until_true 30 is_ready 0
until_true 30 has_limit_below 0 100000000
is "ext4: leases are made" 200 "$(clients leases 0)"
like "ext4: the volume stops the growth" '^507 .* the disk of ' "$(clients fill 0)"
is "ext4: writes that need no more space go on" ok "$(clients churn 0 240)"
is "ext4: every snapshot has fitted" "" "$(grep 'name=snapshots ' "$work/node-0.log")"
can_be_emptied ext4 0
end_cluster

# ---- a volume that is too small
use_tmpfs 0 150M
start_on 0
until_true 30 has_logged 0 'name=small_volume .* has 1[45][0-9] MiB .* need 2[0-9][0-9] MiB'
is "a volume that is too small is named at the start" 0 $?
end_cluster

# ---- a volume that the release d24b885 has filled beyond the limit
segment=40M
use_tmpfs 0 300M
tar -C "$work/volume-0" --no-same-owner -xf "$here/../released/d24b885/full.tar.xz" || exit 1
{ cat "$work/40M.cfg" && printf 'cluster\n    node\n' && node_entry n0 "${ports[0]}"; } >"$work/n0.cfg"
spawn_node 0 "$consens" server --config "$work/n0.cfg" --node n0 --data "$work/volume-0/data" --adopt
until_true 30 is_ready 0
is "the volume of d24b885 opens with its keys" 107 "$(field 0 keys)"
can_be_emptied "after d24b885" 0
