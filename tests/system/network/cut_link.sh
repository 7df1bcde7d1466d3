#!/usr/bin/env bash
# needs: root
# The link between a follower and the leader is cut. The follower lets its clients go (H4), and
# settles a write that it has forwarded once the link returns.
# shellcheck source=tests/system/network/lib.sh
. "$(dirname "$0")/lib.sh"

ask_etcd() { curl -sSN -m 20 "$(etcd_address "$1")/v3/$2" -d "$3" "${@:4}" 2>&1; } # node, path, body
serves_etcd() { [[ $(ask_etcd "$1" kv/range '{"key":"aw=="}') = *header* ]]; }
until_true 30 eval 'serves_etcd 0 && serves_etcd 1 && serves_etcd 2'

put_until 0 k v >/dev/null
leader=$(find_leader)
follower=$(((leader + 1) % 3))
ask_etcd $follower watch '{"create_request":{"key":"aw=="}}' -H 'Grpc-Metadata-Hasleader: true' >"$work/watch" &
watch=$!
until_true 10 grep -q created "$work/watch"
# Its long key tells the packet of one write from the heartbeats, so it is forwarded before the cut.
counter=$(printf 'c%0900d' 0)
nft "add rule ip links input ip daddr $(host "$leader") meta length > 900 counter drop"
curl -sS -m 30 -XPOST "$(url $follower)/$counter?incr=1&timeout=30s" >"$work/counted" 2>&1 &
increment=$!
until_true 10 eval 'nft list chain ip links input | grep -q "packets [1-9]"'
nft "flush chain ip links input
     add rule ip links input ip saddr $(host $follower) ip daddr $(host "$leader") drop
     add rule ip links input ip saddr $(host "$leader") ip daddr $(host $follower) drop"
/usr/bin/python3 "$here/etcd/lists.py" "$(etcd_address 0),$(etcd_address 1),$(etcd_address 2)" >"$work/lists" 2>&1 &
lists=$!
like "a read is refused long before its deadline, with the link's two ends" \
    "link between n$follower and the leader n$leader .* use another node" "$(get $follower k '?timeout=60s')"
like "so is a put of etcd's API" "etcdserver: no leader" "$(ask_etcd $follower kv/put '{"key":"aw=="}')"
# It begins with the node whose connection is ready first.
both=$(etcd_address $follower),$(etcd_address "$leader")
is "etcdctl repeats its puts on the next node" OKOKOKOKOKOK \
    "$(for _ in {1..6}; do etcdctl --endpoints "$both" put moved v 2>/dev/null; done | tr -d '\n')"
is "a local read is served" v "$(get $follower k '?consistency=local')"
is "the other follower serves" v "$(get_until $(((leader + 2) % 3)) k)"
wait $watch $lists
is "streams of ranges go to the other nodes, also those that have waited" "200 lists" "$(cat "$work/lists")"
like "a watch that demands a leader ends with an error after which Go's client resumes it" \
    '"consens: no leader can be reached' "$(cat "$work/watch")"
third=$(((leader + 2) % 3))
names_link() { field $third summary | grep "the link between"; }
like "the third node names the follower, and both ends of the link" \
    "^n$follower .*the link between n[$leader$follower] and n[$leader$follower] fails" "$(until_true 10 names_link)"
is "it counts the follower as failed" "0 degraded" "$(field $third failures_tolerated) $(field $third health)"
kill -0 $increment
is "a write that was forwarded into the cut still waits" 0 $?

nft flush chain ip links input
wait $increment
is "it is applied when the link returns, although no other write follows" 1 "$(cat "$work/counted")"
is "and only once" 1 "$(get_until "$leader" "$counter")"
