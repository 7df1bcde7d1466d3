#!/usr/bin/env bash
# After the loss of a majority, the advice leads to the newest survivor (M7, Z10, Z13).
# needs: more time; quicker: restores/recover.sh and start/evidence.sh
# shellcheck source=tests/system/advice/lib.sh
. "$(dirname "$0")/lib.sh"

# Leaves the voter n0, and the replica n3, which alone has the write `later`. Both are stopped.
lose_majority() {
    cluster 0 1 2
    add_replica 3 0
    stores_all 0
    end 0
    ack 1 later
    stores_all 3
    end 3
    lose 1 2
}
recover_all() {
    end 0 1 2 3
    save 0
    save 3
    says 'Choose the file with the highest accepted ballot'
    is 'the replica is the newest' 'newest: saved-3' "$(consens recover --newest saved-? | sed -n 1p)"
}

case_by_a_backup() {
    lose_majority
    begin 0
    sees 0 'recovery.md'
    begin 1
    exits 1 'If a majority of the disks are lost, run consens recover FILE on each node'
    lose 1
    begin 1 2 --join
    recover_all
    move_aside 0 1 2
    follow_reports 3
    ready 3
    begin 0 1 2 --join="$(url 3)"
    has_all 0 1 2 3
}

case_by_force() {
    lose_majority
    recover_all
    says 'Or run consens recover --force on the chosen node'
    prints 'Start this node under the same name' at 3 recover --force
    says 'd/n3/before-recovery-1; delete them once the cluster works'
    begin 3
    ready 3
    move_aside 0
    begin 0 1 2 --join="$(url 3)"
    ready 0 1 2
    rm -r d/n3/before-recovery-1
    end 3
    begin 3
    has_all 0 1 2 3
}

meet_a_newer_log() {
    lose_majority
    begin 0 3
    sees 0 'To recover from this node, run consens bootstrap --from-node n0' \
        'Writes that only lost disks or stopped replicas have are lost'
    begin_waiting 1 2
    sees 0 'Check that the volume is mounted on n1, n2. If the missing data is permanently lost' \
        'run consens bootstrap --from-node NAME for a node that has data (n0)'
    prints 'n1 has no data to recover. Nothing was changed' bootstrap --from-node n1
    waits_for 'the log of n3 is newer' --from-node n0
}

case_by_the_command() {
    meet_a_newer_log
    says 'Recover from there instead'
    prints 'Recovered the cluster from n3' bootstrap --from-node n3
    sees 0 'may hold writes that the new one lacks; consens recover reads them. Delete them once'
    prints 'written to' consens recover kept --data d/n0/before-recovery-1
    rm -r d/n[03]/before-recovery-1
    has_all 0 1 2 3
}

has_no_order() { [[ $(field "$1" warnings) != *'is newer'* ]]; }

case_a_newer_log_is_given_up() {
    meet_a_newer_log
    admits 'To give those writes up, stop that node, and name it in --give-up' later
    await has_no_order 0
    end 3
    prints 'Recovered the cluster from n0' bootstrap --from-node n0 --give-up n3
    has_all 0 1 2
}

case_a_newer_replica_falls_silent() {
    meet_a_newer_log
    end 3
    sleep 4 # n0 no longer hears it
    waits_for 'the log of n3 is newer' --from-node n0
    begin 3
    prints 'Recovered the cluster from n3' bootstrap --from-node n3
    has_all 0 1 2 3
}

case_a_silent_node_is_given_up_and_returns() {
    cluster 0 1 2
    end 0
    ack 1 later
    end 1
    lose 2
    begin_waiting 0 2
    waits_for 'waits for n1, which may have newer data' --from-node n0
    says 'To give up the data of a node, name it in --give-up'
    prints 'Writes that only the lost nodes had are lost' bootstrap --from-node n0 --give-up n1
    begin 1
    exits 1 'was recovered or restored' 'consens recover FILE saves them' 'move d/n1 aside'
    save 1
    move_aside 1
    begin_waiting 1
    carry_over saved-1 0
    has_all 0 1 2
}

case_the_cluster_has_a_quorum() {
    cluster 0 1 2
    end 2
    ack 0 later
    prints 'To repair only this node, replace it' at 2 recover --force
    move_aside 2
    prints 'start a lost one with an empty directory' bootstrap --from-node n0
    begin_waiting 2
    has_all 0 1 2
}

ctl() { ETCDCTL_API=3 timeout 30 etcdctl --endpoints "$(url 5)" "$@"; }

case_no_password_can_be_checked() {
    cluster 0 1 2
    end 0
    begin 0 --etcd "127.0.0.1:${ports[5]}"
    ready 0
    { ctl user add root:secret && ctl role add root && ctl user grant-role root root; } >/dev/null
    prints Enabled ctl auth enable
    lose 1 2
    sees 0 'run consens bootstrap --from-node n0'
    prints 'Stop the node, and use consens recover --force' bootstrap --from-node n0 --give-up n1,n2
    end 0
    prints 'a new cluster of one' at 0 recover --force
    begin 0 --etcd "127.0.0.1:${ports[5]}"
    ready 0
    prints Disabled ctl --user root:secret auth disable
    has_all 0
}

case_only_the_earlier_files_are_left() {
    cluster 0
    end 0
    prints before-recovery-1 at 0 recover --force
    find d/n0 -maxdepth 1 -type f -delete
    begin 0
    sees 0 'holds its earlier data. consens recover FILE saves that' 'move it elsewhere'
    end 0
    prints "To save this node's earlier data" at 0 recover FILE
    prints 'written to FILE' eval "$(grep -o 'consens recover FILE --data [^,]*' <<<"$message")"
    mv d/n0/before-recovery-1 elsewhere
    begin 0
    carry_over FILE 0
    has_all 0
}

case_the_survivor_is_damaged() {
    cluster 0 1 2
    for key in before bad after next last; do ack 0 $key && await same_digests; done
    end 0
    lose 1 2
    spoil 0 bad
    begin 0
    prints 'run consens recover --force --partial' bootstrap --from-node n0 --give-up n1,n2
    admits 'the later writes' bad after next last
    end 0
    prints 'a new cluster of one' at 0 recover --force --partial
    begin 0
    has_all 0
}

case_one_of_two_survivors_is_damaged() {
    cluster 0 1 2
    for key in bad after next last; do ack 0 $key && await same_digests; done
    end 0 1
    lose 2
    spoil 0 bad
    prints 'No file was written. Use the directory of another node' at 0 recover saved-0
    save 1
    follow_reports 0 1 2
    has_all 0 1 2
}

case_two_old_copies_and_an_original_are_adopted() {
    cluster 0 1 2
    end 0 1 2
    cp -a d copies
    begin 0 1 2
    ack 0 later
    stores_all 2
    lose 0 1
    mv copies/n[01] d
    begin 0 1
    sees 2 'start all nodes with --adopt'
    end 0 1 2
    begin 0 1 2 --adopt
    has_all 0 1 2
}

case_there_is_nothing_to_adopt() {
    cluster 0
    end 0
    cp -a d/n0 copy
    lose 0
    begin 0 --adopt
    sees 0 'there is nothing to adopt' 'Put the copy there'
    move_aside 0
    mv copy d/n0
    begin 0 --adopt
    has_all 0
}

run_cases "$@"
