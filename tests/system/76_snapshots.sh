# Snapshots between real nodes: one that was away for longer than the others' logs reach back, one with
# an empty disk, and one whose own snapshot is lost get the state from a peer while writes go on.
# needs: time; quicker: test_snapshot_crash.c, test_paxos_catch_up.c and the simulator
. "$(dirname "$0")/lib.sh"

data() { echo "$work/consens-data-${ports[$1]}"; }
# damage NODE PAGES: there may be a newer snapshot that the log does not name yet.
damage() {
    local file
    for file in "$(data "$1")"/snapshot-*; do python3 "$here/damage.py" pages "$file" 300 "$2"; done
}
has() { grep -q "$2" "$work/node-$1.log"; }
digest() { curl -s -m 5 "$(url "$1")/-/status" | grep -o '"state_digest":"[^"]*"'; }
are_equal() { [ -n "$(digest 0)" ] && [ "$(digest 0)" = "$(digest 1)" ] && [ "$(digest 0)" = "$(digest 2)" ]; }
is_ready() { curl -sf -m 1 "$(url "$1")/-/ready" >/dev/null; }

# fill NODE ROUNDS: sets 40 keys of 900 kB, so often; prints how many writes failed.
fill() {
    python3 - "${ports[$1]}" "$2" <<'PY'
import http.client, sys
port, rounds = map(int, sys.argv[1:])
connection = http.client.HTTPConnection("127.0.0.1", port, timeout=10)
failed = 0
for i in range(40 * rounds):
    body = f"value-{i}-".ljust(900000, "x")
    for tries in range(50):
        try:
            connection.request("PUT", f"/key-{i % 40}", body=body)
            answer = connection.getresponse()
            answer.read()
            if 200 <= answer.status < 300:
                break
        except OSError:
            connection.close()
    else:
        failed += 1
print(failed)
PY
}

largest() { curl -s -m 5 "$(url "$1")/largest" | cmp - "$work/largest" && echo same; }

free_ports 3
with_etcd # for values of 1.5 MiB
head -c 1572864 /dev/urandom >"$work/largest"
start_all
until_true 20 all_ready
is "a first write" created "$(put 0 first 1)"
kill_nine 2
is "the largest value" created "$(curl -s -m 10 -T "$work/largest" "$(url 1)/largest")"
for i in 0 1; do # they then keep no log for node 2, because they have not heard it (S12)
    kill_nine $i
    start $i
    until_true 20 is_ready $i
done
is "it is in both logs, and survives a restart" "same same" "$(largest 0) $(largest 1)"
is "40 keys of 900 kB, four times" 0 "$(fill 0 4)"
until_true 10 test ! -e "$(data 0)/log-0000000001"
until_true 10 test ! -e "$(data 1)/log-0000000001"
is "the first log files are gone" "" "$(ls "$(data 0)" "$(data 1)" | grep log-0000000001)"

# It was away for longer than the logs reach back. The node that it may ask first dies meanwhile.
start 2
until_true 10 has 2 event=pull
follower=$([ "$(curl -s "$(url 0)/-/status" | grep -c '"role":"leader"')" = 1 ] && echo 1 || echo 0)
kill_nine "$follower"
until_true 20 is_ready 2
like "it started again with a snapshot" 'event=snapshot_loaded' "$(grep event=snapshot "$work/node-2.log")"
is "it makes a majority with the last one" "1 created" "$(get 2 first) $(put 2 second 2)"
is "the snapshot has the largest value" same "$(largest 2)"

start "$follower"
until_true 20 is_ready "$follower"
kill_nine 2
rm -rf "$(data 2)"
fill 0 1 >"$work/fill.txt" &
filling=$!
start 2 JOIN=true
until_true 30 is_ready 2
wait $filling
is "an empty disk is filled while writes go on" 0 "$(cat "$work/fill.txt")"
is "all have the same state" 0 "$(until_true 10 are_equal; echo $?)"

kill_nine 1
damage 1 1
start 1
until_true 20 is_ready 1
like "one damaged chunk costs nothing" 'healed=1 ' "$(grep event=snapshot_loaded "$work/node-1.log")"
kill_nine 1
damage 1 2000
start 1
until_true 20 is_ready 1
like "a lost snapshot comes from a peer" 'event=snapshot_lost' "$(cat "$work/node-1.log")"
is "all have the same state again" 0 "$(until_true 10 are_equal; echo $?)"
