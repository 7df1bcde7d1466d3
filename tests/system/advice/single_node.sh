#!/usr/bin/env bash
# The advice for a damaged single node keeps every write before the damage.
# needs: time; quicker: test_wal_damage.c
# shellcheck source=tests/system/advice/lib.sh
. "$(dirname "$0")/lib.sh"

case_a_single_node_has_a_bad_block() {
    cluster 0
    ack 0 before bad after last
    end 0
    spoil 0 bad
    begin 0
    exits 0 'no peers to repair them from' 'consens recover FILE --partial'
    admits 'Later writes are lost' bad after last
    prints '--partial saves the state before the damage' at 0 recover saved-0
    save 0 --partial
    follow_reports 0
    has_all 0
}

case_a_single_node_is_recovered_in_place() {
    cluster 0
    ack 0 before bad after last
    end 0
    spoil 0 bad
    prints 'Start this node under the same name' at 0 recover --force --partial
    admits 'ends before the damage' bad after last
    begin 0
    has_all 0
}

case_a_single_node_loses_its_superblock() {
    cluster 0
    back_up 0
    ack 0 later
    end 0
    rm d/n0/superblock
    begin 0
    exits 0 'Keep this directory' 'consens recover FILE --partial'
    prints 'cannot be recovered' at 0 recover rest --partial
    admits 'restore a backup, which loses the later writes' later
    prints "move this one aside to replace the node's data" at 0 snapshot restore saved-0
    move_aside 0
    prints 'join them to it with empty directories' at 0 snapshot restore saved-0
    begin 0
    add_replica 1 0
    has_all 0 1
}

run_cases "$@"
