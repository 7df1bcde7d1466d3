#!/usr/bin/env bash
# The advice for a damaged log keeps every write before the damage, and all that another node has.
# needs: more time; quicker: advice/single_node.sh
# shellcheck source=tests/system/advice/lib.sh
. "$(dirname "$0")/lib.sh"

case_the_only_voter_loses_its_superblock() {
    cluster 0
    add_replica 1 0
    ack 0 later
    stores_all 1
    end 0 1
    rm d/n0/superblock
    begin 0
    exits 0 'Otherwise, on each node, run consens recover FILE --partial'
    prints 'Use the directory of another node' at 0 recover saved-0 --partial
    save 1 --partial
    says 'Restore the chosen file on one node only'
    move_aside 0
    follow_reports 1
    ready 1
    begin 0 --join="$(url 1)"
    has_all 0 1
}

case_a_member_loses_its_superblock() {
    cluster 0 1 2
    end 2
    rm d/n2/superblock
    ack 0 later
    begin 2
    exits 2 'If other nodes still serve, start this one with --join=URL on an empty directory'
    move_aside 2
    begin 2 --join="$(url 0)"
    has_all 0 1 2
}

case_all_nodes_lose_the_same_slot() {
    cluster 0 1 2
    for key in before bad after next last; do ack 0 $key && await same_digests; done
    end 0 1 2
    for i in 0 1 2; do spoil $i bad; done
    begin 0 1 2
    exits "$(first_to_log 'event=stopped exit=65')" 'no other node has a copy of them' 'stop each node'
    admits 'Later writes are lost' bad after next last
    end 0 1 2
    for i in 0 1 2; do save $i --partial; done
    follow_reports 0 1 2
    has_all 0 1 2
}

run_cases "$@"
