#!/usr/bin/env bash
# A watcher with heartbeats stays at an idle node, and notices one that hangs: by the loop of http.md, with
# Server-Sent Events, and with `consens watch`.
. "$(dirname "$0")/../lib.sh"

start_cluster 3 20
is "three nodes are ready" 0 $?
cd "$work" || exit
hung=$((($(find_leader) + 1) % 3))
other=$(((hung + 1) % 3))

loop=$(sed -n '/^while read -rt 3 /,/^kill /p' "$here/../../config/docs/http.md")
timeout -s KILL 60 bash -c "${loop//localhost:3000/$(url "$hung")}" >lines 2>&1 &
helpers+=($!)
curl -sN -m 60 -H 'Accept: text/event-stream' "$(url "$hung")/a/?watch&heartbeat=500ms" >events &
helpers+=($!)
"$consens" watch a/ --since 0 --json --timeout 2s \
    --endpoints "tcp://127.0.0.1:$((ports[hung] + 20000)),tcp://127.0.0.1:$((ports[other] + 20000))" >changes 2>&1 &
helpers+=($!)

has() { [ "$(grep -c "$2" "$1")" -ge "${3:-1}" ]; } # file, pattern, count
until_true 14 has lines sync 3 # without heartbeats, the second takes 15 s
is "an idle watch gets heartbeats" 0 $?
until_true 10 has events '^data: {"sync"' 3
is "and so do Server-Sent Events" 0 $?

kill -STOP "${pids[hung]}"
put_until "$other" a/k later >/dev/null
until_true 10 has lines silent
is "the loop of the manual ends when the node hangs" 0 $?
until_true 10 has changes later
is "consens watch continues on another node" 0 $?
kill -CONT "${pids[hung]}"

like "an interval that is too short is refused" 'heartbeat must be a duration from 500ms to 15s' \
    "$(get "$other" a/ '?watch&heartbeat=100ms')"
