#!/usr/bin/env bash
# A stream on a node that loses its majority says so and ends; a browser's does too, and is never refused. The
# client goes on without a gap.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"

start_cluster 2
is "two nodes are ready" 0 $?
put_until 0 cfg/a 1 >/dev/null

hears() { grep -qs -- "$2" "$work/$1"; }
# watch FILE QUERY [CURL OPTION...]: a client in the background. It connects until a stream has begun.
watch() {
    for _ in {1..20}; do
        curl -sN -m 60 "$(url 0)/cfg/?watch$2" "${@:3}" >"$work/$1"
        result=$?
        hears "$1" '"sync"' && exit $result
        holds_within 1 is_ready 0
    done &
    helpers+=($!)
}
events=(-H 'Accept: text/event-stream')

watch lines ''
watch events '' "${events[@]}"
until_true 30 hears lines '"sync"' && until_true 30 hears events '"sync"'
is "both streams have begun" 0 $?

kill_nine 1
wait "${helpers[0]}"
is "without a majority a stream ends whole" 0 $?
like "its last line says why" '"status":503,"code":"no_quorum"' "$(tail -n 1 "$work/lines")"
wait "${helpers[1]}"
like "events say so in a comment" '^: 1 of 2 nodes cannot be reached' "$(cat "$work/events")"
is "a new stream is refused" 503 "$(code "$(url 0)/cfg/?watch")"
is "a browser is not" 200 "$(code "$(url 0)/cfg/?watch" "${events[@]}")"

last=$(grep -oE '"sync":[0-9]+' "$work/lines" | tail -n 1 | cut -d: -f2)
start 1
until_true 30 all_ready
put_until 1 cfg/b 2 >/dev/null
watch again "&every&since=$last"
until_true 30 hears again '"key":"cfg/b"'
is "the client goes on where it was" 0 $?
is "lists follow the preference in Accept" application/x-ndjson \
    "$(curl -sS -m 10 -o /dev/null -w '%{content_type}' "$(url 0)/cfg/?consistency=local" \
        -H 'Accept: application/x-ndjson, application/json;q=0.5')"
