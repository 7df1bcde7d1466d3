#!/usr/bin/env bash
# Changes over HTTP as they happen, as the manual promises. A client that comes back, reads slowly or sees its node
# restart has the right state in the end, and hundreds of them hold up nobody.
. "$(dirname "$0")/lib.sh"

export CONSENS_LIMITS_HISTORY=16M # a slow client misses more than that
free_ports 1
start 0
until_true 20 is_ready 0
is "the node is ready" 0 $?

# watch FILE QUERY [CURL OPTION...]: a client in the background that writes what it hears.
watch() {
    curl -sSN "$(url 0)/jobs/?watch$2" "${@:3}" >"$work/$1" 2>&1 &
    watcher=$!
    helpers+=($watcher)
}
hears() { grep -qE -- "$2" "$work/$1"; }
streams() { curl -sS "$(url 0)/-/metrics" | sed -n 's/^consens_http_streams //p'; }
are_left() { [ "$(streams)" = "$1" ]; }

put_until 0 jobs/1 one >/dev/null
watch all '&since=0'
until_true 5 hears all '"sync"'
is "a watch begins with what is there" 0 $?
put_until 0 jobs/2 two >/dev/null
until_true 5 hears all '"key":"jobs/2","value":"two"'
is "and goes on with what changes" 0 $?
kill $watcher
until_true 1 are_left 0
is "who hangs up is forgotten within a second" 0 $?

last=$(grep -oE '"(sync|revision)":[0-9]+' "$work/all" | tail -n 1 | grep -oE '[0-9]+')
curl -sS -XDELETE "$(url 0)/jobs/1" >/dev/null
watch again '&since=0' -H 'Accept: text/event-stream' -H "Last-Event-ID: $last"
until_true 5 hears again 'data: {"sync"'
is "a browser goes on behind its last event" "0 deleted" \
    "$? $(grep -oE '"jobs/[0-9]","reason":"[a-z]*' "$work/again" | sed 's/.*"//')"

kill -TERM "${pids[0]}"
wait $watcher
is "its stream ends whole when the node stops" 0 $?
wait "${pids[0]}"
start 0
watch restarted '' --retry 50 --retry-delay 0 --retry-connrefused -H 'Accept: text/event-stream'
until_true 10 hears restarted 'data: {"sync"'
is "it may come back before the node has read its data" 0 $?
kill $watcher
until_true 5 are_left 0

is "500 streams at a time" ok "$(python3 "$here/streams.py" many "${ports[0]}" 2>&1)"
is "a client that does not read" ok "$(python3 "$here/streams.py" slow "${ports[0]}" 2>&1)"
