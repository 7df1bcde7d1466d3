#!/usr/bin/env bash
# A single node grows by --join=URL and shrinks again, without a secret and with one.
# needs: time; quicker: keep.sh and `sim --members`
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
free_ports 6
cd "$work" || exit 1

serve() { # node index, flags
    spawn_node "$1" "$consens" server "${@:2}"
}
named() { serve "$1" --node "n$1" --http "127.0.0.1:${ports[$1]}" "${@:2}"; }
try() {
    out=$(timeout 15 "$consens" server "$@" 2>&1)
    rc=$?
}
has_members() { # "NUMBER-OF-VOTERS LEARNERS REPLICAS", curl's arguments
    local list kind counts=()
    list=$(curl -s -m 5 "${@:2}")
    for kind in voter learner replica; do
        counts+=("$(grep -o "\"membership\":\"$kind\"" <<<"$list" | wc -l)")
    done
    [ "${counts[*]}" = "$1" ]
}
expect() { # what, counts, node
    until_true 20 has_members "$2" "$(url "$3")/-/members"
    is "$1" 0 $?
}

# ---- open ----
named 0
until_true 20 is_ready 0
is "the single node serves" created "$(put_until 0 k v)"
PORT=${ports[1]} serve 1 --join="$(url 0)/"
expect "the second node waits without a vote" "1 1 0" 0
# Both ask for the same seat, so one of them restarts with another.
JOIN=$(url 1) named 2
named 3 --join "$(url 0)" --replica
expect "with a third, both get a vote; a replica gets none" "3 0 1" 0
is "the replica reads what was written before" v "$(get_until 3 k)"
id=$(field 0 cluster_id)
like "no joiner has formed a cluster of its own" "^($id ){3}[0-9a-f]{32}$" "$(for i in 1 2 3 0; do field $i cluster_id; done | xargs)"

kill_nine 3
is "the founder is removed" 200 "$(code -XDELETE "$(url 0)/-/members/n0")"
until_true 10 grep -q event=stopped node-0.log && wait "${pids[0]}"
is "it exits with 0" 0 $?
try --node n0 --http "127.0.0.1:${ports[0]}"
like "and says so at each start" "^0 .*n0 is no longer a member" "$rc $(tr '\n' ' ' <<<"$out")"

# Each needs the other: one has a dead URL and a new address, the other has lost its addresses.
kill_nine 1
kill_nine 2
echo damaged >"consens-data-${ports[1]}/members"
PORT=${ports[1]} serve 1
serve 2 --node n2 --http "127.0.0.1:${ports[0]}" --join="$(url 2)"
until_true 20 is_ready 1
is "a member that moved finds one with a damaged file" updated "$(put_until 1 k w)"

# A directory of a changed cluster must not serve beside the cluster that the URL names.
named 5 --data elsewhere
until_true 20 is_ready 5
try --node n3 --http "127.0.0.1:${ports[3]}" --join="$(url 5)"
like "a URL of another cluster is refused" "^65 .*another cluster" "$rc $(tr '\n' ' ' <<<"$out")"
kill_nine 5

# A fellow member that has lost its disk is no other cluster: its caller starts, and stops it.
kill_nine 1
kill_nine 2
PORT=${ports[1]} serve 1 --data emptied
until_true 20 is_ready 1
serve 2 --node n2 --http "127.0.0.1:${ports[0]}" --join="$(url 1)"
until_true 20 grep -q 'event=halt reason=called' node-1.log
is "a member whose URL leads to a lost disk starts, and that node halts" 0 $?

# With server/rejoin, the replica of a lost only voter does not stop its successor, which has accepted a write.
kill_nine 1
kill_nine 2
named 1 --data only
until_true 20 is_ready 1
named 2 --data stranded --replica --join="$(url 1)"
expect "a single voter has a replica" "1 0 1" 2
await_disks 2
kill_nine 2
kill_nine 1
CONSENS_REJOIN=1 named 1 --data successor
until_true 20 is_ready 1
put_until 1 new v >/dev/null
named 2 --data stranded
warns() { curl -s -m 5 "$(url "$1")/-/status" | grep -q "$2"; }
until_true 20 warns 2 'n2 holds the data of an earlier cluster' && until_true 20 warns 1 'earlier cluster call n1'
is "both say that it holds the data of an earlier cluster" 0 $?
is "and the successor serves" v "$(curl -s -m 5 "$(url 1)/new")"

# ---- a proxy chooses the site by the host, so that is sent as typed ----
/usr/bin/python3 -c 'import socket, sys
print(socket.create_server(("127.0.0.1", int(sys.argv[1]))).accept()[0].recv(4096).decode())' "${ports[4]}" >request &
helpers+=($!)
named 5 --data asking --join="http://localhost:${ports[4]}"
until_true 20 grep -q Host: request
like "--join keeps the name localhost" "Host: localhost:${ports[4]}" "$(<request)"
kill_nine 5

# ---- secure ----
(umask 077 && printf '%064d\n' 1 >secret && printf '%064d\n' 2 >other)
named 4 --secret secret
bootstrap_cluster --endpoints "https://localhost:${ports[4]}" --secret secret
try --node n5 --http "127.0.0.1:${ports[5]}" --secret other --join="https://localhost:${ports[4]}"
like "another secret is refused" "^2 .*does not follow from this node's secret" "$rc $(tr '\n' ' ' <<<"$out")"
try --node n5 --http "127.0.0.1:${ports[5]}" --join="$(url 4)"
like "and so is none" "^2 .*needs https:// and --secret" "$rc $(tr '\n' ' ' <<<"$out")"
named 5 --secret secret --join="https://localhost:${ports[4]}"
is_secure_ready() { [ "$(code -k "https://127.0.0.1:${ports[$1]}/-/ready")" = 200 ]; }
until_true 20 is_secure_ready 5
is "the secret is enough to join" 0 $?
