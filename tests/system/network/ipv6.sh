#!/usr/bin/env bash
# IPv6, in a network and with an /etc/hosts of this script's own: three nodes and all kinds of
# clients. Then an IPv4 cluster whose names have both families, also with IPv6 disabled.
# needs: root
[ -n "${is_inside:-}" ] || exec unshare --mount --net env is_inside=1 bash "$0"
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
user=${CLIENT_USER:-$PWD/build/release/client-user}
loadtest=${LOADTEST:-$PWD/build/loadtest}

ip link set lo up
ip addr add 10.77.0.1/24 dev lo
for i in 1 2 3; do ip addr add "2001:db8::$i/64" dev lo nodad; done
echo 1 >/proc/sys/net/ipv6/bindv6only
printf '%s\n' '::1 localhost' '127.0.0.1 localhost' '2001:db8::1 both.test' '10.77.0.1 both.test' \
    '2001:db8::2 six.test' >"$work/hosts"
mount --bind "$work/hosts" /etc/hosts
ports=(3000 3001 3002)

describe() { # name of the cluster, then the settings of each node, separated by spaces
    local node setting i=0
    file=$work/$1.cfg
    {
        printf 'server\n    data = "%s"\ncluster\n    insecure = 1\n    node\n' "$work/$1"
        for node in "${@:2}"; do
            echo "        n$((i++))"
            while read -r -d ' ' setting; do
                echo "            ${setting%%=*} = \"${setting#*=}\""
            done <<<"$node "
        done
    } >"$file"
}
run() { # node
    spawn_node "$1" "$consens" server --config "$file" --node "n$1"
}
kill_all() {
    local i
    for i in 0 1 2; do [ -z "${pids[$i]:-}" ] || kill_nine "$i"; done
}
said() { grep -qF -- "$2" "$work/node-$1.log"; }
says() { # what, node, text
    until_true 20 said "$2" "$3"
    is "$1" 0 $?
}
url() { echo "http://${hosts[$1]}:${ports[$1]}"; }
ask() { "$consens" "$@" --timeout 20s 2>&1; }

describe six \
    'http=[::1]:3000 peer=tcp://[2001:0DB8:0::0001]:13000 peer-advertise=tcp://both.test:13000' \
    'http=six.test:3001' 'http=[::]:3002 peer-advertise=tcp://[2001:db8:0:0::3]:13002'
hosts=('[::1]' six.test '[2001:db8::3]')
clients=('tcp://[::1]:23000' tcp://six.test:23001 'tcp://[2001:db8::3]:23002')
for i in 0 1 2; do run "$i"; done
bootstrap_cluster --config "$file" && until_true 30 all_ready
is 'three nodes form a cluster over IPv6' 0 $?
says 'a name with only an AAAA record is found' 0 'peer_connected peer=n1 address=[2001:db8::2]:13001'
says 'a name with both families is IPv6 if its node has no IPv4' 1 \
    'peer_connected peer=n0 address=[2001:db8::1]:13000'
is 'no node warns of its family' '' "$(grep -h family_mismatch "$work"/node-*.log)"
like 'the members have addresses that can be pasted' '"tcp://\[2001:db8::3\]:13002"' "$(get 0 -/members)"

leader=$(find_leader)
follower=$(((leader + 1) % 3))
"$user" "${clients[follower]} ${clients[leader]}" "${pids[follower]}" >"$work/out" 2>&1
is 'libconsens works, and leaves a node that is killed' 0 $?
grep -v '^ok' "$work/out"
kill_nine "$follower"
run "$follower"
until_true 30 all_ready
is 'the node returns' 0 $?

ask put key one --config "$file" >/dev/null
is 'the command line writes, given the file' 0 $?
for endpoint in "${clients[@]}"; do
    is "it reads at $endpoint" one "$(ask get key --endpoints "$endpoint")"
done
is 'curl reads at the name' one "$(get_until 1 key)"
is '[::] serves IPv4 too, despite bindv6only' one "$(ask get key --endpoints tcp://10.77.0.1:23002)"
like 'missing brackets are named' 'needs brackets, as in \[::1\]:23000' \
    "$(ask get key --endpoints tcp://::1:23000)"
is 'pyzmq writes' created "$(/usr/bin/python3 -c '
import msgpack, zmq
socket = zmq.Context().socket(zmq.REQ)
socket.linger, socket.rcvtimeo, socket.ipv6 = 0, 20000, True
socket.connect("tcp://[::1]:23000")
socket.send(msgpack.packb([1, "put", "python", "value"]))
print(msgpack.unpackb(socket.recv())[1])' 2>&1)"
for endpoint in "${clients[1]}" "$(url 0)"; do
    "$loadtest" --quiet --warmup 1ms --duration 1s --clients 1 --keys 1 \
        --endpoints "$endpoint" >/dev/null
    is "loadtest is served at $endpoint" 0 $?
done

ask put key two --config "$file" >/dev/null
kill_nine "$(find_leader)"
is 'a write survives the leader' two "$(ask get key --config "$file")"
ask put key three --config "$file" >/dev/null
is 'and the next leader takes writes' 0 $?
kill_all

hosts=('[::1]' '[::1]' '[::1]')
for i in 0 1 2; do start "$i" 'CLUSTER=http://[::1]:3000,http://[0::1]:3001/,http://[::0001]:3002'; done
until_true 30 all_ready
is 'CLUSTER forms a cluster on [::1]' 0 $?
ask leader "[::1]:${ports[($(find_leader) + 1) % 3]}" --endpoints 'tcp://[::1]:23000' >/dev/null
is 'commands take the names of its nodes' 0 $?
kill_all

describe mismatch 'http=0.0.0.0:3000 peer-advertise=tcp://six.test:13000' 'http=127.0.0.1:3001'
run 0
says 'a node on 0.0.0.0 whose name is IPv6 warns' 0 \
    'family_mismatch peer=tcp://0.0.0.0:13000 peer_advertise=tcp://[2001:db8::2]:13000'
kill_all

# With two outgoing ports, of which one is the absent peer's, TCP soon connects a socket to itself.
describe loop 'http=localhost:3000 peer=tcp://[::1]:13000' 'http=localhost:3001 peer=tcp://[::1]:13501'
echo 13500 13501 >/proc/sys/net/ipv4/ip_local_port_range
run 0
is_looped() { [ -n "$(ss -Htn state established src '[::1]:13501' dst '[::1]:13501')" ]; }
# The node may have closed it already.
has_looped() { [ -n "$(ss -Htan src '[::1]:13501' dst '[::1]:13501')" ]; }
until_true 60 has_looped
is 'a node connects to itself on ::1' 0 $?
echo 32768 60999 >/proc/sys/net/ipv4/ip_local_port_range
run 1
says 'and still finds the peer that takes the port' 0 'peer_connected peer=n1 address=[::1]:13501'
is_unlooped() { ! is_looped; }
until_true 20 is_unlooped
is 'and ends that connection' 0 $?
kill_all

describe four 'http=localhost:3000 peer=tcp://both.test:13000' \
    'http=0.0.0.0:3001 peer-advertise=tcp://both.test:13001' 'http=localhost:3002'
hosts=(127.0.0.1 127.0.0.1 127.0.0.1)
for i in 0 1 2; do run "$i"; done
bootstrap_cluster --config "$file" && until_true 30 all_ready
is 'names with both families stay IPv4' 0 $?
ask put key four --endpoints tcp://both.test:23001 >/dev/null
is 'clients reach IPv4 nodes by such names' four "$(ask get key --endpoints tcp://localhost:23002)"
kill_all

echo 1 >/proc/sys/net/ipv6/conf/all/disable_ipv6
for i in 0 1 2; do run "$i"; done
is 'they run with IPv6 disabled' four "$(ask get key --config "$file")"
kill_all
describe disabled 'http=localhost:3000 client=tcp://[::1]:23000'
like 'an IPv6 address is then refused' 'tcp://\[::1\]:23000 is not an address of this machine' \
    "$(timeout 30 "$consens" server --config "$file" 2>&1)"
