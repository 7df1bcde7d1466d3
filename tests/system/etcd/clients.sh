#!/usr/bin/env bash
# Debian's clients of etcd, unchanged: etcdctl and two Python libraries on three nodes, and a secure node.
# needs: tools
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/lib_examples.sh
. "$here/lib_examples.sh"
with_threads 4
export ETCDCTL_API=3 no_proxy='*'
cd "$work" || exit 1

etcd_cluster 3
is 'three nodes are ready' 0 $?
all=$(etcd_address 0),$(etcd_address 1),$(etcd_address 2)

ctl() { timeout 20 etcdctl --endpoints "$all" "$@" 2>&1 | paste -sd ' '; }
has_lines() { [ "$(wc -l <"$1")" -ge "$2" ]; }

# The code blocks of a section of the manual, with our addresses.
code_of() {
    sed -n "/^## $1/,/^## /p" "$here/../../config/docs/etcd.md" | awk '/^ *```/ { inside = !inside; next } inside' |
        sed "s/localhost:2479/$(etcd_address 1)/; s|localhost:3000|$(url 0)|"
}

# ---- the first examples of the manual ----
examples=0
while read -r command && read -r expected; do
    is "$command" "$expected" "$(ETCDCTL_ENDPOINTS=$all shown "${command#\$ }")"
    examples=$((examples + 1))
done < <(code_of 'Turn it on' | grep -A1 '^\$ ')
is 'the manual has three' 3 $examples

# ---- etcdctl, beside the native API ----
is 'put' OK "$(ctl put app/a 1)"
is 'the native API reads it' 1 "$(get 1 app/a)"
put 2 app/b 2 >/dev/null
is 'get reads what the native API wrote' 'app/a 1 app/b 2' "$(ctl get --prefix app/)"
revision=$(ctl get app/b -w json | jq .kvs[0].mod_revision)
like 'both tell the same revision' "ETag: \"$revision\"" "$(curl -sSI "$(url 0)/app/b")"
is 'txn' 'SUCCESS  OK  app/b 3' "$(printf 'value("app/a") = "1"\n\nput app/b 3\nget app/b\n\n\n' | ctl txn)"
is 'a read of the past' 'app/b 2' "$(ctl get app/b --rev "$revision")"

etcdctl --endpoints "$all" watch --prefix app/ --rev "$revision" >watched 2>&1 &
helpers+=($!)
read -r _ lease _ < <(ctl lease grant 60)
ctl put app/c 4 --lease "$lease" >/dev/null
like 'a lease and its keys' 'TTL\(60s\).*keys\(\[app/c\]\)' "$(ctl lease timetolive "$lease" --keys)"
like 'its renewal' 'keepalived with TTL\(60\)' "$(ctl lease keep-alive --once "$lease")"
like 'a native touch cannot renew it' 'Renew the lease through that API' "$(curl -sS -XPOST "$(url 0)/app/c?touch")"
exported() { "$consens" export "$@" --endpoints "tcp://127.0.0.1:$((ports[0] + 20000))" 2>&1; }
like 'export names the lease' '"lease_id":' "$(exported app/)"
is 'but not for other keys' 1 "$(exported app/b | wc -l)"
leased=$(ctl get app/c -w json | jq .header.revision)
ctl lease revoke "$lease" >/dev/null
like 'export also names a past lease' '"lease_id":' "$(exported app/ --revision "$leased")"
until_true 10 has_lines watched 12
is 'watch' 'PUT app/b 2 PUT app/b 3 PUT app/c 4 DELETE app/c ' "$(paste -sd ' ' watched)"

lockers=()
for _ in 1 2 3; do
    ctl lock job -- sh -c 'echo in >>locked; sleep 0.1; echo out >>locked' >/dev/null &
    lockers+=($!)
done
wait "${lockers[@]}"
is 'lock admits one at a time' 'in out in out in out' "$(paste -sd ' ' locked)"
etcdctl --endpoints "$all" elect boss ann >elected &
helpers+=($!)
until_true 10 has_lines elected 2
like 'elect' '^boss/[0-9a-f]+ ann$' "$(paste -sd ' ' elected)"

is 'member list' "$(printf 'http://127.0.0.1:%s\n' "${etcd_ports[@]}" | sort | xargs)" \
    "$(ctl member list -w json | jq -r '[.members[].clientURLs[]] | sort | join(" ")')"
is 'endpoint status finds one leader' 1 "$(ctl endpoint status | grep -o ', true, ' | wc -l)"
is 'endpoint health' 3 "$(ctl endpoint health | grep -o 'is healthy' | wc -l)"
ctl compact $((revision + 1)) >/dev/null
like 'compact' 'required revision has been compacted' "$(ctl get app/b --rev "$revision")"
like 'defrag' '(Finished defragmenting.*){3}' "$(ctl defrag)"
curl -sf -o /dev/null -XPOST "$(url 0)/-/members/$(get 0 -/members | jq -r .node)/demote"
replica=$(all=$(etcd_address 0) ctl member list | grep -oE '[0-9a-f]+, started(, [^,]+){3}, true' | cut -d, -f1)
like 'member promote' 'promoted in cluster' "$(all=$(etcd_address 0) ctl member promote "$replica")"
like 'member remove' 'member not found' "$(ctl member remove 1)"
like 'snapshot save' 'Snapshot saved at saved' "$(all=$(etcd_address 0) ctl snapshot save saved)"
like 'member add does' 'consens server --join' "$(ctl member add n4 --peer-urls "$(url 0)")"

# ---- Python ----
is 'etcd3 and etcd3gw' 'etcd3 txn: True 8 1
etcd3 lease: 30 30 py/session
etcd3 watch: PutEvent:py/stock@0 PutEvent:py/stock@1 PutEvent:py/sold@1 PutEvent:py/session@2 DeleteEvent:py/session@3
etcd3 lock: True False
etcd3 cluster: 3 True
etcd3gw reads what gRPC wrote: 8
etcd3gw txn: True False True
etcd3gw lease: 30 gw/b
etcd3gw watch: 1 3 4 DELETE
etcd3gw lock: True False' "$(timeout 60 "$here/etcd/clients.py" "${etcd_ports[0]}" 2>&1)"

# ---- Watch, Lock and Election over gRPC; this stops node 1 ----
timeout 240 /usr/bin/python3 "$here/etcd/etcd_watch.py" "${pids[1]}" "$(etcd_address 0)" "$(etcd_address 1)" >services 2>&1
is 'etcd_watch.py comes to its end' 0 $?
grep -v '^ok ' services
passed=$((passed + $(grep -c '^ok ' services)))
failed=$((failed + $(grep -c '^FAIL ' services)))

# ---- a secure node ----
for node in 0 1 2; do kill_nine $node; done
. "$here/lib_secure.sh"
mkdir secure && cd secure || exit 1
new=(openssl req -x509 -newkey ec -pkeyopt group:P-256 -noenc -days 1)
"${new[@]}" -subj /CN=clients -keyout clients.key -out clients.pem 2>/dev/null
"${new[@]}" -subj /CN=web -keyout web.key -out web.pem -CA clients.pem -CAkey clients.key \
    -addext basicConstraints=CA:FALSE 2>/dev/null
secure_init 1
printf 'server\n    tls\n        client-ca = "secure/clients.pem"\n' >>../consens.cfg
with_etcd
start 0 --data secure/data
bootstrap_cluster
until_true 30 all_ready
token=$("$consens" token add web --write web/ --config ../consens.cfg 2>/dev/null)
all=https://$(etcd_address 0)
export ETCDCTL_CACERT=$work/ca.pem

like 'TLS alone gives no access' 'user name is empty' "$(ctl get web/a)"
like 'nor does a wrong password' 'authentication failed' "$(ctl --user web:guess get web/a)"
is 'the token is the password' OK "$(ctl --user "web:$token" put web/a 1)"
is 'a client certificate names the user' 'web/a 1' "$(ctl --cert web.pem --key web.key get --prefix web/)"
for command in 'put other 1' 'get --from-key web/' 'del other' 'watch other'; do
    # shellcheck disable=SC2086 # the words of a command
    like "$command is beyond the user's prefix" 'permission denied' "$(ctl --user "web:$token" $command)"
done
like 'also with the certificate' 'permission denied' "$(ctl --cert web.pem --key web.key put other 1)"
is 'root writes there' OK "$(ctl --user "root:$root_token" put other 1)"
like 'the JSON gateway takes the certificate too' '"value":"MQ=="' \
    "$(curl -sS -m 10 --cert web.pem --key web.key "$all/v3/kv/range" -d '{"key":"d2ViL2E="}')"
etcdctl --endpoints "$all" --cert web.pem --key web.key watch web/a --rev 1 >watched 2>&1 &
helpers+=($!)
until_true 10 has_lines watched 3
"${new[@]}" -subj /CN=others -keyout clients.key -out clients.pem 2>/dev/null
until_true 10 grep -q 'no longer valid' watched
like 'a watch ends when its CA is removed' 'certificate is no longer valid' "$(cat watched)"
"$consens" token rm web --config ../consens.cfg >/dev/null 2>&1
like 'a removed user is shut out' 'authentication failed' "$(ctl --user "web:$token" get web/a)"
