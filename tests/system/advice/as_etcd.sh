#!/usr/bin/env bash
# The advice for nodes that start as etcd keeps every write, unless it names the loss.
# needs: more time; quicker: start/force.sh, etcd/members.sh
# shellcheck source=tests/system/advice/lib.sh
. "$(dirname "$0")/lib.sh"
with_threads 4

export ETCDCTL_API=3 no_proxy='*' CONSENS_LOG_SEGMENT=40M
manual=$here/../../config/docs/as-etcd.md
declare -a variables=() # by node: its initial cluster and state

# ---- the functions of lib.sh, for etcd's flags and API

peer() { echo "http://127.0.0.1:$((ports[$1] + 10000))"; }
ctl() { timeout 30 etcdctl --endpoints "$(url "$1")" "${@:2}"; }
at() { consens "${@:2}" --data-dir "$(directory "$1")"; }
is_ready() { ctl "$1" --dial-timeout 1s --command-timeout 2s get any &>/dev/null; }
takes() { ctl "$1" put "$2" "value-of-$2." &>/dev/null; }
get_until() { ctl "$1" get "$2" --print-value-only; }

list() { # NODE...
    local i members
    members=$(for i; do echo "n$i=$(peer "$i")"; done | paste -sd,)
    for i; do variables[i]="ETCD_INITIAL_CLUSTER=$members ETCD_INITIAL_CLUSTER_STATE=new"; done
}

begin() { # NODE... [--FLAG...]
    local i nodes=()
    while [[ ${1:-} == [0-9] ]]; do nodes+=("$1") && shift; done
    for i in "${nodes[@]}"; do
        : >"node-$i.log"
        # shellcheck disable=SC2086 # several variables
        spawn_node "$i" env ETCD_NAME="n$i" ETCD_INITIAL_ADVERTISE_PEER_URLS="$(peer "$i")" ${variables[i]} "$consens" etcd \
            --data-dir "$(directory "$i")" --{listen,advertise}-client-urls="$(url "$i")" \
            --listen-peer-urls="$(peer "$i")" "$@"
    done
}

add() { # MEMBER NODE...: each starts empty, with the variables that etcdctl prints
    local i
    ready "$1"
    for i in "${@:2}"; do
        move_aside "$i"
        variables[i]=$(ctl "$1" member add "n$i" --peer-urls="$(peer "$i")" | grep ^ETCD_ | xargs)
        begin "$i"
        ready "$i"
    done
}

read_section() { message=$(sed -n "/^### $1/,/^##/p" "$manual" | paste -sd ' ' | tr -s ' '); }

# n0 is lost, n1 has all writes, and n2 lacks one. All are stopped.
leave_two_survivors() {
    cluster 0 1 2
    end 2
    ack 1 not-on-n2
    end 0 1
    lose 0
}

# ---- members

case_a_member_loses_its_superblock() {
    cluster 0 1 2
    end 2
    rm d/n2/member/consens/superblock
    begin 2
    exits 2 'If other nodes still serve, join them again with an empty directory'
    move_aside 2
    begin 2 --initial-cluster-state=existing
    has_all 0 1 2
}

case_a_single_member_has_a_bad_block() {
    cluster 0
    ack 0 before bad after last
    end 0
    names[0]=n0/member/consens && spoil 0 bad && names[0]=n0
    begin 0
    exits 0 'consens recover FILE --partial'
    admits 'Later writes are lost' bad after last
    save 0 --partial
    move_aside 0
    prints revision eval "$(grep '^  .* snapshot restore' <<<"$message")"
    begin 0
    has_all 0
}

case_a_member_loses_its_directory() {
    cluster 0 1 2
    lose 2
    ack 0 later
    begin 2
    exits 2 'is empty, but its cluster exists already' 'start it on an empty data-dir with initial-cluster-state=existing'
    like 'the others list it' ', n2, ' "$(ctl 0 member list)"
    move_aside 2
    variables[2]+=' ETCD_INITIAL_CLUSTER_STATE=existing'
    begin 2
    has_all 0 1 2
}

case_a_member_founds_its_own_cluster() {
    cluster 0 1 2
    end 0 1 2
    lose 2
    list 2
    begin 2
    ack 2 alone
    begin 0 1
    exits 2 'has founded a cluster of one' 'exist only there' 'consens recover FILE --data-dir d/n2' 'start it on an empty data-dir'
    save 2
    move_aside 2
    variables[2]="${variables[0]} ETCD_INITIAL_CLUSTER_STATE=existing"
    begin 2
    ready 0
    ctl 0 put alone "$(consens export --from saved-2 2>export.log | grep -oF 'value-of-alone.')" >/dev/null
    has_all 0 1 2
}

case_a_removed_member_returns() {
    cluster 0 1 2
    ctl 0 member remove "$(ctl 0 member list | grep ', n2, ' | cut -d, -f1)" >/dev/null
    exits 2 'start this node with an empty data-dir' "etcdctl member add n2 --peer-urls=$(peer 2)"
    ack 0 later
    add 0 2
    has_all 0 1 2
}

case_a_relative_directory_is_empty() { # the node has run in /, as under Kubernetes
    cluster 0
    end 0
    roots[0]=${work#/}/d
    begin 0
    exits 0 'is empty in this working directory' 'Give data-dir as an absolute path: that one to serve its data'
    roots[0]=$work/d
    begin 0
    has_all 0
}

# ---- recovery

case_the_flag_is_on_the_older_survivor() {
    cluster 0 1 2 3
    end 2
    ack 1 not-on-n2
    lose 0 3
    begin 2 --force-new-cluster
    sees 2 'Stop this node, and use the flag there' 'the log of n1 is newer'
    end 2 1
    begin 1 --force-new-cluster
    add 1 2
    has_all 1 2
}

case_two_members_are_empty() {
    cluster 0 1 2
    lose 1 2
    begin 1 2 --initial-cluster-state=existing
    sees 0 'If the missing data is permanently lost, restart a node that has data with force-new-cluster (n0)'
    end 0 1 2
    begin 0 --force-new-cluster
    add 0 1 2
    has_all 0 1 2
}

case_the_manual_recovers_from_a_lost_majority() {
    local newest
    leave_two_survivors
    read_section 'Recover from a lost majority'
    says 'Stop all members' 'consens recover --newest' '--force-new-cluster' 'Add the other members with empty directories'
    save 1
    save 2
    newest=$(consens recover --newest saved-? | sed -n 's/^newest: saved-//p')
    begin "$newest" --force-new-cluster
    ack "$newest" recovered
    end "$newest"
    begin "$newest"
    add "$newest" 0 $((3 - newest))
    has_all 0 1 2
}

case_the_newest_report_is_restored() {
    local i newest command
    leave_two_survivors
    save 1
    save 2
    newest=$(consens recover --newest saved-? | sed -n 's/^newest: //p')
    message=$(cat "$newest.txt")
    says 'move their data directories aside' 'Restore the chosen file for each member'
    command=$(grep '^  .* snapshot restore' <<<"$message")
    move_aside 0 1 2
    for i in 0 1 2; do prints 'Restore the same file for each member' eval "${command% *} d/n$i"; done
    begin 0 1 2
    has_all 0 1 2
}

case_a_survivor_is_forced_by_the_command() {
    leave_two_survivors
    prints 'Start this member as before' at 1 recover --force
    begin 1
    add 1 0 2
    has_all 0 1 2
}

case_the_command_meets_a_member() {
    cluster 0 1 2
    lose 0
    end 1
    prints 'another member runs, and may have a quorum: stop all members first' at 1 recover --force
    end 2
    prints 'Start this member as before' at 1 recover --force
    begin 1
    add 1 0 2
    has_all 0 1 2
}

case_the_manual_restores_a_snapshot() {
    local i
    cluster 0 1 2
    prints 'Snapshot saved' ctl 0 snapshot save saved.db
    ack 0 later
    read_section 'Restore a snapshot'
    says 'Stop all members, and move their directories aside'
    admits 'Writes after the snapshot are lost' later
    move_aside 0 1 2
    for i in 0 1 2; do prints 'start them all' at $i snapshot restore saved.db; done
    begin 0 1 2
    has_all 0 1 2
}

run_cases "$@"
