# lib.sh: the four nodes of a released directory, sourced by write.sh and by
# tests/system/96_released_data.sh. Nodes 0 to 2 are `cluster`, node 3 is `single`.
#
# The member of `single` is named after its port, 6400, which others may hold: the script moves to
# a network of its own, where only loopback is.
[ "${own_network:-}" = 1 ] || exec unshare --net env own_network=1 bash "$0" "$@"
ip link set lo up
. "$(dirname "${BASH_SOURCE[0]}")/../system/lib.sh"
released=$here/../released
free_ports 3
ports[3]=6400
new_port=6500

{
    printf 'cluster\n    node\n'
    for i in 0 1 2; do
        printf '        n%d\n            http = "127.0.0.1:%d"\n' $((i + 1)) "${ports[$i]}"
    done
    printf 'server\n    log\n        segment = 40M\n'
} >"$work/cluster.cfg"

start_member() { # NODE [OPTION...]: 0 to 2
    "$consens" server --config "$work/cluster.cfg" --data "$work/cluster" --node n$(($1 + 1)) \
        "${@:2}" >>"$work/node-$1.log" 2>&1 &
    pids[$1]=$!
}

start_released() { # [OPTION...]: all four, on $work/cluster and $work/single
    local i
    for i in 0 1 2; do start_member $i "$@"; done
    # Without a jump, the state of this copy keeps the digest that its release computed.
    CONSENS_BUMP_REVISION=0 PORT=6400 "$consens" server --data "$work/single" >>"$work/node-3.log" 2>&1 &
    pids[3]=$!
    until_true 30 all_ready
}

join_new() { # NODE [OPTION...]: node 4 joins its cluster with an empty directory, and catches up
    local ports=("${ports[@]}" "$new_port")
    rm -rf "$work/new"
    PORT=$new_port "$consens" server --data "$work/new" --join="$(url "$1")" "${@:2}" \
        >>"$work/node-4.log" 2>&1 &
    pids[4]=$!
    until_true 20 is_ready 4
}

stop_released() { # n1 as one should, the others by kill -9
    local i
    kill "${pids[0]}"
    wait "${pids[0]}"
    pids[0]=
    for i in 1 2 3; do kill_nine $i; done
}

data() { # write|check|check-adopted NODE [JSON [ADDED]]
    /usr/bin/python3 "$released/data.py" "$1" "tcp://127.0.0.1:$((ports[$2] + 20000))" "${@:3}" 2>&1
}
