#!/usr/bin/env bash
# The advice for a node that cannot join, or that would begin empty, keeps every write.
# needs: more time; quicker: members/join.sh, test_start_table.c
# shellcheck source=tests/system/advice/lib.sh
. "$(dirname "$0")/lib.sh"

join_as() { # NODE NAME MEMBER: on an empty directory, with a file that lists only itself
    names[$1]=$2 configs[$1]=only-$1.cfg roots[$1]=d$1
    list "$1"
    begin "$1" --join="$(url "$3")"
}
remove() { # NODE MEMBER
    consens member rm "${names[$1]}" --endpoints "$(url "$2")" >/dev/null
    is "node $1 is removed" 0 $?
}

cluster_without_n2() {
    cluster 0 1 2
    remove 2 0
    exits 2 'To join again, move it aside'
    ack 0 later
}

case_a_removed_member_returns() {
    cluster_without_n2
    move_aside 2
    begin 2 --join="$(url 0)"
    has_all 0 1 2
}

case_a_removed_member_has_a_damaged_superblock() {
    cluster_without_n2
    shred -n 0 -z d/n2/superblock
    CONSENS_JOIN=1 CONSENS_REJOIN=1 begin 2
    exits 2 'server/rejoin cannot tell' 'Move it aside, and start the node with --join'
    move_aside 2
    CONSENS_REJOIN=1 begin 2 --join
    has_all 0 1 2
}

case_a_removed_member_finds_its_name_taken() {
    cluster_without_n2
    join_as 3 n2 0
    await has_voters 0 3
    ack 3 last
    CONSENS_JOIN=1 CONSENS_REJOIN=1 begin 2
    sees 2 'Stop one of the two'
    end 3
    has_all 0 1 2
}

case_a_removed_member_has_the_last_copy() {
    cluster 0 1 2
    remove 2 0
    await has_ended 2
    end 2
    lose 0 1
    configs[0]=new.cfg
    list 0
    begin 0
    ack 0 of-the-new-cluster
    CONSENS_JOIN=1 CONSENS_REJOIN=1 begin 2
    sees 2 'To join that cluster without it' 'consens recover FILE'
    save 2
    move_aside 2
    begin 2 --join
    carry_over saved-2 0
    has_all 0 2
}

case_a_directory_is_from_an_earlier_membership() {
    cluster 0 1 2
    end 2
    remove 2 0
    mv d/n2 earlier
    join_as 3 n3 0 # takes the index of n2
    await has_voters 0 3
    begin 2 --join="$(url 0)"
    await has_voters 0 4
    ack 2 later
    lose 2
    mv earlier d/n2
    begin 2
    exits 2 'has left the cluster and joined again' 'Move it aside, and start with --join'
    move_aside 2
    begin 2 --join
    has_all 0 1 2 3
}

case_a_directory_knows_no_present_member() {
    cluster 0
    add_replica 1 0
    end 1
    remove 1 0
    join_as 2 n2 0
    join_as 3 n3 0
    await has_voters 0 3
    remove 0 2
    ack 2 later
    begin 1 --join="$(url 2)"
    exits 1 'move the directory aside to join again'
    move_aside 1
    begin 1 --join="$(url 2)"
    has_all 1 2
}

case_a_directory_is_of_another_cluster() {
    configs[1]=other.cfg
    cluster 1
    end 1
    list 0
    begin 0
    ready 0
    begin 1 --join="$(url 0)"
    exits 1 'To keep this node in its cluster, omit --join'
    begin 1
    has_all 1
    ack 0 of-the-other
    admits 'To join the other one without this data' first-1
    move_aside 1
    begin 1 --join="$(url 0)"
    has_all 0 1
}

case_a_new_node_has_the_name_of_a_member() {
    cluster 0 1 2
    end 1
    ack 2 not-on-n1
    join_as 3 n2 0
    exits 3 'stop that member to replace it' 'if the cluster has a quorum without it' 'start this node again'
    begin 1
    ready 1
    end 2
    join_as 3 n2 0
    has_all 0 1 3
}

case_a_single_node_is_renamed_in_its_file() {
    cluster 0
    end 0
    names[0]=renamed
    list 0
    begin 0
    exits 0 'would serve an empty store' "the last node at this address has its data in $work/d/n0" \
        'call this node n0 again'
    names[0]=n0
    list 0
    begin 0
    has_all 0
}

case_a_node_without_a_name_starts_around_another() {
    local own=(--http "127.0.0.1:${ports[0]}")
    spawn_with_new_log 0 "$consens" server --node n0 "${own[@]}"
    log_starts[0]=0
    ack 0 first
    end 0
    spawn_with_new_log 0 "$consens" server
    exits 0 'directly above ./consens-data/n0' 'the name that its node had'
    spawn_with_new_log 0 "$consens" server --node n0 "${own[@]}"
    has_all 0
}

begin_by_variables() { # NAME
    CONSENS_NODE=$1 CONSENS_NODES="$1=127.0.0.1:${ports[0]}" CONSENS_DATA=d CONSENS_LOG_SEGMENT=40M \
        spawn_with_new_log 0 "$consens" server
    log_starts[0]=0
}

case_a_single_node_is_renamed_by_variables() {
    begin_by_variables n1
    ack 0 first
    end 0
    begin_by_variables renamed
    exits 0 'To keep the data, give this node that name' 'write n1=HOST'
    begin_by_variables n1
    has_all 0
}

run_cases "$@"
