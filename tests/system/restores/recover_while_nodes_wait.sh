#!/usr/bin/env bash
# Empty nodes that wait for a cluster without a quorum join its recovery by themselves (Z10).
# FAULTS=all tries each survivor with each way to join and to recover, which takes some minutes.
# long waiting-nodes: FAULTS=all
# shellcheck source=tests/system/restores/lib.sh
. "$(dirname "$0")/lib.sh"

alone() { echo --data d --node "n$1" --http "127.0.0.1:${ports[$1]}" --config alone.cfg; }
printf 'server\n    http\n        threads = 8\n    log\n        segment = 40M\n' >alone.cfg
begin_alone() { # node index [OPTION...]: with settings that list no other node
    # shellcheck disable=SC2046
    spawn_node "$1" "$consens" server $(alone "$1") "${@:2}"
}
wait_for() { # node index, survivor, how
    case $3 in
    url) begin_alone "$1" --join="$(url "$2")" ;;
    file) begin "$1" --join ;;
    variable) JOIN=1 begin "$1" ;;
    esac
}
has_heard() { has_said "$1" status '"role": ?"guest"' && has_said "$1" members '"membership"'; }
tolerates_one() { [ "$(field "$1" failures_tolerated)" = 1 ]; }

try() { # survivor, how the others join, force|restore [, seconds without the survivor]
    local survivor=$1 name="n$1 survives, join by $2, $3${4:+ after $4 s}" i
    local lost=($(((survivor + 1) % 3)) $(((survivor + 2) % 3)))
    rm -rf d
    # The seats are n0, n2, n1: not those of the file.
    begin_alone 0
    until_true 20 is_ready 0
    for i in 2 1; do
        begin "$i" --join
        until_true 20 is_ready "$i"
    done
    until_true 20 has_voters 0 3
    write "$survivor" key value >out
    await_disks "$survivor"
    for i in "${lost[@]}"; do kill_nine "$i"; done
    for i in "${lost[@]}"; do
        rm -r "d/n$i"
        wait_for "$i" "$survivor" "$2"
    done
    for i in "${lost[@]}"; do until_true 20 has_heard "$i"; done
    kill_nine "$survivor"
    sleep "${4:-0}"
    if [ "$3" = force ]; then
        "$consens" recover --force --config c.cfg --data d --node "n$survivor" >out
        begin "$survivor"
    else
        "$consens" recover file --config c.cfg --data d --node "n$survivor" >out
        rm -r "d/n$survivor"
        # shellcheck disable=SC2046
        "$consens" snapshot restore file $(alone "$survivor") >out
        begin_alone "$survivor"
    fi
    until_true 30 tolerates_one "$survivor"
    is "$name: all three vote" 0 $?
    is "$name: with the data" "value value" "$(get_until "${lost[0]}" key) $(get_until "${lost[1]}" key)"
    for i in 0 1 2; do kill_nine "$i"; done
}

if [ "${FAULTS:-}" = all ]; then
    for kept in 0 1 2; do
        for how in file variable url; do
            try "$kept" "$how" force
            try "$kept" "$how" restore
        done
    done
    # By then they have forgotten the members, and a new node would have given up.
    try 1 url force 12
    try 2 file restore 12
else
    try 2 file force
fi
