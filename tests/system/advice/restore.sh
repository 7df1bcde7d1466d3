#!/usr/bin/env bash
# The advice around a restore keeps the writes after the backup, or says that they are lost (C9, C11).
# needs: more time; quicker: restores/restore.sh
# shellcheck source=tests/system/advice/lib.sh
. "$(dirname "$0")/lib.sh"

with_backup() { cluster 0 1 2 && back_up 0 && ack 0 later; }
restore() { # NODE...
    local i
    move_aside "$@"
    for i; do prints 'Restore the same file for each of the 3 nodes' at "$i" snapshot restore saved-0; done
}

case_one_restored_node_returns() {
    with_backup
    restore 0
    ready 1
    begin 0 --join="$(url 1)"
    exits 0 'holds a restored backup' 'join it with an empty directory'
    begin 0
    sees 0 'A restore would stop that cluster, and lose its later writes' 'To repair only this member, move d/n0 aside'
    sees 0 'To rejoin that cluster, start n0 with --join on an empty directory'
    sees 1 'To keep this cluster, start n0 with --join on an empty directory'
    move_aside 0
    begin 0 --join
    has_all 0 1 2
}

case_the_others_are_restored_too() {
    with_backup
    restore 0
    begin 0
    sees 1 'To give up later writes, restore the other nodes too'
    sees 0 'stop n1, n2, move the data aside and restore there'
    admits 'To give up later writes' later
    sees 0 'To give up those writes, stop all other members'
    restore 1 2
    begin 1 2
    has_all 0 1 2
}

case_a_restored_snapshot_is_gone() {
    cluster 0 1 2
    back_up 0
    restore 0 1 2
    truncate -s 4096 d/n0/snapshot-*
    begin 0 1 2
    exits 0 'never part of a cluster: move d/n0 aside and run consens snapshot restore again'
    restore 0
    begin 0
    has_all 0 1 2
}

case_an_unlisted_node_is_restored() {
    cluster 0
    back_up 0
    lose 0
    CONSENS_NODES=n0=127.0.0.1:${ports[0]} CONSENS_NODE=n1 CONSENS_HTTP=127.0.0.1:${ports[1]} CONSENS_JOIN=1 CONSENS_INSECURE=1 \
        prints 'Restore on the listed nodes' consens snapshot restore saved-0 --data d
    prints 'a cluster of one' at 0 snapshot restore saved-0
    begin 0
    ready 0
    add_replica 1 0
    has_all 0 1
}

case_the_last_disk_is_lost_while_a_node_joins() {
    cluster 0 1 2
    back_up 0
    lose 0 1
    begin 0 --join
    sees 0 'too few voters remain'
    lose 2
    begin 1 2
    sees 1 'If no node has its data, restore all from a backup'
    restore 0 1 2
    begin 0 1 2
    has_all 0 1 2
}

has_config() { [[ $(field "$1" cluster_id) == *[1-9a-f]* ]]; }
steps_to_config() { has_config 0 || { kill -CONT "${pids[1]}" && false; }; }

case_a_directory_is_lost_while_the_cluster_forms() {
    cluster 0 1 2
    back_up 0
    restore 0 1 2
    "${CC:-gcc}" -shared -fPIC -o failing_call.so "$here/failing_call.c"
    printf '#!/bin/sh\nLD_PRELOAD=./failing_call.so STOP_AT_EACH=1 exec "%s" "$@"\n' "$consens" >stepwise
    chmod +x stepwise
    begin 0 2
    consens=./stepwise begin 1
    await steps_to_config
    restore 1
    begin 1
    sees 0 'To give up their data and start over, stop all nodes, move their data aside, and restore'
    restore 0 1 2
    begin 0 1 2
    has_all 0 1 2
}

case_by_the_command() {
    cluster 0 1 2
    back_up 0
    lose 0 1 2
    begin_waiting 0 1 2
    sees 0 'check that its volume is mounted' 'Only if none has' 'consens bootstrap --from BACKUP to restore one'
    prints 'Restored the backup' bootstrap --from saved-0
    ack 0 later
    prints 'keeps the writes since then' bootstrap --from saved-0
    end 0 1 2
    begin_waiting 0 1 2
    has_all 0 1 2
}

case_a_cluster_is_given_up_for_its_backup() {
    with_backup
    prints 'has the data of a cluster, which a backup never replaces' bootstrap --from saved-0
    has_all 0 1 2
    admits 'To give the cluster up, stop all nodes, move their directories aside, and start them again' later
    move_aside 0 1 2
    begin_waiting 0 1 2
    prints 'Restored the backup' bootstrap --from saved-0
    has_all 0 1 2
}

beside_a_later_member() {
    with_backup
    add_replica 3 0
    stores_all 3
    lose 0 1 2
    begin_waiting 0 1 2
    waits_for 'hears a node that has the data of a cluster' --from saved-0
}

case_a_later_member_is_recovered() {
    beside_a_later_member
    says 'recover it with consens bootstrap --from-node NAME'
    prints 'Recovered the cluster from n3' bootstrap --from-node n3 --endpoints "$(url 3)"
    has_all 0 1 2 3
}

case_a_later_member_is_given_up() {
    beside_a_later_member
    says 'To give it up instead, stop its nodes'
    admits 'which may be newer than any backup' later
    end 3
    prints 'Restored the backup' bootstrap --from saved-0
    has_all 0 1 2
}

run_cases "$@"
