# The peers' ports lie in the range from which the kernel takes the ports of outgoing connections, as
# 32768 to 60999 do. Here that range is small, so that a node which calls an absent peer soon calls
# from the very port that it calls: it must not meet itself there, and keep the peer out.
# needs: root
[ -n "${is_inside:-}" ] || exec unshare --mount --net env is_inside=1 bash "$0"
. "$(dirname "$0")/lib.sh"

ip link set lo up
ip addr add 10.77.0.1/24 dev lo
mount -t proc proc /proc # of this network
echo "33330 33337" >/proc/sys/net/ipv4/ip_local_port_range

meet() { # ADDRESS: two nodes there; the second is late
    local ip=$1 i
    {
        echo 'cluster'
        echo '    insecure = 1'
        echo '    node'
        for i in 0 1; do
            echo "        n$i"
            echo "            http = \"$ip:300$i\""
            echo "            peer = \"tcp://$ip:3333$((2 * i))\""
        done
        echo 'server'
        echo "    data = \"$work/data-$ip\""
    } >"$work/$ip.cfg"
    mark_bootstrap "$work/data-$ip" # the command would take some of the few ports
    limit_time_wait 64 # a brief connection to itself must leave a trace
    run "$ip" 0
    # What would be a connection to itself is one within 3 s (some 15 attempts from 4 ports).
    holds_within 3 is_self_connected "$ip:33332"
    is "$ip: a node does not meet itself at the port of an absent peer" 1 $?
    run "$ip" 1
    until_true 10 grep -q "HTTP on http://$ip:3001" "$work/node-1.log"
    is "$ip: the peer gets its port" 0 $? # before curl calls from one of these
    limit_time_wait 0 # or closed connections would use up the few ports
    until_true 20 serves "$ip"
    is "$ip: both serve" 0 $?
    like "$ip: the log names the port" 'event=port_not_reserved .*port 33330 \(peer\)' \
        "$(cat "$work/node-0.log")"
    like "$ip: the status names the port" '"warnings":\[[^]]*port 33330 \(peer\)' \
        "$(curl -sS -m 5 "http://$ip:3000/-/status")"
    for i in 0 1; do
        kill -TERM "${pids[$i]}"
        wait "${pids[$i]}"
        pids[i]=
    done
}
run() { # ADDRESS NODE
    "$consens" server --config "$work/$1.cfg" --node "n$2" >>"$work/node-$2.log" 2>&1 &
    pids[$2]=$!
}
is_self_connected() {
    ss -Htan | awk -v port="$1" '$4 == port && $5 == port { found = 1 } END { exit !found }'
}
serves() { [ "$(curl -sS -m 5 -XPUT "http://$1:3000/k" -d one 2>&1)" = created ]; }
limit_time_wait() { echo "$1" >/proc/sys/net/ipv4/tcp_max_tw_buckets; }

meet 127.0.0.1
meet 10.77.0.1
