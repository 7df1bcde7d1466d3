# Three nodes known by names, in a network and with an /etc/hosts of this script's own: a node needs
# only its own name to start, and finds the others when they come, move or change places.
# needs: root
[ -n "${is_inside:-}" ] || exec unshare --mount --net env is_inside=1 bash "$0"
. "$(dirname "$0")/lib.sh"

ip link set lo up
for i in 1 2 3 4; do ip addr add "10.77.0.$i/24" dev lo; done
hosts() { printf '%s\n' "127.0.0.1 localhost" "$@" >"$work/hosts"; } # in place: it stays mounted
hosts "10.77.0.1 n0.test"
mount --bind "$work/hosts" /etc/hosts
{
    echo 'cluster'
    echo '    insecure = 1'
    echo '    node'
    for i in 0 1 2; do
        echo "        n$i"
        echo "            http = \"n$i.test:3000\""
    done
    echo 'server'
    echo "    data = \"$work/data\""
} >"$work/names.cfg"

run() { # node
    "$consens" server --config "$work/names.cfg" --node "n$1" >>"$work/node-$1.log" 2>&1 &
    pids[$1]=$!
}
stop() {
    kill -TERM "${pids[$1]}"
    wait "${pids[$1]}"
    pids[$1]=
}
url() { echo "http://n$1.test:3000"; }
said() { grep -qE -- "$2" "$work/node-$1.log"; }
serves() { [ "$(put "$1" "$2" "$3")" = "$4" ]; }

run 0
until_true 10 said 0 'event=peer_unknown peer=n2'
is "a node starts without the names of the others, and says so" 0 $?
is "it is alive" 200 "$(code "$(url 0)/-/live")"
hosts "10.77.0.1 n0.test" "10.77.0.2 n1.test" "10.77.0.3 n2.test"
run 1
run 2
bootstrap_cluster --config names.cfg && until_true 20 serves 0 k one created
is "once the names are known the cluster forms" 0 $?
until_true 10 said 0 'info n0 event=peer_connected peer=n2 address=10.77.0.3:13000'
is "the log has the peer's name and address" 0 $?

stop 2
hosts "10.77.0.1 n0.test" "10.77.0.2 n1.test" "10.77.0.4 n2.test"
run 2
until_true 20 serves 2 k two updated
is "a member that came back under another address is found" 0 $?
until_true 10 said 0 'peer_connected peer=n2 address=10.77.0.4:13000'
is "by node 0, which ran on" 0 $?

# Both end at once: node 0 has no quorum until it has found both.
kill -TERM "${pids[1]}" "${pids[2]}"
wait "${pids[1]}" "${pids[2]}"
hosts "10.77.0.1 n0.test" "10.77.0.4 n1.test" "10.77.0.2 n2.test"
run 1
run 2
until_true 20 serves 0 k three updated
is "two members that changed addresses with each other are found" 0 $?
until_true 10 serves 1 k four updated
is "and find each other" 0 $?

# Debian gives a machine's own name the address 127.0.1.1. Other nodes on the same machine reach it.
stop 1
hosts "10.77.0.1 n0.test" "127.0.1.1 n1.test" "10.77.0.2 n2.test"
run 1
until_true 20 serves 1 k five updated
is "nodes on one machine reach one whose own name is a loopback address" 0 $?
is "which is no reason for a warning" 0 "$(grep -c 'event=hidden' "$work/node-1.log")"

stop 1
hosts "10.77.0.1 n0.test" "127.0.1.1 n1.test" "10.88.0.2 n2.test" # no address of this machine
run 1
until_true 10 said 1 'n1 listens for the other nodes on 127\.0\.1\.1:13000, which is reachable only'
is "nodes on other machines do not: the node says so in words" 0 $?
is "once" 1 "$(grep -c 'event=hidden' "$work/node-1.log")"
like "the others do not" '^0$' "$(grep -c 'event=hidden' "$work/node-0.log")"
