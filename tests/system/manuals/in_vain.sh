#!/usr/bin/env bash
# Clients that do not get what they ask for: each recipe of recipes.md with the curl lines that stand there, where
# it cannot succeed; and clients that have gone (in_vain.py).
. "$(dirname "$0")/../lib.sh"
recipes=$here/../../config/docs/recipes.md

start_cluster 1 20
is "a node is ready" 0 $?

export CONSENS_ENDPOINTS=tcp://127.0.0.1:$((ports[0] + 20000))

# follow HEADING [LINES]: runs the recipe's steps over HTTP, or those that sed selects, with short waits. Prints each status.
follow() {
    local command
    sed -n "/^## $1\$/,/^## /s/^\\$ //p" "$recipes" | grep -v '^consens ' | sed -n "${2:-}p" |
        sed "s/:[34]000/:${ports[0]}/; s/wait=60s/wait=50ms/" | while read -r command; do
        # shellcheck disable=SC2317 # eval calls it
        (cd "$work" && curl() { command curl "$@" -s -m 20 -w '%{stderr}%{http_code}\n'; } && eval "$command" </dev/null 2>&1 >out)
    done | xargs
}
statuses() { for path; do code "$(url 0)/$path" && echo; done | xargs; }

put 0 locks/site holder >/dev/null
is "a client without the lock can neither renew, write nor unlock" "412 400 400 400" "$(follow Lock)"
is "it has no fence" "" "$(cat "$work/fence")"
code -XDELETE "$(url 0)/locks/site" >/dev/null
echo 0 >"$work/fence"
is "a fence of 0 does not hold while nobody has the lock" "412 412 412" "$(follow Lock 2,4)"
is "nor for a txn" 412 "$(code "$(url 0)/-/txn?fence=locks/site=0" -d '{"then": [["put", "site/config", ""]]}')"
is "the lock is taken" 200 "$(follow Lock 1)"
code -XDELETE "$(url 0)/locks/site?break-lock" >/dev/null
put 0 locks/site next >/dev/null
is "a holder that has lost it changes nothing" "412 412 412" "$(follow Lock 2,4)"
is "the next holder is undisturbed" "200 404" "$(statuses locks/site site/config)"

put 0 leader other >/dev/null
is "a candidate loses" "412 400 200 other" "$(follow 'Leader election') $(get 0 leader)"

code -XDELETE "$(url 0)/leader" >/dev/null
is "a candidate wins" 200 "$(follow 'Leader election' 1)"
code -XDELETE "$(url 0)/leader?break-lock" >/dev/null
put 0 leader other >/dev/null
is "it does not lead if its key is gone by then" 412 "$(follow 'Leader election' 2)"

is "an expired host can neither add a service nor renew" "409 200 404" "$(follow 'Service registration' 2,4)"

lock() { "$consens" lock "$@" --wait 0s -- echo ran 2>&1; }
is "a job is due" "200 200 201 200" "$(follow 'Once per period')"
is "but only once" "200 412 200" "$(follow 'Once per period' '1,3p;5')"
like "also for the command" 'already ran' "$(lock backup --every 1d)"
code -XDELETE "$(url 0)/backup.last" >/dev/null
is "whose run counts over HTTP" "ran 200 412 200" "$(lock backup --every 1d) $(follow 'Once per period' '1,3p;5')"

put 0 encode other >/dev/null
is "a plain lock keeps a client from the semaphore" "412 200 412 404 400 400" "$(follow Semaphore)"
code -XDELETE "$(url 0)/encode" >/dev/null
is "a client takes a seat" "200 200 200" "$(follow Semaphore 1,3)"
is "the command takes another" ran "$(lock encode --holders 3)"
code -XPUT "$(url 0)/encode.holders/[2-3]" -d '' >/dev/null 2>&1
like "but not a fourth" 'is held by up to 3 holders' "$(lock encode --holders 3)"
code -XDELETE "$(url 0)/encode.holders/h1?break-lock" >/dev/null
put 0 encode.holders/4 '' >/dev/null
is "a fourth client gets no seat, and frees none" "412 200 412 404 400 400 3" \
    "$(follow Semaphore) $(get 0 encode.holders/ | wc -l)"

is "an empty queue has nothing to claim" "200 400" "$(follow 'Work queue' 3,4)"
is "a worker claims a job" "201 200 201" "$(follow 'Work queue' 2,4)"
is "a second one cannot claim or remove it" "200 412 400 200 400" "$(follow 'Work queue' '3,4p;7,9')"
is "and is not offered the same job again" "" "$(get 0 "tasks/?limit=1&after=$(cat "$work/task")")"

is "no page is kept without its article" "409 404" "$(follow Cache 2) $(statuses pages/7)"

put 0 calls/ann text >/dev/null
is "a call that cannot be counted is refused" "409 409" "$(follow 'Rate limiter')"
is "an empty stock is not sold" "412 404" "$(follow 'Bounded counter' 2) $(statuses stock)"

while IFS='|' read -r what expected got; do
    is "$what" "$expected" "$got"
done < <(timeout 120 /usr/bin/python3 "$here/manuals/in_vain.py" "${pids[0]}" "${ports[0]}" 2>&1 || echo "in_vain.py ends|0|$?")
