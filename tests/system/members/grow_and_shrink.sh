#!/usr/bin/env bash
# One node grows to five, shrinks to three, has every machine replaced, and shrinks to one, under a
# checked load whose clients were given only the first node. Each step prints its longest write.
# needs: time; quicker: keep.sh and `sim --members`
. "$(dirname "$0")/../lib.sh"
checked_load=${CHECKED_LOAD:-$PWD/build/release/checked-load}
free_ports 8

name() { echo "127.0.0.1:${ports[$1]}"; }
endpoint() { echo "tcp://127.0.0.1:$((ports[$1] + 20000))"; }
run_node() { # node, flags
    PORT="${ports[$1]}" spawn_node "$1" env -C "$work" "$consens" server "${@:2}"
}
has_voters() { # node to ask, count
    [ "$(curl -sS -m 5 "$(url "$1")/-/members" 2>&1 | grep -o '"voter"' | wc -l)" = "$2" ]
}

writes=0 faults=0 longest_ms=0
count_load() { # adds the load's figures since the last call; true if it has written
    local new_writes new_faults new_ms
    echo >&"${load[1]}"
    read -rt 10 new_writes new_faults new_ms <&"${load[0]}" || return 1
    writes=$((writes + new_writes)) faults=$((faults + new_faults))
    longest_ms=$((new_ms > longest_ms ? new_ms : longest_ms))
    [ "$writes" -ge "$writes_wanted" ]
}
finish_step() { # what, node to ask, voters
    until_true 20 has_voters "$2" "$3"
    local is_done=$? writes_wanted=0
    count_load
    writes_wanted=$((writes + 40))
    until_true 20 count_load
    is "$1, and no request fails (longest write: $longest_ms ms)" '0 0 0' "$is_done $? $faults"
    writes=0 faults=0 longest_ms=0
}
has_ended() { ! kill -0 "${pids[$1]}" 2>/dev/null; }
remove() { # node, node to ask
    local code=running
    "$consens" member rm "$(name "$1")" --endpoints "$(endpoint "$2")" >"$work/out" 2>&1
    local removed=$?
    if until_true 10 has_ended "$1"; then
        wait "${pids[$1]}"
        code=$?
        pids[$1]=
    fi
    is "node $1 is removed and exits ($(cat "$work/out"))" '0 0' "$removed $code"
}

run_node 0
until_true 20 is_ready 0
coproc load { exec "$checked_load" "$(endpoint 0)"; }
helpers+=("$!")
finish_step 'one node serves' 0 1

run_node 1 --join="$(url 0)"
run_node 2 --join="$(url 0)"
finish_step '1 -> 3' 0 3
run_node 3 --join="$(url 1)"
run_node 4 --join="$(url 2)"
finish_step '3 -> 5' 0 5
mkdir "$work/missed"
kill -STOP "${pids[4]}"
cp -a "$work/consens-data-${ports[4]}/." "$work/missed"
kill -CONT "${pids[4]}"
remove 4 0
remove 3 3
finish_step '5 -> 3' 0 3

for old in 0 1 2; do
    new=$((old + 5))
    run_node $new --join="$(url 2)"
    until_true 20 has_voters 2 4
    remove $old $new
    finish_step "node $new replaces node $old" $new 3
done

like 'a directory that missed all of this is told so' 'have left the cluster' \
    "$(cd "$work" && PORT=${ports[4]} timeout 10 "$consens" server --data missed --join="$(url 7)" 2>&1)"

leader=$(find_leader)
last=$((leader == 7 ? 6 : 7))
for node in "$leader" 5 6; do
    [ -z "${pids[node]}" ] || [ "$node" = $last ] || remove "$node" "$node"
done
finish_step '3 -> 1, the leader first' "$last" 1
like 'the last voter stays' 'only voter' \
    "$("$consens" member rm "localhost:${ports[last]}" --endpoints "$(endpoint "$last")" 2>&1)"
