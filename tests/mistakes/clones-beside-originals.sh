# Snapshots of the volumes of a grown cluster are started at other addresses, from where they reach production: all of
# them, then two that list each other, then all during an outage of production, which comes back node by node.
. "$(dirname "$0")/lib.sh"

for try in $tries; do
    found
    grow
    put_acknowledged 1 order paid
    for drill in all majority outage; do clone_into $drill 0 1 2; done

    for i in 3 4 5; do elsewhere $i all; done
    for i in 3 4 5; do halts_as_clone $i; done
    until_true 5 grep -q 'warning_begins name=clone' "$work"/node-[012].log
    is "production logs it" 0 $?
    like "and warns" "a clone of the data directory of" "$(for i in 0 1 2; do field $i warnings; done)"
    rm "$work/node-3.log"
    elsewhere 3 all
    halts_as_clone 3

    rm "$work"/node-[45].log
    config majority.cfg 0 4 5
    for i in 4 5; do run $i majority.cfg majority; done
    for i in 4 5; do halts_as_clone $i; done
    put_acknowledged 0 meanwhile 1

    for i in 0 1 2; do kill_nine $i; done
    for i in 3 4 5; do elsewhere $i outage; done
    serve 0
    until_true 20 warns 0 "may be its clone"
    is "n0 does not take the clones for its peers" 0 $?
    never_lies 1 0
    for i in 1 2; do serve $i; done
    all_is_well 0 1 2
    is "no original has lost its vote" "" "$(grep -h event=halt "$work"/node-[012].log)"
    no_trace_of_clones
done
