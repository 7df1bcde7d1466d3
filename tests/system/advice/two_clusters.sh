#!/usr/bin/env bash
# Where two sides have writes of their own, the advice shows them, and the operator can keep all (Z16, Z17).
# needs: more time; quicker: advice/strangers.sh and start/two_clusters.sh
# shellcheck source=tests/system/advice/lib.sh
. "$(dirname "$0")/lib.sh"

split() { # n0 is recovered by mistake, while n1 and n2 are down
    cluster 0 1 2
    end 0
    ack 1 old
    await_disks 1 2
    end 1 2
    prints 'a new cluster of one' at 0 recover --force
    begin 0
    ack 0 new
}

give_up() { # KEPT NODE...: the steps of "Two clusters" in recovery.md
    local i newest
    says 'back up both' 'consens export --from FILE' 'To give one up with its writes'
    back_up "$1"
    back_up "$2"
    differ_in "saved-$1" "saved-$2" 'new old'
    rm saved-?
    ack "$2" meanwhile
    end "${@:2}"
    for i in "${@:2}"; do save "$i"; done
    newest=$(consens recover --newest saved-? | sed -n 's/^newest: //p')
    move_aside "${@:2}"
    begin "${@:2}" --join="$(url "$1")"
    carry_over "$newest" "$1"
    has_all "$@"
}

meet_the_successor() {
    split
    begin 1 2
    exits 2 'was recovered or restored'
    exits 1 'was recovered or restored' 'Each side may hold writes that the other lacks; consens recover FILE saves them'
}

case_the_recovery_was_a_mistake() {
    meet_the_successor
    says "stop the new cluster's nodes and move their directories aside" 'delete d/n1/replaced on each old node'
    end 0
    save 0
    move_aside 0
    rm d/n[12]/replaced
    begin 1 2
    begin 0 --join
    carry_over saved-0 1
    has_all 0 1 2
}

case_the_old_nodes_join_their_successor() {
    meet_the_successor
    says 'Otherwise move d/n1 aside' '--join'
    save 1
    move_aside 1 2
    begin 1 2 --join
    carry_over saved-1 0
    has_all 0 1 2
}

serve_side_by_side() { # nodes of the last release do not stop for a recovery by this one
    local earlier
    earlier=$("$here/../released/last.sh" program) || exit 1
    consens=$earlier cluster 0 1 2
    end 0 1 2
    prints 'a new cluster of one' at 0 recover --force
    consens=$earlier begin 1 2
    begin 0
    ack 0 new
    ack 1 old
    sees 0 'two clusters serve: this one, and the cluster' 'that it has replaced'
}

case_the_recovery_is_given_up() {
    serve_side_by_side
    give_up 1 0
}

case_the_old_cluster_is_given_up() {
    serve_side_by_side
    give_up 0 1 2
}

recover_twice() { # n0 and n1, each while the other is down
    cluster 0 1 2
    end 0 1
    lose 2
    begin 1
    prints 'Recovered the cluster from n1' bootstrap --from-node n1 --give-up n0,n2
    ack 1 old
    end 1
    begin 0
    prints 'Recovered the cluster from n0' bootstrap --from-node n0 --give-up n1,n2
    ack 0 new
}

case_two_recoveries_serve() { # both have gained members, and n0 then dials the recovered n1
    recover_twice
    end 0
    begin 1
    add_replica 3 1
    end 1 3
    begin 0
    begin 1 --data spare --join
    begin 2 --join
    await has_voters 0 3
    end 1
    begin 1
    ready 1
    prints 'belong to two different clusters, so nothing was changed' bootstrap
    sees 0 'two clusters serve' 'that it has replaced'
    give_up 0 1
}

case_the_smaller_recovery_was_stopped() { # by 0.10.0, which has left this note
    recover_twice
    touch d/n1/recovered-twice
    begin 1
    exits 1 'this node serves no more' 'consens recover FILE saves them' 'with an empty directory'
    save 1
    move_aside 1
    begin 1 --join
    carry_over saved-1 0
    has_all 0 1
}

case_empty_founders_are_called_by_a_replica() {
    cluster 0 1 2
    add_replica 3 0
    stores_all 3
    end 3
    lose 0 1 2
    begin 0 1 2
    ack 0 new
    begin 3
    sees 0 'calls this node by its name' 'Otherwise one has replaced the other' 'join them to the other'
    back_up 0
    mv saved-0 given-up
    end 3
    save 3
    differ_in given-up saved-3 'first-0 new'
    move_aside 0 1 2
    follow_reports 3
    ready 3
    begin 0 1 2 --join="$(url 3)"
    carry_over given-up 3
    has_all 0 1 2 3
}

case_a_founder_has_served_alone() {
    cluster 0 1 2
    end 1 2
    lose 0
    configs[0]=alone.cfg
    list 0
    begin 0
    ack 0 alone
    begin 1 2
    exits 0 'consens recover FILE saves them' 'To join that cluster, which loses those writes'
    save 0
    move_aside 0
    ready 1
    begin 0 --join="$(url 1)"
    carry_over saved-0 1
    has_all 0 1 2
}

return_with_writes() { # the replica n1
    says 'consens recover FILE' '--join'
    end 1
    save 1
    move_aside 1
    begin 1 --join="$(url 0)"
    carry_over saved-1 0
    has_all 0 1
}

case_the_only_voter_runs_on_an_old_copy() {
    cluster 0
    end 0
    cp -a d/n0 copy
    begin 0
    add_replica 1 0
    ack 0 later
    stores_all 1
    end 1
    lose 0
    mv copy d/n0
    begin 0
    ack 0 new
    begin 1
    sees 1 'does not list this node' 'may have writes that the copy lacks'
    return_with_writes
}

case_the_only_voter_begins_empty() {
    cluster 0
    add_replica 1 0
    stores_all 1
    end 1
    lose 0
    CONSENS_REJOIN=1 begin 0
    ack 0 new
    begin 1
    sees 0 'Their status says how to save that data'
    sees 1 'To join the other cluster without that data'
    return_with_writes
}

case_the_only_voter_is_called_by_its_replica() {
    cluster 0
    add_replica 1 0
    stores_all 1
    end 1
    lose 0
    begin 0
    ack 0 new
    begin 1
    exits 0 'If this was its only voter' 'run consens recover FILE on each learner and replica'
    prints 'written to' at 0 recover own
    end 1
    save 1
    move_aside 0
    follow_reports 1
    carry_over own 1
    begin 0 --join="$(url 1)"
    has_all 0 1
}

case_two_disks_forget_synced_writes() {
    cluster 0 1 2
    for i in 0 1; do head -c 1M d/n$i/log-0000000001 >earlier-$i; done
    ack 2 forgotten{1..3} # a later block records that an earlier one is decided
    stores_all 2
    end 0 1 2
    for i in 0 1; do dd if=earlier-$i of=d/n$i/log-0000000001 bs=1M conv=notrunc status=none; done
    begin 0 1
    ack 0 new{1..9}
    begin 2
    exits "$(first_to_log reason=diverged)" 'Disks have lost synced writes' 'consens export --from FILE'
    end 0 1 2
    for i in 0 1 2; do save $i; done
    differ_in saved-0 saved-2 "$(echo forgotten{1..3} new{1..9})"
    follow_reports 0 1 2
    for i in 0 1 2; do carry_over saved-$i 0; done
    has_all 0 1 2
}

run_cases "$@"
