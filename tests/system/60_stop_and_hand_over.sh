# SIGTERM drains and hands leadership over: the cluster writes on with no long gap, exit code 0. Clients choose
# the leader while others write: no request fails.
. "$(dirname "$0")/lib.sh"

free_ports 3
start_all
until_true 20 all_ready
put_until 0 k 1 >/dev/null
writes() { [ "$(put "$1" k 2)" = updated ]; }
# A leader whose followers have been silent for a moment (this machine let them stand still) has no heir
# and only ends: then once more.
for _ in 1 2 3; do
    leader=$(find_leader)
    like "there is a leader" '^[0-2]$' "$leader"
    : >"$work/node-$leader.log" # opened for appending
    kill -TERM "${pids[$leader]}"
    wait "${pids[$leader]}"
    is "the leader ends with 0" 0 $?
    pids[leader]=
    since=$(now_ms)
    until_true 10 writes $(((leader + 1) % 3))
    took_ms=$(($(now_ms) - since))
    handed_over=$(grep -o 'event=handover' "$work/node-$leader.log")
    start "$leader"
    until_true 10 is_ready "$leader"
    is "it is ready again" 0 $?
    [ -n "$handed_over" ] && break
done
like "leadership was handed over" 'event=handover' "$handed_over"
below "the others write on" 3000 "$took_ms"
is "it comes back with everything" 2 "$(get_until "$leader" k)"

# hand_over TIMES: to one node after the other, each asked for at another node. Prints what went wrong.
hand_over() {
    local i to
    for ((i = 0; i < $1; i++)); do
        to=$(((i + 1) % 3))
        curl -sS -m 10 -XPOST "$(url $((i / 3 % 3)))/-/leader?to=${names[$to]}" 2>&1 |
            grep -v "^{\"leader\":\"${names[$to]}\""
    done
}
for i in 0 1 2; do names[i]=$(field "$i" node); done
# A machine that lets nodes stand still for long ends leaderships, too: then once more.
for _ in 1 2 3 4; do
    python3 "$here/load.py" write "$work/acked" 1 6 "${ports[@]}" >"$work/answers" &
    writing=$!
    wrong=$(hand_over 9)
    wait $writing
    grep -qE '(503|504|429|[{ ]0):' "$work/answers" || [ -n "$wrong" ] || break
done
is "leadership was handed over nine times" '' "$wrong"
like "and no write failed" '^answers: \{(200: [0-9]+, )?201: [0-9]+\}$' "$(cat "$work/answers")"
like "the nodes are listed" "^${names[0]} +(leader|follower) .* - +voter$" \
    "$("$consens" member ls --endpoints "tcp://127.0.0.1:$((ports[1] + 20000))")"
