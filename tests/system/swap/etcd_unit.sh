#!/usr/bin/env bash
# Debian's etcd.service and /etc/default/etcd start consens with the manual's drop-in alone: as they are installed, and for
# three members with users. Patroni, which logs in with a password, keeps its primary while they are swapped in turn.
# needs: root
if [ -z "${IS_ISOLATED:-}" ]; then # for etcd's default ports; its end also ends every process
    IS_ISOLATED=1 exec unshare -npf --mount-proc --kill-child timeout 280 bash "$0"
fi
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
with_threads 4
ip link set lo up
sed -n '/^ *\[Service\]/,/^ *ExecStart=./s/^ *//p' "$here/../../config/docs/move-from-etcd.md" >"$work/consens.conf"
# shellcheck source=tests/system/etcd/lib_patroni.sh
. "$here/etcd/lib_patroni.sh"
declare -a units=()

install_machine() {
    local root=$work/m$1
    mkdir -p "$root"/{etc/{default,systemd/system/etcd.service.d},usr/bin,var/lib/etcd}
    cp /etc/default/etcd "$root/etc/default"
    cp "$consens" "$root/usr/bin/consens"
    chown etcd: "$root/var/lib/etcd"
}
are_ready() { for machine; do [ -e "$work/m$machine/ready" ] || return 1; done; }
launch_unit() {
    rm -f "$work/m$1/ready"
    "$here/swap/etcd_unit.py" "$work/m$1" >>"$work/node-$1.log" 2>&1 &
    units[$1]=$!
    helpers+=($!)
}
start_units() { # WHAT machines
    for machine in "${@:2}"; do launch_unit "$machine"; done
    until_true 60 are_ready "${@:2}"
    is "$1 tells systemd that it is ready" 0 $?
    [ "$failed" = 0 ] || exit 1
}
stop_units() { # WHAT machines
    local codes=0
    for machine in "${@:2}"; do kill "${units[machine]}"; done
    for machine in "${@:2}"; do wait "${units[machine]}" || codes=$?; done
    is "$1 stops without a failure" 0 "$codes"
}
add_drop_in() { for machine; do cp "$work/consens.conf" "$work/m$machine/etc/systemd/system/etcd.service.d"; done; }
open_ports() { ss -Hltnp | awk '/"consens"/ { print $4 }' | sort | paste -sd ' '; }

# ---- as installed

install_machine 0
start_units etcd 0
etcdctl put a before >/dev/null
members=$(etcdctl member list)
stop_units etcd 0
add_drop_in 0
start_units consens 0
is 'it has the key at once' before "$(etcdctl get a --print-value-only)"
is 'and the member' "$members" "$(etcdctl member list)"
is "it has opened only etcd's ports" '127.0.0.1:2379 127.0.0.1:2380' "$(open_ports)"
is 'it takes a write' OK "$(etcdctl put a after)"
stop_units consens 0
rm "$work"/m0/etc/systemd/system/etcd.service.d/*
timeout 20 "$here/swap/etcd_unit.py" "$work/m0" >"$work/out" 2>&1
like 'without the drop-in, etcd does not start on the outdated files' '^[12]$' $?
add_drop_in 0
start_units 'consens, once more,' 0
is 'the write is kept' after "$(etcdctl get a --print-value-only)"
stop_units consens 0

# ---- three members for Patroni

for machine in 1 2 3; do
    install_machine $machine
    cat >>"$work/m$machine/etc/default/etcd" <<SETTINGS
ETCD_NAME="db$machine"
ETCD_LISTEN_CLIENT_URLS="http://127.0.1.$machine:2379,http://127.0.2.$machine:2379"
ETCD_ADVERTISE_CLIENT_URLS="http://127.0.1.$machine:2379"
ETCD_LISTEN_PEER_URLS="http://127.0.1.$machine:2380"
ETCD_INITIAL_ADVERTISE_PEER_URLS="http://127.0.1.$machine:2380"
ETCD_INITIAL_CLUSTER="db1=http://127.0.1.1:2380,db2=http://127.0.1.2:2380,db3=http://127.0.1.3:2380"
ETCD_INITIAL_CLUSTER_TOKEN="shop"
ETCD_INITIAL_CLUSTER_STATE="new"
ETCD_AUTO_COMPACTION_RETENTION="1"
ETCD_INITIAL_ELECTION_TICK_ADVANCE="false"
DAEMON_ARGS="--bcrypt-cost=4"
SETTINGS
done
etcd_urls=http://127.0.1.1:2379,http://127.0.1.2:2379,http://127.0.1.3:2379
export ETCDCTL_ENDPOINTS=$etcd_urls ETCDCTL_COMMAND_TIMEOUT=30s
start_units etcd 1 2 3
for command in 'user add root:first' 'user add patroni:second' 'role add patroni' 'user grant-role patroni patroni' \
    'role grant-permission patroni --prefix readwrite /service/' 'auth enable'; do
    # shellcheck disable=SC2086 # several words
    etcdctl $command >>"$work/node-commands.log" 2>&1 || is "etcdctl $command" 0 $?
done
patroni_options='{"username": "patroni", "password": "second"}'
TTL=${PATRONI_TTL:-60} # a busy machine prolongs the outage
start_databases
leader_key() { etcdctl --user patroni:second get /service/shop/leader -w fields | grep -E '^"(Create|Mod|Value|Lease)'; }
started() { for i in 0 1; do sql $i 'select pg_postmaster_start_time()'; done; }

before=$(leader_key && started)
add_drop_in 1 2 3
for machine in 1 2 3; do
    stop_units etcd "$machine"
    launch_unit "$machine"
    [ "$machine" = 1 ] || continue
    until_true 60 has_renewed 0 $(($(renewals 0) + 3))
    is 'etcd serves Patroni beside a swapped member' 0 $?
done
until_true 60 are_ready 1 2 3
is 'consens tells systemd that it is ready' 0 $?
until_true 30 has_renewed 0 $(($(renewals 0) + 2))
is 'pg0 has logged in again, and renews its lease' 0 $?
is 'the lock, its lease and both servers are the same' "$before" "$(leader_key && started)"
is 'pg0 was the only primary all the time' pg0 "$(primaries)"
like 'a stranger is refused' 'user name is empty' "$(etcdctl get /service/shop/leader 2>&1)"
like "and so is Patroni's user outside its prefix" 'permission denied' "$(etcdctl --user patroni:second get last 2>&1)"
api 0 /config -XPATCH -d '{"postgresql": {"parameters": {"work_mem": "5MB"}}}' >/dev/null
soon 'a setting reaches pg1' 5MB sql 1 'show work_mem'
like 'a switchover' '^Successfully' "$(api 0 /switchover -d '{"leader": "pg0", "candidate": "pg1"}')"
soon 'pg1 is the primary' 200 has_role 1 primary
stop_units consens 1 2 3
