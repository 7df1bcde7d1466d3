# lib_faults.sh: three nodes with the etcd port that can be killed, paused and cut off from their
# peers, but not from their clients. Sourced after lib.sh.
#
# Each pair of nodes talks through a relay.py of its own. Stopping a node's two relays cuts it off.
# shellcheck shell=bash disable=SC2034,SC2154 # ports, pids, work and here are those of lib.sh

declare -a relays=() # [i]: between the two nodes other than i

start() {
    spawn_node "$1" "$consens" server --config "$work/n$1.cfg" --data "$work/data" --node "n$1"
}

# Sets $etcd_urls, and waits until all nodes are ready.
faulty_cluster() {
    local from to far links pairs=('' '' '')
    free_ports 12
    links=("${ports[@]:3}") # [3 * from + to]; where both are equal, the node's etcd port
    ports=("${ports[@]:0:3}")
    etcd_ports=("${links[0]}" "${links[4]}" "${links[8]}")
    etcd_urls=http://$(etcd_address 0),http://$(etcd_address 1),http://$(etcd_address 2)
    for from in 0 1 2; do
        printf 'server\n    log\n        segment = 40M\ncluster\n    node\n' >"$work/n$from.cfg"
        for to in 0 1 2; do
            node_entry "n$to" "${ports[to]}" etcd "$(etcd_address $to)"
            [ $from = $to ] && continue
            printf '            peer-advertise = "tcp://127.0.0.1:%d"\n' "${links[3 * from + to]}"
            pairs[3 - from - to]+=" ${links[3 * from + to]}:$((ports[to] + 10000))"
        done >>"$work/n$from.cfg"
    done
    for far in 0 1 2; do
        # shellcheck disable=SC2086 # two pairs of ports
        RELAY_SECONDS=3600 "$here/relay.py" "$work/carried-$far" 0 0 ${pairs[far]} &
        relays[far]=$!
        helpers+=($!)
    done
    start_all && until_true 60 all_ready
}

signal_relays_of() { kill "-$1" "${relays[($2 + 1) % 3]}" "${relays[($2 + 2) % 3]}"; }

begin_fault() { # kill|pause|cut, node
    case $1 in
    kill) kill_nine "$2" ;;
    pause) kill -STOP "${pids[$2]}" ;;
    cut) signal_relays_of STOP "$2" ;;
    esac
}

end_fault() { # the same; waits until all nodes are ready
    case $1 in
    kill) start "$2" ;;
    pause) kill -CONT "${pids[$2]}" ;;
    cut) signal_relays_of CONT "$2" ;;
    esac
    until_true 60 all_ready
}

restart_all() {
    kill -KILL "${pids[@]}"
    wait "${pids[@]}"
    start_all && until_true 60 all_ready
} 2>/dev/null
