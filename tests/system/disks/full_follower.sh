#!/usr/bin/env bash
# needs: root
# Another program fills the volume of one node. While the data grows, that node serves its clients, and then lets them go (H8).
[ -n "${is_inside:-}" ] || exec unshare --mount env is_inside=1 bash "$0"
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
trap 'umount -l "$work/volume"; finish; exit $?' EXIT
with_threads 4

mkdir "$work/volume"
mount -t tmpfs -o size=700M tmpfs "$work/volume"
free_ports 1 && balancer=${ports[0]}
free_ports 3 && with_etcd
start 0 CONSENS_DATA="$work/volume/data"
start 1
start 2
ask_etcd() { curl -sSN -m 180 "$(etcd_address 0)/v3/$1" -d "$2" 2>&1; }
until_true 30 all_ready
like "a lease is granted" '"TTL":"600"' "$(ask_etcd lease/grant '{"ID":7,"TTL":600}')"
put_until 0 lock held >/dev/null
ask_etcd watch '{"create_request":{"key":"aw=="}}' >"$work/watch" &
watch=$!
is_wait_refused() { # 412: the longest wait has passed, which it may on a busy machine
    [ "$(curl -s -m 70 -o "$work/waiter" -w '%{http_code}' -XPUT -H 'If-None-Match: *' "$(url 0)/lock?wait=60s" -d mine)" != 412 ]
}
until_true 180 is_wait_refused &
waiter=$!
until_true 10 grep -q created "$work/watch"

# A gRPC client has its connection to that node through a load balancer.
cat >"$work/haproxy.cfg" <<END
listen etcd
    bind 127.0.0.1:$balancer
    maxconn 10
    option httpchk GET /readyz
    timeout check 10s
    server full $(etcd_address 0) check inter 500ms
    server other $(etcd_address 1) backup
END
haproxy -q -db -n 10 -f "$work/haproxy.cfg" &
helpers+=($!)
coproc /usr/bin/python3 -uc 'import etcd3, sys
client = etcd3.client("127.0.0.1", sys.argv[1], timeout=10)
for _ in sys.stdin:
    try:
        print("stored", client.put("balanced", "v").header.member_id)
    except Exception as error:
        print(type(error))' "$balancer"
helpers+=($!)
put_balanced() { echo >&"${COPROC[1]}" && read -r -u "${COPROC[0]}" balanced && [[ $balanced = stored* ]]; }
until_true 30 put_balanced
is "a balancer leads a client to the node" "stored $(ask_etcd maintenance/status '{}' | jq -r .header.member_id)" "$balanced"

head -c 1000000 /dev/zero >"$work/large"
served_when_full=0
for i in {1..300}; do
    head -c 700M /dev/zero >>"$work/volume/other" 2>/dev/null
    status=$(code -XPUT "$(url 0)/large/$i?timeout=15s" --data-binary "@$work/large")
    [[ $status = 20? ]] || break
    grep -q event=disk_full "$work/node-0.log" && served_when_full=1
done
is "the full node serves writes, and then refuses one without a timeout" "1 503" "$served_when_full $status"
like "a read is refused with the reason" "its disk is full.* use another node" "$(get 0 lock)"
like "so is a put over JSON" '"code":14' "$(ask_etcd kv/put '{"key":"aw=="}')"
is "both close their connections" 2 \
    "$({ curl -si "$(url 0)/lock" && curl -si "$(etcd_address 0)/v3/kv/put" -d '{"key":"aw=="}'; } | grep -c '^Connection: close')"
until_true 20 put_balanced
like "the balancer's client reaches another node" ^stored "$balanced"
with_python() { # TARGET AUTHORITY CALL...: makes each call with a new client, and prints how it ends
    /usr/bin/python3 -c 'import etcd3, sys
calls = {"put": lambda client: client.put("named", "v"), "read": lambda client: client.get("lock", serializable=True)}
options = [("grpc.default_authority", sys.argv[2]), ("grpc.use_local_subchannel_pool", 1)]
for call in sys.argv[3:]:
    with etcd3.client(*sys.argv[1].rsplit(":", 1), timeout=10, grpc_options=options) as client:
        try:
            calls[call](client)
            print("ok")
        except etcd3.Etcd3Exception:
            print("failed")' "$@" | xargs
}
is "a client with one name for all nodes takes the next address" "failed ok" \
    "$(with_python "ipv4:$(etcd_address 0),$(etcd_address 1)" etcd.test:2379 put put)"
is "a client that has named this node still reads locally after a refusal" "failed ok" \
    "$(with_python "$(etcd_address 0)" "$(etcd_address 0)" put read)"
is "no probe passes" "503 503 503" \
    "$(code "$(url 0)/-/ready") $(code "$(etcd_address 0)/readyz") $(code "$(etcd_address 0)/health")"
as_patroni() { code -A Patroni/3.0.2 -m "$1" "$(etcd_address 0)/v3/$2" -d "$3"; }
is "Patroni's calls time out, which moves it" "000 000" \
    "$(as_patroni 0.5 lease/keepalive '{"ID":7}') $(as_patroni 0.5 kv/range '{"key":"aw==","serializable":true}')"
like "it renews no lease" 'no leader can be reached' "$(ask_etcd lease/keepalive '{"ID":7}')"
is "but serves local reads" held "$(get 0 lock '?consistency=local')"
all=$(etcd_address 0),$(etcd_address 1),$(etcd_address 2)
is "etcdctl takes another node" OKOKOKOKOKOK \
    "$(for _ in {1..6}; do etcdctl --endpoints "$all" put moved v 2>/dev/null; done | tr -d '\n')"
"$consens" put moved again --endpoints "tcp://127.0.0.1:$((ports[0] + 20000)),tcp://127.0.0.1:$((ports[1] + 20000))" >/dev/null
is "so does libconsens" "0 again" "$? $(get_until 1 moved)"
wait $waiter $watch
like "the wait for a lock ends" "use another node" "$(cat "$work/waiter")"
like "the watch ends" "no leader can be reached" "$(cat "$work/watch")"
like "the status names the disk" "has a full disk and cannot serve" "$(field 0 summary)"

rm "$work/volume/other"
until_true 30 is_ready 0
is "with space, the node serves again" "created again" "$(put_until 0 new v) $(get_until 0 moved)"
