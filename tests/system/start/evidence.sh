#!/usr/bin/env bash
# Nodes on loopback without a secret form no empty cluster where data is asked for (Z17).
# needs: time; quicker: test_start_table.c and `sim --starts`
# Each case begins without nodes and data, and depends on no other.
# shellcheck source=tests/system/restores/lib.sh
. "$(dirname "$0")/../restores/lib.sh"
end_all() { for i in 0 1 2; do [ -z "${pids[i]:-}" ] || kill_nine "$i"; done; }
begin_all() { for i in 0 1 2; do begin $i "$@"; done; }

# Leaves the directories of a stopped cluster with one key.
make_stopped_cluster() {
    begin_all
    serves 'a cluster runs'
    write 0 key value >out
    await_disks 0 1 2
    end_all
}

founds_nothing() { # WHAT, PATTERN of the warning
    says "$1: empty nodes say why they wait" 0 "$2" status
    is "$1: they take no write" 503 "$(code -XPUT "$(url 0)/key?timeout=2s" -d empty)"
}

founders_that_only_join_found_nothing() {
    CONSENS_JOIN=only begin_all
    founds_nothing 'join = only' 'waits for a cluster'
}

one_founder_that_only_joins_is_named() {
    begin 0 && begin 1 && CONSENS_JOIN=only begin 2
    says 'the others name it' 0 'n2: empty directory that waits for data.*The status of n2' status
    is 'they expect no reports yet' '[]' "$(body_of 0 /-/status | jq -c .findings)"
    bootstrap_cluster --config c.cfg
    serves 'an order founds the cluster'
}

founders_that_adopt_found_nothing() {
    begin_all --adopt
    founds_nothing --adopt 'nothing to adopt'
}

a_founder_with_earlier_files_founds_nothing() {
    mkdir -p d/n0/before-recovery-1
    begin_all
    founds_nothing 'earlier files' 'before-recovery-1 holds its earlier data'
}

etcd_flags_found_nothing_in_the_data_of_a_server() {
    make_stopped_cluster
    mkdir -p d-aside/n0/before-recovery-1
    for directory in d d/n0 d-aside; do
        timeout 20 "$consens" etcd --data-dir $directory --listen-client-urls "$(url 0)" --listen-peer-urls "$(url 1)" 2>out
        like "consens etcd founds nothing in $directory" '^65 .*holds the data of (consens server|a node)' "$? $(tail -n 1 out)"
    done
}

recover_keeps_the_old_files_of_a_rejoin() {
    make_stopped_cluster
    mkdir d/n1/rejoin-admitted && cp d/n1/superblock d/n1/rejoin-admitted # a rejoin, just after its commit
    "$consens" recover saved --config c.cfg --data d --node n1 >out 2>&1
    like 'recover says how to read the old files' 'data d/n1/before-rejoin-1' "$(tail -n 1 out)"
    like 'that command reads them' ' 1 keys' "$("$consens" recover saved --data d/n1/before-rejoin-1 2>&1)"
}

for case in founders_that_only_join_found_nothing one_founder_that_only_joins_is_named \
    founders_that_adopt_found_nothing a_founder_with_earlier_files_founds_nothing \
    etcd_flags_found_nothing_in_the_data_of_a_server recover_keeps_the_old_files_of_a_rejoin; do
    echo "# ${case//_/ }"
    $case
    end_all
    rm -rf d d-aside
done
