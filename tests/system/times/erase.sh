#!/usr/bin/env bash
# `consens erase` on three nodes: one that runs, one that restarts, and one that was down.
# shellcheck source=tests/system/times/lib.sh
. "$(dirname "$0")/lib.sh"
free_ports 3 && with_etcd
start_all && until_true 30 all_ready
revision_of() { on 0 "$@" --json | jq .revision; }
# The events of a watch up to its first sync, or its error.
events() { sed '/"sync"\|"error"/q' < <(curl -sNm 10 "$(url "$1")/$2"); }
etcd_range() { curl -sm 10 "http://$(etcd_address "$1")/v3/kv/range" -d "{\"key\":\"$(printf %s "$2" | base64)\",\"revision\":$3}"; }
check() { # NODE, WHAT
    local node=$1
    like "$2: a read of the past fails" '^4: .*erased' "$(outcome on "$node" get app/key --revision "$first")"
    is '... and so does a list with that value' 410 "$(code "$(url "$node")/app/?revision=$other" -H 'Accept: application/json')"
    like '... and a range of etcd' 'has been compacted' "$(etcd_range "$node" app/key "$first")"
    is '... but not a read of another key' one "$(on "$node" get app/other --revision "$other")"
    is '... a watch says that it skips, and has all other changes' 'skipped one two deleted' \
        "$(events "$node" "app/?watch&prev-item&since=$start" | jq -r '(.skipped | values | "skipped"), (.changes[]? | .value // .reason, .previous.value | select(. != null and . != "x"))' | awk '!seen[$0]++' | xargs)"
}

start=$(revision_of put app/start x)
first=$(revision_of put app/key secret-1)
other=$(revision_of put app/other one)
is 'a write returns the previous value' secret-1 "$(on 0 put app/key secret-2 --prev --once retry)"
on 0 put app/other two --quiet && on 0 del app/key --quiet
is 'the history has the value' secret-1 "$(on 2 get app/key --revision "$first")"
back_up 2
stop 2

like 'erase names the remaining copies' '^0: .*earlier backups still hold them' "$(outcome on 0 erase app/key)"
like '... and is audited' 'event=audit .*operation=erase key="app/key" result=ok' "$(cat node-0.log)"
check 0 'the node that was asked'
check 1 'another node'
is 'a watch that needs every change fails' 410 "$(code "$(url 1)/app/?watch&every&since=$start")"
is '... unless it omits values' 5 "$(events 1 "app/?watch&every&keys&since=$start" | grep -c changes)"
is '... or has other keys' 2 "$(events 1 "app/other?watch&every&prev-item&since=$start" | grep -c changes)"
etcd_watch() { # KEY: the first response after the watch's creation
    sed -n '2{p;q}' < <(curl -sNm 10 "http://$(etcd_address 1)/v3/watch" \
        -d "{\"create_request\":{\"key\":\"$(printf %s "$1" | base64)\",\"start_revision\":$first,\"prev_kv\":true}}")
}
like 'a watch of etcd is compacted' "\"compact_revision\":\"$(field 1 revision)\"" "$(etcd_watch app/key)"
like '... but not for another key' '"events"' "$(etcd_watch app/other)"
is 'the names of the past stay' 'app/key app/other app/start' "$(on 1 ls app/ --revision "$other" | xargs)"
is 'history lists the changes without values' 'deleted erased erased' "$(on 1 history app/key | cut -f3- | xargs)"
is 'a stored response loses the value' '' "$(on 1 put app/key secret-2 --prev --once retry 2>err)"

start 2 && until_true 30 all_ready
like 'a node that was down has loaded its history' event=history_loaded "$(cat node-2.log)"
check 2 'that node'
back_up 1
stop 1 && start 1 && until_true 30 all_ready
like 'a node has saved its history after the erasure' event=history_loaded "$(cat node-1.log)"
check 1 'that node'
like '... its files lack the values' '^[1-9][0-9]* 0$' "$(find . -path "*-${ports[1]}/history-*" | wc -l) $(find . -path "*-${ports[1]}/history-*" -exec cat {} + | grep -c secret-)"

later=$(revision_of put app/key new) && on 0 put app/key newer --quiet
is 'later values are retained' new "$(on 0 get app/key --revision "$later")"
is 'curl can erase' ok "$(curl -sm 10 -XPOST "$(url 0)/app/key?erase")"
is '... and the current value stays' '410 newer' "$(code "$(url 0)/app/key?revision=$later") $(on 0 get app/key)"
like '... which the command says' '^0: .*keeps its current value' "$(outcome on 0 erase app/key)"
like 'a mistyped key is no success' '^1: .*check its name' "$(outcome on 0 erase app/kye)"
like 'an empty key is refused' '^2: .*name one key' "$(outcome on 0 erase '')"
kill_nine 1 && start 1 && until_true 30 all_ready
is 'the replay after a crash erases again' '410 one' "$(code "$(url 1)/app/key?revision=$later") $(on 1 get app/other --revision "$other")"
for i in 0 1 2; do kill_nine $i; done

# Without an etcd port, the others keep no log for a node that is down.
free_ports 3 && etcd_ports=() && start_all && until_true 30 all_ready
first=$(revision_of put app/key secret) && on 0 del app/key --quiet
is 'another cluster has the value' secret "$(on 2 get app/key --revision "$first")"
back_up 2
stop 2 && : >node-2.log
on 0 erase app/key &>out
head -c 1000000 /dev/zero >value
has_dropped_log() {
    code -XPUT "$(url 0)/large?timeout=[10001-10020]ms" --data-binary @value >out
    code "$(url 0)/-/snapshot" >out && code "$(url 1)/-/snapshot" >out
    for i in 0 1; do [ "$(body_of $i /-/status | jq .disk.log_first_slot)" -gt 20 ] || return; done
}
until_true 60 has_dropped_log
start 2 && until_true 30 all_ready
like 'a node catches up by a snapshot' 'event=history_loaded.*event=(snapshot_loaded|installed)' "$(paste -s node-2.log)"
is '... and has lost the value' 410 "$(code "$(url 2)/app/key?revision=$first")"
