#!/usr/bin/env bash
# Neither a swap, a restore nor a new member grants more than the cluster did, and no message repeats a password.
# needs: tools
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
cd "$work" || exit 1
free_ports 6 # of each of two nodes: HTTP, etcd's API, peers
root=(--user root:hidden-word)
ctl() { etcdctl --endpoints "$(url 1)" --dial-timeout 20s --command-timeout 20s "$@" 2>&1; }
succeeds() { "$@" >/dev/null 2>&1; }
launch() { # FIRST-PORT DIRECTORY COMMAND...
    CONSENS_HTTP=127.0.0.1:${ports[$1]} spawn_node "$1" "${@:3}" --name "n$1" --data-dir "$2" --bcrypt-cost 4 \
        --listen-client-urls "$(url $(($1 + 1)))" --advertise-client-urls "$(url $(($1 + 1)))" \
        --listen-peer-urls "$(url $(($1 + 2)))" --initial-advertise-peer-urls "$(url $(($1 + 2)))"
}
enable_auth() { ctl user add root:hidden-word && ctl user grant-role root root && ctl auth enable; }
check_rights() { # WHERE
    until_true 30 succeeds ctl "${root[@]}" get private
    is "$1: root reads" value "$(ctl "${root[@]}" get private --print-value-only)"
    like "$1: a permission with an empty key grants nothing" 'permission denied' "$(ctl --user app:pw get private)"
    is "$1: the role's other permission holds" OK "$(ctl --user app:pw put app/k v)"
}

launch 0 data etcd
until_true 30 succeeds ctl put private value
{
    ctl user add app:pw && ctl role add app && ctl user grant-role app app
    ctl role grant-permission app --prefix readwrite app/
    for end in AA== eg==; do # later releases of etcd refuse these
        curl -s "$(url 1)/v3/auth/role/grant" -d '{"name":"app","perm":{"permType":"READWRITE","range_end":"'$end'"}}'
    done
    enable_auth
} >/dev/null
check_rights etcd
succeeds ctl "${root[@]}" snapshot save etcd.db
kill "${pids[0]}" && wait "${pids[0]}"
launch 0 data "$consens" etcd
check_rights 'after a swap'
curl -sf "${root[@]}" "$(url 0)/-/snapshot" -o native
for backup in etcd.db native; do
    kill_nine 0
    "$consens" snapshot restore $backup --data-dir "from-$backup" >/dev/null
    launch 0 "from-$backup" "$consens" etcd
    check_rights "restored from $backup"
done

"$consens" snapshot restore native --data-dir waiting >/dev/null
launch 3 waiting "$consens" etcd --initial-cluster "n3=$(url 5),absent=http://127.0.0.1:1"
until_true 30 grep -qs 'waiting for the cluster to form' node-3.log
is 'a restored node that waits for its cluster logs that' 0 $?
is '... and serves no keys' 503 "$(code "${root[@]}" "$(url 3)/private?consistency=local&timeout=200ms")"
kill_nine 3
rm node-3.log

says() { like "$1" '^[^@]*$' "$("${@:2}" 2>&1 </dev/null | tr -d '@\n' | sed 's/hidden-w/@/')"; }
for word in --password=hidden-word -uroot:hidden-word --usr=root:hidden-word "--endpoints=tcp://root:hidden-word@127.0.0.1:1"; do
    says "no password from $word" "$consens" get k "$word"
done
for mark in '#' '?' / ',' ' ' @; do
    says "... with '$mark' in a URL" env "CONSENS_ENDPOINTS=http://root:hidden-w${mark}x@127.0.0.1:1" "$consens" get k
    says '... also of a node' "$consens" etcd --data-dir none --listen-client-urls "http://root:hidden-w${mark}x@127.0.0.1:1"
done
says '... in a misplaced variable' "$consens" get k CONSENS_PASSWORD=hidden-word
says '... before the command' "$consens" --user=root:hidden-word get k
says '... after an option without its value' "$consens" get k --endpoints "${root[@]}"
says '... in the variable of the name' env CONSENS_USER=root:hidden-wrong "$consens" get k --endpoints "$(url 0)"
says '... in a URL of a node' "$consens" etcd --data-dir none --listen-client-urls http://root:hidden-word@127.0.0.1:1
says '... in a query' curl -s "$(url 0)/k?password=hidden-word&user=root:hidden-word"
says '... in a header' curl -s "$(url 0)/k" -H 'Authorization: Basic root:hidden-word'
for body in '{"name":"root","password":"hidden-word' '{"password":hidden-word}' '{"password":"hidden-w\d"}' \
    '{"password" "hidden-word"}' '{"password":["hidden-word"]}'; do
    says "... in $body" curl -s "$(url 1)/v3/auth/authenticate" -d "$body"
done
says '... in the log' cat node-0.log

# The leader is paused so that the read reaches the new member before the log does.
kill_nine 0
launch 0 fresh "$consens" etcd
until_true 30 succeeds ctl put private value
curl -sf -XPUT "$(url 0)/key[1-600]" -d value >/dev/null
succeeds enable_auth && succeeds ctl "${root[@]}" member add n3 --learner --peer-urls "$(url 5)"
kill -STOP "${pids[0]}"
join() { launch 3 joined "$consens" etcd --initial-cluster "n0=$(url 2),n3=$(url 5)" --initial-cluster-state existing; }
join
until_true 30 grep -qs 'HTTP on' node-3.log
read="$(url 3)/private?consistency=local"
is 'a new member has no local reads' 503 "$(code "$read&timeout=200ms")"
(sleep 1 && kill -CONT "${pids[0]}") &
is_answered() { status=$(code "$@") && [ "$status" != 503 ]; }
until_true 30 is_answered "$read&min-revision=2&timeout=10s"
is '... and refuses one that has waited for its key' 401 "$status"
until_true 30 grep -q 'event=synced' node-3.log
is_durable() { curl -s "${root[@]}" "$(url 3)/-/status" | grep -qP '"length":(\d+),"durable":\1,'; }
until_true 30 is_durable
is '... and stores the log' 0 $?
kill_nine 0
kill_nine 3
join
until_true 30 is_answered "${root[@]}" "$read"
is 'after a crash it has local reads without a quorum' 200 "$status"
is '... and its status' 200 "$(code "${root[@]}" "$(url 3)/-/status")"
is '... and backups' 200 "$(code "${root[@]}" "$(url 3)/-/snapshot?consistency=local")"
is '... but not for strangers' 401 "$(code "$read")"
