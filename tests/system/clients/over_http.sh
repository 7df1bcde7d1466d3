#!/usr/bin/env bash
# Commands work through a load balancer that sends each request to another node, while the ZeroMQ port that the
# nodes advertise drops packets. The balancer's faults leave their outcomes honest.
# shellcheck disable=SC2016 # the jobs expand their own variables
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
cd "$work" || exit 1
free_ports 3
mapfile -t more < <(/usr/bin/python3 -S "$here/ports.py" $$ 3)
/usr/bin/python3 -S "$here/clients/balancer.py" "${more[0]}" "${more[1]}" "${ports[@]}" &
helpers+=($!)
for i in 0 1 2; do start $i CONSENS_CLIENT_ADVERTISE="127.0.0.$((i == 0 ? 1 : i + 1)):${more[1]}"; done
mkdir other
PORT=${more[2]} CONSENS_LOG_SEGMENT=40M spawn_node 3 env -C other "$consens" server
until_true 30 all_ready
is 'the cluster is ready' 0 $?
export CONSENS_ENDPOINTS=http://127.0.0.1:${more[0]}

run() { "$consens" "$@" 2>&1 </dev/null; }
outcome() { run "$@" && echo 'exit 0' || echo "exit $?"; }
in_background() { # output file, command
    "$consens" "${@:2}" >"$1" 2>&1 </dev/null &
    helpers+=($!)
}

# These run meanwhile, for longer than the balancer's read timeout.
in_background watch.out watch seen/ --since 0
in_background first.out lock job --ttl 2s -- sh -c 'touch held; until [ -e release ]; do sleep 0.05; done
    "$0" put fenced yes --fence "$CONSENS_FENCE"' "$consens"
first=$!
until_true 10 test -e held
in_background second.out lock job --wait 30s -- echo second
second=$!
waiting_ms=$(now_ms)

echo "${ports[0]}" >nodes
began_ms=$(now_ms)
is 'a put passes the silent port' created "$(run put app/a 1)"
below 'without waiting for its timeout' 1000 $(($(now_ms) - began_ms))
rm nodes
is 'get' 1 "$(run get app/a)"
like 'a missing key' 'exit 1$' "$(outcome get app/none)"
head -c 1000000 /dev/urandom >large
run put large --file large >/dev/null
is 'a large value' "$(cksum <large)" "$("$consens" get large | cksum)"
echo '{"if": [["absent", "app/b"]], "then": [["put", "app/b", "2"]]}' | "$consens" txn >/dev/null
is 'txn and ls' 'app/a app/b' "$(run ls app/ | xargs)"
is 'env' 12 "$(run env app/ -- sh -c 'echo $a$b')"
run sync app/ synced --once >/dev/null
is 'sync' 2 "$(cat synced/b)"
mkdir tree && printf 3 >tree/c
run apply applied/ ./tree --yes >/dev/null
is 'apply' 3 "$(run get applied/c)"
revision=$(run put app/a changed --json | jq .revision)
like 'history' changed "$(run history app/a)"
run undo "$revision" app/ --yes >/dev/null
is 'undo' 1 "$(run get app/a)"
"$consens" export app/ | sed 's|app/|copy/|' | "$consens" import >/dev/null 2>&1
is 'export and import' 2 "$(run get copy/b)"
is 'member ls' 3 "$(run member ls | grep -c voter)"
like 'top' 'callers of' "$(run top)"
name=$(field 1 node)
is 'status reaches the named node' "$name" "$(run status --node "$name" --json | jq -r .node)"
like 'status --all' 'exit 0$' "$(outcome status --all)"
run put large2 --file large >/dev/null
like 'a backup of several parts' 'exit 0$' "$(outcome snapshot save backup && outcome snapshot verify backup)"

for fault in 504 cut; do
    echo "$fault counted" >fault
    is "$fault: a repeated write is applied once" 1 "$(run incr "counted-$fault")"
    is 'the fault has happened' '' "$(ls fault 2>/dev/null)"
    echo "$fault single" >fault
    like "$fault: a write that may not be repeated is unknown" 'exit 5$' "$(outcome put "single-$fault" 1 --at-most-once)"
done
echo '413 big' >fault
like 'the size limit of a proxy is named' 'too_large: a proxy .*client_max_body_size' "$(run put big 1)"

has_outlasted_timeout() { [ "$(now_ms)" -gt $((waiting_ms + 3000)) ]; }
until_true 10 has_outlasted_timeout
run put seen/late 1 >/dev/null
until_true 10 grep -q seen/late watch.out
is 'the watch reports a change' 0 $?
is 'the second lock still waits' '' "$(cat second.out)"
touch release
wait $first $second
is 'the first has been renewed, and its fence holds' yes "$(run get fenced)"
is 'the second follows' second "$(cat second.out)"
is 'no request has met the read timeout' '' "$(ls timeouts 2>/dev/null)"

echo "${more[2]}" >other/nodes
echo 'move pinned' >fault
like 'a write in doubt does not follow its URL to another cluster' 'exit 5$' "$(outcome incr pinned)"
like 'and writes nothing there' 'not.found' "$(curl -sS -m 10 "http://127.0.0.1:${more[2]}/pinned")"
kill_nine 3
like 'a proxy without a node is named' 'proxy .*502' "$(run get r --timeout 1s)"
rm nodes

printf 'HTTP/1.1 302 Found\r\nLocation: %s/-/call\r\nContent-Length: 0\r\n\r\n' "$(url 0)" >always
like 'a redirect is named' 'redirects.*login.*CONSENS_PROXY_LOGIN' "$(run get r --timeout 1s)"
printf 'HTTP/1.1 200 OK\r\n\r\n<html>Log in' >always
like 'so is a login page' 'login page' "$(run get r --timeout 500ms)"

like 'another site cannot call' '"forbidden"' \
    "$(curl -sS -m 10 "$(url 0)/-/call" -d $'\x94\x01\xa3put\xa1k\xa1v' -H 'Origin: http://other.test')"
