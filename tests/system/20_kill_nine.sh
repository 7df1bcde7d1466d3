# kill -9 of one, two and all three nodes under load: every acknowledged write is there afterwards,
# every refused one is not.
. "$(dirname "$0")/lib.sh"

free_ports 3
start_all
until_true 20 all_ready
: >"$work/acks"
python3 "$here/load.py" write "$work/acks" 240 8 "${ports[@]}" >"$work/load.out" 2>&1 &
helpers+=($!)
load=$!
acknowledged() { grep -vc '^!' "$work/acks"; }
has_reached() { [ "$(acknowledged)" -ge "$1" ]; }
writes_go_on() {
    until_true 60 all_ready && until_true 60 has_reached $(($(acknowledged) + 300))
    is "300 writes are acknowledged $1" 0 $?
}
writes_go_on 'at first'
leader=$(find_leader)
like "there is a leader" '^[0-2]$' "$leader"
kill_nine "$leader"
nap 1
for i in 0 1 2; do [ -z "${pids[$i]}" ] && start "$i"; done
writes_go_on 'after the kill of one'
leader=$(find_leader)
like "there is a leader again" '^[0-2]$' "$leader"
kill_nine "$leader"
kill_nine $(((leader + 1) % 3))
nap 1
for i in 0 1 2; do [ -z "${pids[$i]}" ] && start "$i"; done
writes_go_on 'after the kill of two'
for i in 0 1 2; do kill_nine "$i"; done
nap 1
start_all
writes_go_on 'after the kill of all'
kill "$load"
wait "$load"
for i in 0 1 2; do
    checked=$(python3 "$here/load.py" check "$work/acks" "${ports[$i]}")
    echo "$checked" | tail -n 3
    like "node $i has every acknowledged write" '^[1-9][0-9]* acknowledged, .* 0 wrong$' "$checked"
done
until_true 10 same_digests
is "all nodes have the same state digest" 0 $?
