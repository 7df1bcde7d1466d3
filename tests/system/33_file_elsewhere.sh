# The cluster's own file is started on another machine, from where its nodes can be reached: one node of
# it, then all. The healthy cluster must not notice.
# needs: root
. "$(dirname "$0")/lib.sh"

tag=cs$$
cleanup_net() {
    local place pid
    for place in home away; do
        # Everything that still runs in the namespace is this script's own.
        for pid in $(ip netns pids "$tag-$place" 2>/dev/null); do kill -KILL "$pid"; done
        ip netns del "$tag-$place" 2>/dev/null
    done
}
trap 'cleanup_net; finish; exit $?' EXIT

ip netns add "$tag-home"
ip netns add "$tag-away"
ip link add home netns "$tag-home" type veth peer name away netns "$tag-away"
for place in home away; do
    ip netns exec "$tag-$place" ip link set lo up
    ip netns exec "$tag-$place" ip link set "$place" up
done
ip netns exec "$tag-home" ip addr add 10.77.0.1/24 dev home
ip netns exec "$tag-away" ip addr add 10.77.0.2/24 dev away

write_file() { # NAME HOST: where the nodes listen for each other
    local i
    echo 'cluster'
    echo '    insecure = 1'
    echo '    node'
    for i in 0 1 2; do
        echo "        n$i"
        echo "            http = \"127.0.0.1:300$i\""
        echo "            peer = \"tcp://$2:1300$i\""
        echo "            peer-advertise = \"tcp://10.77.0.1:1300$i\""
    done
    echo 'server'
    echo '    heartbeat = 500ms' # so that a busy machine changes no leader
}
write_file all '*' >"$work/all.cfg"
write_file one 10.77.0.1 >"$work/one.cfg"

run() { # PLACE NODE
    (exec ip netns exec "$tag-$1" "$consens" server --config "$work/all.cfg" --node "n$2" \
        --data "$work/$1") >>"$work/node-$1-$2.log" 2>&1 &
}
at_home() { ip netns exec "$tag-home" curl -sS -m 5 "$@" 2>&1; }
status() { at_home "http://127.0.0.1:300$1/-/status" | python3 -c '
import json, sys
status = json.load(sys.stdin)
print(status["ballot"], status["leader"], sorted(m["name"] for m in status["members"] if m["heard"]))'; }
serves() { [ "$(at_home -XPUT "http://127.0.0.1:300$1/$2" -d one)" = created ]; }
all_heard() { [ "$(status 0)" = "$(status 1)" ] && status 2 | grep -q "'n0', 'n1', 'n2'"; }
is_undisturbed() { # WHAT: for 3 s each node takes a write, and nothing changes
    local i refused=0 until_ms=$(($(now_ms) + 3000))
    while [ "$(now_ms)" -lt $until_ms ]; do
        for i in 0 1 2; do
            writes=$((writes + 1))
            serves $i "$writes" || refused=$((refused + 1))
        done
    done
    is "$1: all writes are taken" 0 $refused
    is "$1: no node changed its mind" "$before" "$(status 0)"
}

mark_bootstrap "$work/home"
mark_bootstrap "$work/away" # the copies try to found a cluster, too
homes=()
for i in 0 1 2; do
    run home $i
    homes+=($!)
done
pids=("${homes[@]}")
writes=0
until_true 20 serves 0 first
until_true 10 all_heard
is "the cluster serves" 0 $?
before=$(status 0)

run away 2
pids+=($!)
is_undisturbed "one node of its file runs elsewhere"
run away 0
pids+=($!)
run away 1
pids+=($!)
is_undisturbed "all nodes of its file run elsewhere"
for pid in "${pids[@]:3}"; do
    kill -KILL "$pid"
    wait "$pid" 2>/dev/null
done
is_undisturbed "they are gone"

said=$(ip netns exec "$tag-away" "$consens" server --config "$work/one.cfg" --node n0 \
    --data "$work/refused" 2>&1)
is "a file that names this machine's address is refused elsewhere" 69 $?
like "in words" '10\.77\.0\.1' "$said"
echo "$said" | tail -n 1
