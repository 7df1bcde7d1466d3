#!/usr/bin/env bash
# Patroni runs two PostgreSQL servers on three nodes, through the JSON gateway. There are never two
# primaries, and the failure of one node causes no fail-over.
# FAULTS=all takes six minutes: every node is killed, paused and cut off for longer than Patroni's
# lease, all are restarted, and the primary crashes.
# needs: tools
. "$(dirname "$0")/lib.sh"
. "$here/lib_faults.sh"

TTL=20 # the least that Patroni 3.2 and later accept
bin=$(find /usr/lib/postgresql -name pg_ctl -printf '%h\n' | sort -V | tail -n 1)
home=$work/postgres
mkdir "$home"
as_owner=()
if [ "$(id -u)" = 0 ]; then # PostgreSQL refuses to run as root
    chmod 711 "$work"
    chown postgres "$home"
    as_owner=(setpriv --reuid postgres --regid postgres --clear-groups)
fi
cd "$home" || exit 1
free_ports 4
sql_ports=("${ports[@]:0:2}")
api_ports=("${ports[@]:2}")
declare -a patronis=()

start_patroni() {
    jq -n --arg name "pg$1" --arg hosts "${etcd_urls//http:\/\//}" --arg home "$home" --arg bin "$bin" \
        --arg api "127.0.0.1:${api_ports[$1]}" --arg sql "127.0.0.1:${sql_ports[$1]}" --argjson ttl $TTL '{
        scope: "shop", name: $name, etcd3: {hosts: $hosts}, watchdog: {mode: "off"},
        restapi: {listen: $api, connect_address: $api},
        bootstrap: {dcs: {ttl: $ttl, loop_wait: 1, retry_timeout: 9},
                    initdb: ["no-sync", {auth: "trust"}, {locale: "C"}, {"wal-segsize": "1"}]},
        postgresql: {
            listen: $sql, connect_address: $sql, bin_dir: $bin, data_dir: "\($home)/\($name)",
            pgpass: "\($home)/\($name).pass", basebackup: {checkpoint: "fast"},
            authentication: {superuser: {username: "postgres"}, replication: {username: "standby"}},
            parameters: {unix_socket_directories: "", fsync: "off", shared_buffers: "4MB"}}}' >"pg$1.yml"
    HOME=$home no_proxy='*' "${as_owner[@]}" patroni "pg$1.yml" >>"$work/node-pg$1.log" 2>&1 &
    patronis[$1]=$!
}
crash() { # Patroni, and the server that it has started as a daemon
    [ -n "${patronis[$1]:-}" ] || return 0
    kill -KILL "${patronis[$1]}"
    wait "${patronis[$1]}"
    patronis[$1]=
    "${as_owner[@]}" "$bin/pg_ctl" stop -D "pg$1" -m immediate
} >/dev/null 2>&1
trap 'crash 0; crash 1; finish; exit $?' EXIT

api() { curl -s -m 60 "http://127.0.0.1:${api_ports[$1]}$2" "${@:3}"; }
sql() { "$bin/psql" -XAtq -h 127.0.0.1 -p "${sql_ports[$1]}" -U postgres -c "$2" 2>&1; }
soon() { # WHAT EXPECTED COMMAND...: what the command prints within a minute
    local got deadline=$((SECONDS + 60))
    until got=$("${@:3}"); [ "$got" = "$2" ] || [ $SECONDS -ge $deadline ]; do sleep 0.3; done
    is "$1" "$2" "$got"
    [ "$got" = "$2" ] || exit 1
}
has_role() { code "http://127.0.0.1:${api_ports[$1]}/$2"; }
primaries() { paste -sd ' ' "$work/primaries"; }
lock() { curl -s -m 5 "$(url "$1")/%2Fservice/shop/leader"; }
renewals() { grep -c 'the leader with the lock' "$work/node-pg$1.log"; }
has_renewed() { [ "$(renewals "$1")" -ge "$2" ]; }

faulty_cluster
is 'three nodes are ready' 0 $?
start_patroni 0
soon 'pg0 is elected' 200 has_role 0 primary
is 'the native API shows the lock' pg0 "$(lock 1)"
start_patroni 1
"$here/primaries.py" "${sql_ports[@]}" >"$work/primaries" &
helpers+=($!)
sql 0 'create table orders as select 1 as id'
soon 'pg1 replicates' 1 sql 1 'select count(*) from orders'
# Patroni does not apply a setting that arrives while it thinks that its server is starting.
soon 'pg1 is a healthy standby' 200 has_role 1 replica

api 0 /config -XPATCH -d '{"postgresql": {"parameters": {"work_mem": "5MB"}}}' >/dev/null
soon 'a setting reaches pg1 through its watch' 5MB sql 1 'show work_mem'
is 'no watch has failed' '' "$(grep -hE 'watchprefix failed|KVCache' "$work"/node-pg?.log)"

leader=$(find_leader)
begin_fault kill "$leader"
until_true 30 has_renewed 0 $(($(renewals 0) + 4))
is 'pg0 goes on renewing its lease after kill -9 of the leader' 0 $?
end_fault kill "$leader"
is 'and was the only primary all the time' pg0 "$(primaries)"

if [ "${FAULTS:-}" = all ]; then
    for fault in cut pause kill; do
        for node in 0 1 2; do
            begin_fault $fault $node
            sleep $((TTL + 2))
            is "$fault n$node: pg0 holds the lock" pg0 "$(lock $(((node + 1) % 3)))"
            end_fault $fault $node
            is "$fault n$node: no fail-over" pg0 "$(primaries)"
        done
    done
    restart_all
    sleep $((TTL + 2))
    is 'a restart of all nodes causes no fail-over' pg0 "$(primaries)"
    api 0 /config -XPATCH -d '{"postgresql": {"parameters": {"work_mem": "6MB"}}}' >/dev/null
    soon 'the watch of pg1 works again' 6MB sql 1 'show work_mem'
fi

like 'a switchover' '^Successfully' "$(api 0 /switchover -d '{"leader": "pg0", "candidate": "pg1"}')"
soon 'pg1 is the primary' 200 has_role 1 primary
sql 1 'insert into orders values (2)'
soon 'pg0 replicates' 2 sql 0 'select count(*) from orders'
like 'the role has moved once' '^pg0 (none )?pg1$' "$(primaries)"

if [ "${FAULTS:-}" = all ]; then
    soon 'pg0 is a healthy standby' 200 has_role 0 replica
    crash 1
    crashed=$SECONDS
    soon 'pg0 takes over after the crash of pg1' 200 has_role 0 primary
    below 'but only when the lease has expired' $((SECONDS - crashed)) $((TTL - 4))
    start_patroni 1
    soon 'pg1 returns as a standby' 200 has_role 1 replica
    like 'there were never two primaries' '^pg0 (none )?pg1 none pg0$' "$(primaries)"
fi
