# A node's disk is gone. JOIN=true (--join, `server/join = 1`) fills its empty folder from the others, while these
# serve; without it an empty folder is refused.
. "$(dirname "$0")/lib.sh"
patience=${PATIENCE:-1} # times as slow as alone on two cores: more where other things run

# lose NODE: its disk; writes go on until the others have not heard from it for 3 s.
lose() {
    local since_ms other=$((($1 + 1) % 3)) refused=0
    kill_nine "$1"
    since_ms=$(now_ms)
    rm -rf "$work/d/n$1"
    put_acknowledged $other "without-n$1" 1
    while [ "$(now_ms)" -lt $((since_ms + 3500)) ]; do
        takes $other meanwhile x || refused=$((refused + 1))
    done
    below "writes refused without n$1" "$patience" $refused
}

# warns_of NODE PATTERN: in its status or its log.
warns_of() { grep -qE -- "$2" <<<"$(field "$1" warnings) $(grep ' warn ' "$work/node-$1.log")"; }

for try in $tries; do
    form
    /usr/bin/python3 "$(dirname "$0")/fill.py" "tcp://127.0.0.1:$((ports[0] + 20000))" 100000
    is "100,000 keys" 0 $?
    put_acknowledged 0 order paid
    lose 2

    serve 2
    until_true 10 has_ended 2
    is "without JOIN an empty folder is refused" 0 $?
    wait "${pids[2]}"
    is "its exit code" 65 $?
    like "it names what would fill it" 'JOIN=true' "$(cat "$work/node-2.log")"
    rm -rf "$work/d/n2"

    started_ms=$(now_ms)
    refused=0
    JOIN=true serve 2
    while ! is_ready 2 && [ "$(now_ms)" -lt $((started_ms + 20000)) ]; do
        takes 0 meanwhile x || refused=$((refused + 1))
    done
    took_ms=$(($(now_ms) - started_ms))
    below "from start to vote (ms)" $((5000 * patience)) $took_ms
    below "writes refused while it is filled" "$patience" $refused
    [ $took_ms -lt 20000 ] || continue # there is no n2 to go on with
    votes 2
    same_keys() { [ "$(field 2 state_digest)" = "$(field 0 state_digest)" ]; }
    until_true 5 same_keys
    is "it has every key" 0 $?

    for join in true ''; do
        kill_nine 2
        JOIN=$join serve 2
        until_true 20 is_ready 2
        is "it starts again with JOIN=$join" 0 $?
        votes 2
    done

    # While n2 lives, nobody else becomes n2.
    config other.cfg 0 1 5
    run 5 other.cfg other --join
    refuses() { has_ended 5 || warns_of 5 n2; }
    until_true 10 refuses
    is "beside a living n2 another one is refused" 0 $?
    votes 2
    is "it does not serve" no "$(is_ready 5 && echo yes || echo no)"
    kill_nine 5

    lose 1
    serve 1 --join
    all_is_well 1
    lose 0
    sed 's/^server$/server\n    join = 1/' "$work/c.cfg" >"$work/join.cfg"
    run 0 join.cfg d
    all_is_well 0

    # Every disk is gone: nodes beyond a trial wait for consens bootstrap despite JOIN, and say so.
    for i in 0 1 2; do kill_nine $i; done
    rm -rf "$work/d" "$work"/node-*.log
    acknowledged=()
    for i in 0 1 2; do CONSENS_INSECURE=1 JOIN=true serve $i; done
    for i in 0 1 2; do
        until_true 20 warns_of $i 'has no data.*consens bootstrap'
        is "n$i warns that it is empty" 0 $?
    done
    is "no cluster has formed" '' "$(grep -l event=formed "$work"/node-*.log)"
    bootstrap_cluster --config c.cfg
    put_acknowledged 0 anew 1
    all_is_well
done
