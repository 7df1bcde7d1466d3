#!/usr/bin/env bash
# Strangers flood all ports of a secure cluster for FLOOD_SECONDS (6). Clients with a token are
# served meanwhile, the leader stays, and the memory is bounded and released.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/lib_secure.sh
. "$here/lib_secure.sh"
seconds=${FLOOD_SECONDS:-6}

# The bound is the manual's.
bound_mib=$(tr '\n' ' ' <"$here/../../config/docs/network.md" | sed -nE 's/.*at most ([0-9]+) MiB of a node.s memory.*/\1/p')
like "the manual states a bound" '^[0-9]+$' "$bound_mib"

# n1 has so few files that the flood could use them all.
secure_init 3
spawn_node 0 env -C "$work" prlimit --nofile=4096 "$consens" server --config consens.cfg --node n1
start 1
start 2
bootstrap_cluster && until_true 30 all_ready
is "three secure nodes are ready" 0 $?
token=$(cd "$work" && "$consens" token add web --write web/ --config consens.cfg)
like "a client has a token" '^cs1_' "$token"
find_leader >/dev/null
before="$(field 0 leader) $(field 0 ballot)"
like "there is a leader" '^n[123] ' "$before"

while IFS='|' read -r check what expected got; do
    case $check in
    is | below) "$check" "$what" "$expected" "$got" ;;
    *) echo "     $check" ;;
    esac
done < <(CONSENS_TOKEN=$token timeout $((seconds + 200)) /usr/bin/python3 -B "$here/flood/clients.py" \
    "$work/ca.pem" "$seconds" "$bound_mib" "${ports[@]}" "${pids[@]}" 2>&1 ||
    echo "is|clients.py ends|0|$?")

for i in 0 1 2; do
    is "n$((i + 1)) has the same leader and ballot" "$before" "$(field $i leader) $(field $i ballot)"
    below "and has logged few lines" $((100 + 10 * SECONDS)) "$(wc -l <"$work/node-$i.log")"
done
