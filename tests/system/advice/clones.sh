#!/usr/bin/env bash
# The advice for two processes with one member's identity keeps every write.
# needs: more time; quicker: mistakes/clone*.sh
# shellcheck source=tests/system/advice/lib.sh
. "$(dirname "$0")/lib.sh"

# copy_member: n2 is stopped. Node 5 gets a copy of it, and a file in which only its own address is new.
copy_member() {
    end 2
    names[5]=n2 roots[5]=copy configs[5]=copy.cfg
    mkdir copy && cp -a d/n2 copy/
    list 5 0 1
}

# clone_member: the same, but the copy cannot tell that it is one, like a volume snapshot. One start with --adopt,
# out of the members' reach, has that effect.
clone_member() {
    copy_member
    names[3]=n0 names[4]=n1
    list 5 3 4
    end 0 1
    begin 5 --adopt
    await grep -q event=recovered node-5.log
    end 5
    list 5 0 1
}

case_a_clone_starts_beside_its_member() {
    cluster 0 1 2
    clone_member
    begin 0 1 2
    ack 2 later
    begin 5
    exits 5 'is a clone' 'stop the original first, and start with an empty directory'
    sees "$(first_to_log 'warning_begins name=clone')" 'Stop the clone, or cut it off'
    has_all 0 1 2
    end 2
    move_aside 5
    begin 5 --join="$(url 0)"
    has_all 0 1 5
}

case_a_clone_calls_during_an_outage() {
    cluster 0 1 2
    clone_member
    begin 1 2
    ack 2 not-on-n0
    end 1 2
    begin 0 5
    sees 0 'Otherwise stop the clone, and start the member'
    end 5
    begin 2
    has_all 0 2
}

case_the_old_machine_of_a_moved_member_returns() {
    cluster 0 1 2
    copy_member
    begin 5 --join
    ack 5 later
    await has_voters 0 3
    begin 2
    sees 2 'If this is the old machine of a node that was moved, shut it down'
    sees 2 'If that member has replaced this node, stop this one'
    end 2
    has_all 0 1 5
}

# meet_clone GONE KEPT: the clone has served in the member's place, so either may be the one to stop.
meet_clone() {
    cluster 0 1 2
    clone_member
    begin 0 1 5
    ack 5 later
    begin 2
    sees 2 'Stop the one that you do not need'
    end "$1"
    has_all 0 1 "$2"
}
case_a_member_starts_beside_its_clone() { meet_clone 5 2; }
case_a_member_gives_way_to_its_clone() { meet_clone 2 5; }

run_cases "$@"
