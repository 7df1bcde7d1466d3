#!/usr/bin/env bash
# The advice for a damaged log keeps every write before the damage, and all that another node has.
# needs: more time; quicker: advice/single_node.sh
# shellcheck source=tests/system/advice/lib.sh
. "$(dirname "$0")/lib.sh"

case_a_single_node_loses_the_end_of_its_log() {
    cluster 0
    head -c 1M d/n0/log-0000000001 >earlier
    ack 0 later
    kill "${pids[0]}" && await has_ended 0 # a clean stop records where the log ends
    dd if=earlier of=d/n0/log-0000000001 bs=1M conv=notrunc status=none
    begin 0
    exits 0 'but it once had block' 'consens recover FILE --partial'
    admits 'Later writes are lost' later
    save 0 --partial
    follow_reports 0
    has_all 0
}

case_a_backup_is_newer_than_the_damage() {
    cluster 0
    ack 0 bad after last
    end 0
    prints 'written to' at 0 recover backup
    spoil 0 bad
    begin 0
    exits 0 'unless a backup has them'
    save 0 --partial
    is 'the backup has the higher revision' 'revision: 1 revision: 4' \
        "$(for file in saved-0 backup; do consens snapshot verify $file; done | grep ^revision | xargs)"
    move_aside 0
    prints 'a cluster of one' at 0 snapshot restore backup
    begin 0
    has_all 0
}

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
    exits 2 'If other nodes still serve, join them again with an empty directory (--join=URL)'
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

case_a_bit_flips_in_memory() {
    cluster 0 1 2
    ack 0 flipped-key
    has_all 0 1
    stores_all 2
    kill -STOP "${pids[2]}"
    { python3 "$here/advice/bad_memory.py" "${pids[2]}" flipped-key; } <>"/proc/${pids[2]}/mem"
    kill -CONT "${pids[2]}"
    ack 0 flipped-key
    curl -s -m 10 --fail-early -XPUT -d 1 "$(url 0)/filler-[1-1100]" >fill.log # states are compared every 1,024 slots
    exits 2 'test the memory, then start n2 with --join on an empty data directory'
    move_aside 2
    begin 2 --join
    has_all 0 1 2
}

run_cases "$@"
