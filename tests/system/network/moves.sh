#!/usr/bin/env bash
# Nodes find each other at new addresses (G9). Each node has an /etc/hosts of its own, which stands
# for its cache of names. Several clusters run at once, because each fault takes seconds to mend.
# needs: root
[ -n "${is_inside:-}" ] || exec unshare --net env is_inside=1 bash "$0"
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
cd "$work" || exit 1
ip link set lo up
for i in 1 2 3 4; do ip addr add "fd00::$i/128" dev lo nodad; done
(umask 077 && printf '%064d\n' 1 >secret)
declare -A index=() hosts_of=()

# A node is CLUSTER-N, and has the name nN. Its host name is nN.test.
configure() { # cluster, its setting
    printf 'server\n    log\n        segment = 40M\ncluster\n    %s\n    node\n' "$2" >"$1.cfg"
    for i in 1 2 3; do printf '        n%d\n            http = "n%d.test:3000"\n' $i $i; done >>"$1.cfg"
}
names() { # node, then for n1, n2 and n3 their addresses, with commas between them
    local node=$1 i=0 list ip
    shift
    for list; do
        i=$((i + 1))
        for ip in ${list//,/ }; do echo "$ip n$i.test"; done
    done >"$node.hosts" # in place: it stays mounted
}
echo 'multi on' >host.conf
run() { # node, the host at which it serves, flags
    local node=$1
    hosts_of[$node]=$2
    shift 2
    [ $# -gt 0 ] || set -- --config "${node%-*}.cfg"
    touch "$node.hosts"
    index[$node]=${index[$node]:-${#index[@]}}
    # shellcheck disable=SC2016
    log_name=$node RESOLV_HOST_CONF=$work/host.conf spawn_node "${index[$node]}" unshare --mount sh -c 'mount \
        --bind "$0" /etc/hosts && exec "$@"' "$node.hosts" "$consens" server --node "n${node#*-}" \
        --data "${node%-*}.data" "$@"
}
crash() { for node; do kill_nine "${index[$node]}"; done; }
stop() {
    local node
    for node; do kill -TERM "${pids[${index[$node]}]}"; done
    for node; do wait "${pids[${index[$node]}]}"; done
}
ask() { # node, path, curl's options
    local scheme=http
    [ "${1%-*}" = stale ] && scheme=https
    curl -sgk -m 5 "$scheme://${hosts_of[$1]}:3000$2" "${@:3}"
}
are_ready() { for node; do ask "$node" /-/ready -f -o /dev/null || return 1; done; }
has_switched() { [ "$(grep -l . "$1".data/n{1,2,3}/members 2>/dev/null | wc -l)" = 3 ] && are_ready "$1"-{1,2,3}; }
said() { grep -qE -- "$2" "node-$1.log"; }
expect() { # what, command
    until_true 25 "${@:2}"
    is "$1" 0 $?
}
bootstrap_at() { # cluster, options; this script resolves none of the nodes' names
    local i endpoints=
    for i in 1 2 3; do endpoints+="${endpoints:+,}tcp://${hosts_of[$1-$i]}:23000"; done
    bootstrap_cluster --endpoints "$endpoints" "${@:2}"
}
found() { # cluster, three addresses
    local cluster=$1 i
    shift
    for i in 1 2 3; do
        names "$cluster-$i" "$@"
        run "$cluster-$i" "$(sed -E 's/.*:.*/[&]/' <<<"${!i}")"
    done
}
by_url() { run "$1" "$2" --http "$2:3000" "${@:3}"; }

# ---- the clusters form ----
configure stale "secret = \"$work/secret\""
configure six 'insecure = 1'
configure ours 'insecure = 1'
configure theirs 'insecure = 1'
configure late 'insecure = 1'
found stale 127.1.0.1 127.1.0.2 127.1.0.3
found six fd00::1 fd00::2 fd00::3
found ours 127.3.0.1 127.3.0.2 127.3.0.3
found theirs 127.4.0.1 127.4.0.2 127.4.0.3
by_url ring-1 127.5.0.1
by_url ring-2 127.5.0.2 --join=http://127.5.0.1:3000
by_url ring-3 127.5.0.3 --join=http://127.5.0.1:3000
# The first address of n2 is dead, and n1 has none for n3.
names late-1 127.6.0.1 127.6.0.9,127.6.0.2 ""
names late-2 127.6.0.1 127.6.0.2 127.6.0.3
names late-3 127.6.0.1 127.6.0.9,127.6.0.2 127.6.0.3
for i in 1 2 3; do run late-$i 127.6.0.$i; done
# The name of its URL does not resolve yet. No member will ever resolve its own.
echo '127.6.0.4 n4.test' >late-4.hosts
printf 'cluster\n    insecure = 1\n    node\n        n4\n            http = "n4.test:3000"\n' >joiner.cfg
run late-4 127.6.0.4 --config joiner.cfg --join=http://service.test:3000
bootstrap_at stale --secret secret
for cluster in six ours theirs; do bootstrap_at $cluster; done
for cluster in stale six ours theirs ring; do expect "$cluster forms" has_switched $cluster; done

# ---- the faults ----
crash stale-3
names stale-3 127.1.0.1 127.1.0.2 127.1.0.13
run stale-3 127.1.0.13

stop six-1 six-2 six-3
names six-1 fd00::2 fd00::3 fd00::4
names six-2 fd00::2 fd00::3 fd00::3
run six-1 '[fd00::2]'
run six-2 '[fd00::3]'
names six-3 fd00::1 fd00::3 fd00::4
run six-3 '[fd00::4]'

crash ring-1 ring-2 ring-3
for i in 1 2 3; do by_url ring-$i 127.5.0.1$i --join=http://127.5.0.1$((i % 3 + 1)):3000; done

stop ours-3 theirs-3
names theirs-3 127.4.0.1 127.4.0.2 127.3.0.3
run theirs-3 127.3.0.3
expect "a namesake of another cluster is noticed" said ours-1 \
    'peer_mistaken peer=n3 address=127.3.0.3:13000 .*named n3 too, but it is of another cluster'
names ours-1 127.3.0.1 127.3.0.2 127.3.0.3,127.3.0.13
names ours-3 127.3.0.1 127.3.0.2 127.3.0.13
run ours-3 127.3.0.13

bootstrap_at late
expect "founders use all addresses of a name, and that of a caller" are_ready late-{1,2,3}
printf '%s\n' '127.6.0.4 n4.test' '127.6.0.4 service.test' '127.6.0.2 service.test' \
    '127.6.0.2 n2.test' '127.6.0.1 n1.test' '127.6.0.3 n3.test' >late-4.hosts

# ---- the results ----
expect "a secure node that crashed and moved is found, although no cache learns of it" are_ready stale-3
for i in 1 2; do
    like "ready means that n$i has found it" 'peer_connected peer=n3 address=127.1.0.13:' "$(cat node-stale-$i.log)"
done
expect "nodes that took each other's IPv6 addresses are found despite stale names" are_ready six-{1,2,3}
expect "nodes that all crashed and moved are found by a ring of URLs" are_ready ring-{1,2,3}
expect "the search goes on past the namesake" are_ready ours-3
is "which is logged once" 1 "$(grep -c 'event=peer_mistaken' node-ours-1.log)"
expect "and the namesake serves its own cluster" are_ready theirs-3
expect "a node joins by a name that resolves late, and first to itself" are_ready late-4
