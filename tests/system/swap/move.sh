#!/usr/bin/env bash
# The manual's move from three members of etcd to consens, and back. deploy/kubernetes/move.sh does it with real clients.
# needs: tools
. "$(dirname "$0")/../lib.sh"
with_threads 4
. "$here/swap/lib_move.sh"
cd "$work" || exit 1

as_patroni() { ETCDCTL_CERT=$certificates/patroni.pem ETCDCTL_KEY=$certificates/patroni.key etcdctl "$@" 2>&1; }
write() { # a name for the keys; sets $lease, and $seen to the revision of the last change below /watched/
    read -r _ lease _ < <(as_patroni lease grant 600)
    as_patroni put "/service/$1" held --lease "$lease"
    etcdctl put "/watched/$1" 1 && etcdctl put "/watched/$1" 2
    seen=$(revision)
    etcdctl put "/gone/$1" 1 && etcdctl del "/gone/$1"
} >/dev/null
has_event() { [ "$(wc -l <events)" -ge 3 ]; }
check() { # STORE, the keys before the move, the first revision that a watcher of /watched/ needs
    is "$1 has the same keys" "$2" "$(dump /)"
    like "$1 lets the holder renew its lease" 'keepalived with TTL\(600\)' "$(as_patroni lease keep-alive --once "$lease")"
    etcdctl watch --prefix /watched/ --rev "$3" >events 2>&1 &
    helpers+=($!)
    etcdctl put /watched/next "$1" >/dev/null
    until_true 20 has_event
    kill "${helpers[-1]}"
    is "$1 resumes a watch" "PUT /watched/next $1" "$(paste -sd ' ' events)"
}

repeat() { # the number of a block
    local before
    before=$(ls -id m1/var/lib/*/* && cat m1/*.pid)
    run_block "$1" 1
    like "block $1 fails the second time" '^[1-9]' $?
    is 'and changes nothing' "$before" "$(ls -id m1/var/lib/*/* && cat m1/*.pid)"
}

prepare_machines
start_etcd
write first
before=$(dump /)
move_in
below 'consens continues at the clock' "$(revision)" $((10 ** 12))
like 'and tells a watcher to list again' 'has been compacted' \
    "$(etcdctl watch --prefix /watched/ --rev $((seen + 1)) 2>&1)"
check consens "$before" $(($(revision) + 1))
like 'the users have only their rights' 'permission denied' "$(as_patroni get /watched/first)"
repeat 2

write second
before=$(dump /)
next=$(($(revision) + 1))
move_back
is 'etcd has the same revision' $((next - 1)) "$(revision)"
check etcd "$before" $next
repeat 5
