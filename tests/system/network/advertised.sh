#!/usr/bin/env bash
# Clients behind port mappings, tunnels and load balancers, and within the nodes' own network.
# This namespace is the host. Container N has the address 10.79.0.N and knows the nodes' names.
# needs: root
[ -n "${IS_CONTAINED:-}" ] || IS_CONTAINED=1 exec unshare -mnpf --mount-proc --kill-child bash "$0"
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
unset CONSENS_ENDPOINTS CONSENS_DISCOVERY
cd "$work" || exit 1

# The name server never responds, so a command that waited for it would time out.
printf 'nameserver 127.0.0.1\noptions timeout:30 attempts:5\n' >resolv.conf
echo '127.0.0.1 localhost' >hosts
printf '%s\n' '127.0.0.1 localhost' '10.79.0.'{'1 n1','2 n2','3 n3','100 service'} >inner-hosts
mount --bind resolv.conf /etc/resolv.conf && mount --bind hosts /etc/hosts || exit 1
ip link set lo up && ip link add br0 up type bridge && ip address add 10.79.0.100/24 dev br0 || exit 1
/usr/bin/python3 -c 'import socket, time
server = socket.socket(type=socket.SOCK_DGRAM)
server.bind(("127.0.0.1", 53))
time.sleep(300)' &
helpers+=($!)

declare -a containers=()
inside() { nsenter -t "${containers[$1]}" -m -n --wd="$work" "${@:2}"; } # N COMMAND...
is_asleep() { [ "$(cat "/proc/$1/comm")" = sleep ]; }
for i in 1 2 3 4 5; do
    unshare -mn sleep 300 &
    containers[i]=$!
    helpers+=($!)
    until_true 10 is_asleep "${containers[i]}"
    ip link add "v$i" up master br0 type veth peer name eth0 netns "${containers[i]}"
    inside $i sh -c "mount --bind inner-hosts /etc/hosts; ip link set lo up; ip link set eth0 up
        ip address add 10.79.0.$i/24 dev eth0"
done
run_node() { # N NAME=VALUE...
    spawn_node "$1" nsenter -t "${containers[$1]}" -m -n env CONSENS_DATA="$work/data$1" CONSENS_HTTP=0.0.0.0:3000 \
        CONSENS_ETCD=0.0.0.0:2379 "${@:2}" "$consens" server
}
map() { # MAPPING...; replaces the earlier ones
    [ -z "${mapper:-}" ] || { kill "$mapper" && wait "$mapper"; } 2>/dev/null
    rm -f mapped
    /usr/bin/python3 "$here/network/mapper.py" "$@" >mapped &
    mapper=$!
    helpers+=("$mapper")
    until_true 20 test -s mapped
}
cs() { timeout 20 "$consens" "$@" 2>&1; }
responds() { curl -skf -m 5 -o /dev/null "$1/-/ready"; }
urls() { grep -oE "\"($1)\":\[?\"[^\"]*" | sed 's/.*"//' | xargs; } # FIELDS, of the JSON on stdin

# ---- one node, as with docker run -p 8080:3000 -p 28080:23000; container 5 is another cluster
run_node 4 CONSENS_INSECURE=1
run_node 5 CONSENS_INSECURE=1
for i in 4 5; do bootstrap_cluster --endpoints tcp://10.79.0.$i:23000; done
single=(127.0.0.1:{8080,3000}'=10.79.0.4:3000' 127.0.0.1:12379=10.79.0.4:2379 127.0.0.1:23000=10.79.0.5:23000)
map "${single[@]}" 127.0.0.1:28080=10.79.0.4:23000
until_true 30 responds http://localhost:8080 && until_true 30 responds http://10.79.0.5:3000
members() { curl -s -m 10 "$1/v3/cluster/member/list" -d '{}' "${@:2}"; }
is 'a node without a name repeats the address that the client used' 'tcp://localhost:13000 http://localhost:12379' \
    "$(members http://localhost:12379 | urls 'clientURLs|peerURLs')"
is '... or that of the socket' http://10.79.0.4:2379 "$(members 10.79.0.4:2379 -0 -H Host: | urls clientURLs)"
like '... also over gRPC' 'http://(localhost|127.0.0.1):12379' "$(etcdctl --endpoints localhost:12379 member list)"
is '... and in /-/members' 'http://10.79.0.4:3000 tcp://10.79.0.4:23000' \
    "$(curl -s -m 10 10.79.0.4:3000/-/members | urls 'url|client')"
is 'without advertised ports, a command uses the URL itself' created "$(cs put mapped v --endpoints http://localhost:8080)"
is '... also if another cluster is on the listen port' updated "$(cs put mapped v --endpoints http://localhost:3000)"

kill_nine 4
run_node 4 CONSENS_INSECURE=1 CONSENS_HTTP_ADVERTISE=kv.example:8080 CONSENS_CLIENT_ADVERTISE=tcp://localhost:28080
until_true 30 responds http://localhost:8080
is 'a command works through advertised ports' created "$(cs put k v --endpoints http://localhost:8080)"
is '... also past another cluster' updated "$(cs put k v --endpoints http://localhost:3000)"
is 'a browser may use an advertised host' '200 403' \
    "$(for host in kv other; do code localhost:8080/k -H "Host: $host.example" -H 'Sec-Fetch-Site: none' && echo; done | xargs)"
map "${single[@]}" 127.0.0.1:28080=10.79.0.5:23000
is '... or on the advertised port' updated "$(cs put k v --endpoints http://localhost:8080)"
is 'which has got no write' '404 404' "$(code 10.79.0.5:3000/k) $(code 10.79.0.5:3000/mapped)"
kill_nine 4
kill_nine 5

# ---- three secure nodes, published on the host as with a compose file; container 5 is a client
"$consens" init 127.0.0.1:3000 >/dev/null 2>&1
shared=(CONSENS_NODES='n1,n2,n3' CONSENS_SECRET="$work/secret")
run_member() {
    run_node "$1" "${shared[@]}" CONSENS_NODE="n$1" CONSENS_HTTP_ADVERTISE="https://kv.example:300$1" \
        CONSENS_CLIENT_ADVERTISE="localhost:2300$1" CONSENS_ETCD_ADVERTISE="localhost:2379$1"
}
published=()
for i in 1 2 3; do
    run_member $i
    published+=("127.0.0.1:300$i=10.79.0.$i:3000" "127.0.0.1:2300$i=10.79.0.$i:23000" "127.0.0.1:2379$i=10.79.0.$i:2379")
done
map "${published[@]}" 127.0.0.1:3000=10.79.0.2:3000 127.0.0.1:23000=10.79.0.2:23000 \
    10.79.0.100:3000=10.79.0.1:3000,10.79.0.2:3000 10.79.0.100:23000=10.79.0.3:23000
bootstrap_cluster --endpoints https://localhost:3001,https://localhost:3002,https://localhost:3003 --secret secret
CONSENS_TOKEN=$("$consens" token root --config consens.cfg)
export CONSENS_TOKEN CURL_CA_BUNDLE=$work/ca.pem
inner_list() { inside 5 curl -s -m 10 https://n1:2379/v3/cluster/member/list -d '{}' | urls clientURLs; }
has_inner_list() { [ "$(inner_list)" = 'https://n1:2379 https://n2:2379 https://n3:2379' ]; }
until_true 30 has_inner_list
is "etcd's member list has the nodes' names for a client within" 0 $?
is '... and the advertised URLs for one on the host' "$(echo https://localhost:2379{1,2,3})" \
    "$(members https://localhost:23792 | urls clientURLs)"
like '... also over gRPC' 'https://n3:2379' "$(inside 5 etcdctl --endpoints https://n1:2379 --cacert ca.pem member list)"
is 'any member lists all advertised URLs, and has its own in its certificate' "$(echo https://kv.example:300{1,2,3})" \
    "$(curl -s -m 10 --oauth2-bearer "$CONSENS_TOKEN" --resolve kv.example:3001:127.0.0.1 https://kv.example:3001/-/members | urls url)"
is 'a command works on the host' created "$(cs put k v0 --endpoints https://localhost:3001)"
is '... through a tunnel to one node' v0 "$(cs get k --endpoints https://localhost:3000)"
is '... and through a balancer' v0 "$(inside 5 timeout 20 "$consens" get k --endpoints https://service:3000 2>&1)"

# Each of these knows only n1, which then fails.
timeout 120 "$consens" watch k --endpoints https://localhost:3001 >by-url 2>&1 &
helpers+=($!)
timeout 120 "$consens" watch k --endpoints tcp://localhost:23001 >by-port 2>&1 &
helpers+=($!)
inside 5 timeout 120 "$consens" watch k --endpoints https://n1:3000 >within 2>&1 &
helpers+=($!)
inside 1 timeout 120 "$consens" watch k --endpoints https://localhost:3000 >on-node 2>&1 &
helpers+=($!)
all_see() { cs put k "$1" --endpoints https://localhost:3002 >/dev/null && [ "$(grep -l "$1" by-url by-port within on-node | wc -l)" = 4 ]; }
until_true 30 all_see before
learned_ms=$(($(now_ms) + 1500)) # a client asks for the members at least once a second
has_learned() { all_see "v$(now_ms)"; [ "$(now_ms)" -ge $learned_ms ]; }
until_true 30 has_learned
kill_nine 1
until_true 30 all_see after
is 'clients on the host and within fail over' 0 $?
is 'a command in the container of the failed node uses the others' after \
    "$(inside 1 env -u CONSENS_TOKEN "${shared[@]}" CONSENS_NODE=n1 CONSENS_HTTP=0.0.0.0:3000 CONSENS_CLIENT_ADVERTISE=localhost:23001 \
        timeout 20 "$consens" get k 2>&1)"
