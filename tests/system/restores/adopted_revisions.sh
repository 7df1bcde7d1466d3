#!/usr/bin/env bash
# Copies of data directories that go on in place of their originals repeat no revision (M8).
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
free_ports 4
{
    printf 'cluster\n    node\n'
    for i in 0 1 2; do node_entry "n$i" "${ports[i]}"; done
} >"$work/three.cfg"
printf 'cluster\n    node\n%s\n' "$(node_entry n3 "${ports[3]}")" >"$work/one.cfg"

serve() { # NODE [OPTION...]
    local file=three.cfg
    (($1 < 3)) || file=one.cfg
    spawn_node "$1" env CONSENS_LOG_SEGMENT=40M "$consens" server --config "$work/$file" \
        --node "n$1" --data "$work/data" "${@:2}"
}
stop() { kill "${pids[$1]}" && wait "${pids[$1]}"; }
copy() { cp -a --sparse=always "$work/data/n$1" "$work/copy-$1"; }
put_back() { rm -rf "$work/data/n$1" && mv "$work/copy-$1" "$work/data/n$1"; }
cli() { "$consens" "$2" --endpoints "$(url "$1")" "${@:3}" 2>&1; }
write() { until_true 30 is_ready "$1" && cli "$1" put "$2" value --json | jq .revision; } # NODE KEY: prints the revision

for i in 0 1 2 3; do serve $i; done
kept=$(write 0 kept)
write 3 kept >/dev/null
await_disks 0 1 2

# One copy beside an intact quorum.
follower=$((($(find_leader) + 1) % 3))
stop $follower
copy $follower
put_back $follower
serve $follower --adopt
is 'a copy that catches up causes no jump' $((kept + 1)) "$(write $follower caught-up)"
stop $follower
serve $follower # only a start without the flag lets it act again (M6)
until_true 30 is_ready $follower

await_disks 0 1 2
for i in 0 1 2 3; do stop $i; done
for i in 1 2 3; do copy $i; done
for i in 1 2 3; do serve $i; done
write 1 lost >/dev/null
lost=$(write 1 lost)
lost_alone=$(write 3 lost)
for i in 1 2 3; do kill_nine $i && put_back $i; done
serve 3

# n0 is an original that has missed the lost writes. The copies crash before they have a leader, and lose their flag.
is_adopted() { # in its latest run; an earlier one may have had the flag too
    [ "$(tac "$work/node-$1.log" | sed /event=starting/q | grep -cE 'event=(adopting|recovered)')" = 2 ]
}
for i in 1 2; do
    serve $i --adopt
    until_true 30 is_adopted $i
    is "the copy n$i is adopted" 0 $?
    kill_nine $i
done
serve 0
serve 1
first=$(write 0 first)
below 'the first write is above the lost ones' "${first:-0}" "$lost"
below 'and has at most 14 digits' 15 "${#first}"
serve 2
is 'the last copy causes no second jump' $((first + 1)) "$(write 2 second)"
is 'a key keeps its revision' "$kept" "$(cli 0 get kept --json | jq .revision)"
is 'the history stays' value "$(cli 0 get kept --revision "$kept")"
is 'and is listed across the gap' 'second first caught-up kept' \
    "$(cli 0 history --prefix '' --json | jq -r '.keys[0]' | xargs)"
like 'a lost revision cannot be read' 'belongs to lost data' "$(cli 0 get kept --revision "$lost")"
like 'a watch from it is reset' '"reset"' "$(curl -sNm 1 "$(url 0)/?watch&since=$lost" | head -1)"

below 'the copy of a single node repeats no revision' "$(write 3 first)" "$lost_alone"
