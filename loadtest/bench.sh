#!/usr/bin/env bash
# bench.sh: three nodes on loopback under the load test, each figure beside the raw one, and
# beside etcd's, of the same run.
# Durability sync, values of 100 bytes. Every row is measured RUNS (3) times for BENCH_SECONDS (5),
# row after row, so that a slow minute of the machine meets ours and the raw rows alike.
# ROWS=secure measures only a secure cluster beside the plain one, ROWS=etcd only etcd's API.
# Prints a markdown table; exits 1 if any request failed.
set -u
unset CONSENS_TOKEN CONSENS_CA
seconds=${BENCH_SECONDS:-5}
case $seconds in # 10s or 1m, as the options of the load test take them
    *[0-9]m) seconds=$((${seconds%m} * 60)) ;;
    *[0-9]s) seconds=${seconds%s} ;;
esac
runs=${RUNS:-3}
kills=${KILLS:-10}
idle_s=10
here=$(realpath "$(dirname "$0")")
build=$(realpath build/release)
program=$(realpath "${CONSENS:-build/consens}")

# On the disk of the tree: /tmp may be memory, where a sync costs nothing.
directory=$(mktemp -d "$(realpath build)/bench.XXXXXX")
results=$directory/results
: >"$results"
node_pids=()
raw_pids=()
secure_pids=()

wait_until_gone() {
    local deadline=$((SECONDS + 15)) pid
    for pid in "$@"; do
        while kill -0 "$pid" 2>/dev/null; do
            [ $SECONDS -lt $deadline ] || kill -KILL "$pid"
            sleep 0.02
        done
    done
}

stop_all() {
    trap '' INT TERM
    local all=("${node_pids[@]}" "${raw_pids[@]}" "${secure_pids[@]}")
    kill "${all[@]}" 2>/dev/null
    wait_until_gone "${all[@]}"
    rm -rf "$directory"
}
trap stop_all EXIT
trap 'exit 130' INT TERM

say() {
    echo "bench: $*" >&2
}

fail() {
    say "$1"
    tail -n 5 "$directory"/*.log >&2
    exit 1
}

mapfile -t ports < <("$here/../config/free-ports.sh" 12)
nodes=("${ports[@]:0:3}")
hop_port=${ports[3]}
ceiling_port=${ports[4]}
follower_ports=("${ports[@]:5:2}")
fast_ceiling_port=${ports[7]}
single_port=${ports[8]}
secure_ports=("${ports[@]:9:3}")
access=(--token-file "$directory/secure/token" --ca "$directory/secure/ca.pem")

# ---- the cluster ----------------------------------------------------------------------------

# start_node INDEX: always on the same port and directory.
start_node() {
    local port=${nodes[$1]} others='' other
    for other in "${nodes[@]}"; do
        if [ "$other" != "$port" ]; then
            others=${others:+$others,}http://localhost:$other
        fi
    done
    (cd "$directory" && CLUSTER=$others PORT=$port exec "$program" server) \
        >>"$directory/node-$port.log" 2>&1 &
    node_pids[$1]=$!
    disown # or the shell would remark on each kill
}

wait_until_ready() {
    local deadline=$((SECONDS + 30)) port
    for port in "${nodes[@]}"; do
        until curl -sf --max-time 1 -o /dev/null "127.0.0.1:$port/-/ready"; do
            [ $SECONDS -lt $deadline ] || fail "the node on port $port is not ready after 30 s"
            sleep 0.05
        done
    done
}

# Prints the index of the node that says it leads.
find_leader() {
    local deadline=$((SECONDS + 30)) i
    while [ $SECONDS -lt $deadline ]; do
        for i in 0 1 2; do
            if curl -s --max-time 1 "127.0.0.1:${nodes[i]}/-/status" |
                grep -q '"role": *"leader"'; then
                echo $i
                return
            fi
        done
        sleep 0.05
    done
    fail "no node says that it leads"
}

# ---- measuring ------------------------------------------------------------------------------

# record ROW VALUE
record() {
    echo "$1 $2" >>"$results"
}

# load ROW ARGUMENTS...: the load test; records ROW.rate (per s), ROW.p50 (us) and ROW.cpu, the
# servers' processor time an operation (us), if --pids are given.
load() {
    local row=$1 failed rate p50 cpu
    shift
    "$build/consens-loadtest" --quiet --warmup 500ms --duration "${seconds}s" --seed 1 --json - \
        "$@" >"$directory/row.json" 2>"$directory/row.log" || fail "the load test failed on row $row"
    read -r rate p50 failed cpu < <(python3 -c '
import json, sys
r = json.load(open(sys.argv[1]))
print(r["throughput"], r["latency"]["all"]["p50_us"], r["failed"], r["server_cpu_us"])' \
        "$directory/row.json")
    record "$row.rate" "$rate"
    record "$row.p50" "$p50"
    record "$row.cpu" "$cpu"
    record errors "$failed"
    if [ "$failed" -ne 0 ]; then
        say "$row: $failed requests failed: $(grep -oE '"results":\{[^}]*\}' "$directory/row.json")"
    fi
}

# preload ARGUMENTS...: writes every key once, so that reads find a value.
preload() {
    "$build/consens-loadtest" --quiet --preload --duration 2s --warmup 0 --mix get --clients 16 \
        "$@" >/dev/null || fail "cannot write the keys"
}

# load_ceiling ROW WINDOW RECORDS: the ceiling behind ZeroMQ, driven by its own program.
load_ceiling() {
    local row=$1 rate p50
    read -r rate p50 < <("$build/loadtest-raw_ceiling" --role load --port "$fast_ceiling_port" \
        --window "$2" --records "$3" --seconds "$seconds" |
        sed -n 's/^rate=\([0-9]*\) .* p50_us=\([0-9.]*\) .*/\1 \2/p')
    [ -n "${p50:-}" ] || fail "the ceiling failed on row $row"
    record "$row.rate" "$rate"
    record "$row.p50" "$p50"
}

# Fields 14 and 15 of /proc/PID/stat: ticks in user and system mode, children apart.
cpu_ticks() {
    sed 's/.*) //' "/proc/$1/stat" | awk '{ print $12 + $13 }'
}

measure_idle() {
    local i before=() pid
    for i in 0 1 2; do
        before[i]=$(cpu_ticks "${node_pids[i]}")
    done
    sleep $idle_s
    for i in 0 1 2; do
        pid=${node_pids[i]}
        record idle.cpu "$(awk -v ticks=$(($(cpu_ticks "$pid") - before[i])) -v s=$idle_s \
            -v hz="$(getconf CLK_TCK)" 'BEGIN { printf "%.2f", 100 * ticks / hz / s }')"
        record idle.rss "$(awk '/^VmRSS:/ { printf "%.1f", $2 / 1024 }' "/proc/$pid/status")"
    done
}

measure_failover() {
    local leader survivors i gap_us
    leader=$(find_leader) || exit 1
    survivors=()
    for i in 0 1 2; do
        if [ "$i" != "$leader" ]; then
            survivors+=("${nodes[i]}")
        fi
    done
    gap_us=$("$build/loadtest-failover" --leader-pid "${node_pids[leader]}" \
        --port-a "${survivors[0]}" --port-b "${survivors[1]}" | sed -n 's/^kill_to_ack_us=//p')
    [ -n "$gap_us" ] || fail "no failover"
    record failover "$(awk -v us="$gap_us" 'BEGIN { printf "%.1f", us / 1000 }')"
    wait_until_gone "${node_pids[leader]}"
    start_node "$leader"
    wait_until_ready
    sleep 1 # the next kill meets a cluster at rest
}

# start_raw PROGRAM ARGUMENTS...
start_raw() {
    local name=$1
    shift
    "$build/loadtest-$name" --seconds 3600 "$@" >>"$directory/raw-$name.log" 2>&1 &
    raw_pids+=($!)
    disown
}

pid_list() {
    local IFS=,
    echo "$*"
}

measure_rows() {
    local leader follower connections port
    leader=$(find_leader) || exit 1
    follower=$(((leader + 1) % 3))
    port=${nodes[leader]}
    record fsync.p50 "$("$build/loadtest-raw_fsync" --directory "$directory" |
        sed -n 's/.* p50_us=\([0-9.]*\).*/\1/p')"
    for connections in 1 16 64 256; do
        load "ceiling.$connections" --endpoints "http://127.0.0.1:$ceiling_port" \
            --clients $connections
        load "put.$connections" --endpoints "http://127.0.0.1:$port" --clients $connections
    done
    for connections in 1 64; do
        load "hop.$connections" --endpoints "http://127.0.0.1:$hop_port" \
            --clients $connections --mix get
        load "get-leader.$connections" --endpoints "http://127.0.0.1:$port" \
            --clients $connections --mix get
        load "get-follower.$connections" --endpoints "http://127.0.0.1:${nodes[follower]}" \
            --clients $connections --mix get
    done
    load get-local.64 --endpoints "http://127.0.0.1:${nodes[follower]}" --clients 64 --mix local
    measure_zeromq "tcp://127.0.0.1:$((port + 20000))"
}

# measure_zeromq ENDPOINT: single messages and batches of 64, N of them under way.
measure_zeromq() {
    local window batch pids
    pids=$(pid_list "${node_pids[@]}")
    for batch in 1 64; do
        for window in $([ $batch -eq 1 ] && echo 1 64 1024 || echo 1 16 64); do
            load_ceiling "zceiling.$window.$batch" "$window" "$batch"
            load "zput.$window.$batch" --endpoints "$1" --clients "$window" --batch "$batch" \
                --pids "$pids"
            load "zget.$window.$batch" --endpoints "$1" --clients "$window" --batch "$batch" \
                --mix get --pids "$pids"
        done
    done
}

# A second cluster, with a secret. The load's token has only the right to its prefix.
start_secure() {
    local i
    mkdir "$directory/secure"
    (cd "$directory/secure" && "$program" init "${secure_ports[@]/#/127.0.0.1:}") \
        >"$directory/init.log" 2>&1 || fail "cannot create a secure cluster"
    for i in 0 1 2; do
        (cd "$directory/secure" && exec "$program" server --config consens.cfg --node "n$((i + 1))" \
            --data data) >>"$directory/secure-$i.log" 2>&1 &
        secure_pids[i]=$!
        disown
    done
    "$program" token add bench --write bench- --config "$directory/secure/consens.cfg" \
        >"$directory/secure/token" || fail "cannot add a token"
    preload --endpoints "https://127.0.0.1:${secure_ports[0]}" "${access[@]}"
}

# The leaders of both clusters take turns, so that each ratio compares neighboring seconds.
measure_secure_rows() {
    local leader plain mix at scheme clients
    leader=$(find_leader) || exit 1
    plain=${nodes[leader]}
    "$program" leader n1 --config "$directory/secure/consens.cfg" >/dev/null ||
        fail "n1 of the secure cluster does not lead"
    for mix in put get; do
        for at in http.1 http.64 tcp.1 tcp.64 tcp.1024; do
            scheme=${at%.*} clients=${at#*.}
            local step=0 secure_scheme=https
            [ "$scheme" = http ] || step=20000 secure_scheme=tcp
            load "plain.$mix.$at" --endpoints "$scheme://127.0.0.1:$((plain + step))" \
                --clients "$clients" --mix $mix --pids "$(pid_list "${node_pids[@]}")"
            load "secure.$mix.$at" "${access[@]}" --clients "$clients" --mix $mix \
                --endpoints "$secure_scheme://127.0.0.1:$((secure_ports[0] + step))" \
                --pids "$(pid_list "${secure_pids[@]}")"
        done
    done
}

measure_secure() {
    local run
    start_secure
    for ((run = 1; run <= runs; run++)); do
        say "secure beside plain, run $run of $runs"
        measure_secure_rows
    done
    kill "${secure_pids[@]}"
    wait_until_gone "${secure_pids[@]}"
    secure_pids=()
}

# A node of its own, with its data; the cluster has nothing to do meanwhile.
measure_single() {
    mkdir "$directory/single"
    (cd "$directory/single" &&
        "$here/snapshots.sh" "$program" "$single_port" "$seconds" "$runs") >>"$results" ||
        fail "no figures of starts and snapshots"
    rm -r "$directory/single"
}

# Clusters of their own, likewise.
measure_beside() {
    (cd "$directory" && "$here/beside.py" "$program" "$seconds" "$runs") >>"$results" ||
        fail "no figures of watches, lists and transfers"
}

# Fresh clusters of etcd and of consens take turns under the same client.
measure_etcd_api() {
    (cd "$directory" && "$here/versus.py" "$program" "$seconds" "$runs") >>"$results" ||
        fail "no figures of etcd's API"
}

# ---- the table ------------------------------------------------------------------------------

# row TEXT UNIT FIGURE [RAW]: median, range, the raw figure's median and the ratio of the two.
row() {
    awk -v text="$1" -v unit="$2" -v figure="$3" -v raw="${4:-}" '
    function median(values, count,    i, j, held) {
        for (i = 2; i <= count; i++) {
            held = values[i]
            for (j = i - 1; j >= 1 && values[j] > held; j--) {
                values[j + 1] = values[j]
            }
            values[j + 1] = held
        }
        return count % 2 ? values[(count + 1) / 2] : (values[count / 2] + values[count / 2 + 1]) / 2
    }
    function short(value) {
        return sprintf(value >= 1000 ? "%.0f" : "%.3g", value)
    }
    $1 == figure { ours[++n] = $2 + 0 }
    raw != "" && $1 == raw { theirs[++m] = $2 + 0 }
    END {
        middle = median(ours, n)
        beside = "| | "
        if (m > 0) {
            other = median(theirs, m)
            beside = sprintf("| %s | %.2f", short(other), other ? middle / other : 0)
        }
        printf "| %s | %s | %s | %s-%s %s |\n", text, unit, short(middle), short(ours[1]), \
            short(ours[n]), beside
    }' "$results"
}

# The ceiling has no reads.
print_zeromq_rows() {
    local window batch at
    for batch in 1 64; do
        for window in $([ $batch -eq 1 ] && echo 1 64 1024 || echo 1 16 64); do
            at="$window message$([ "$window" -eq 1 ] || echo s) of $batch"
            row "put over ZeroMQ, $at (raw: ceiling)" "/s" \
                "zput.$window.$batch.rate" "zceiling.$window.$batch.rate"
            row "put over ZeroMQ p50, $at (raw: ceiling)" "us" \
                "zput.$window.$batch.p50" "zceiling.$window.$batch.p50"
            row "linearizable get over ZeroMQ, $at" "/s" "zget.$window.$batch.rate"
            row "linearizable get over ZeroMQ p50, $at" "us" "zget.$window.$batch.p50"
        done
    done
    row "processor of all nodes for a put, 1024 messages of 1" "us" zput.1024.1.cpu
    row "processor of all nodes for a put, 16 messages of 64" "us" zput.16.64.cpu
}

# After kill -9 of a single node: from exec to the first linearizable answer.
print_single_rows() {
    row "start, 100,000 keys" "ms" start.100000
    row "start, 1,000,000 keys" "ms" start.1000000
    row "start, one key written 2,000,000 times" "ms" start.one
    row "memory after loading 1,000,000 keys" "MB" loaded-rss
    row "memory after starting with them" "MB" start-rss.1000000
    row "disk after writing one key 2,000,000 times" "MB" one-disk
    row "PUT p99 at half load while 1,000,000 keys are saved (raw: between snapshots)" "us" \
        saving.p99 between.p99
}

# All with 10,000 puts/s.
print_beside_rows() {
    local p
    for p in p50 p99; do
        row "put $p beside 10,500 watches (raw: without)" "us" watched.put.$p unwatched.put.$p
        row "put to event $p, over ZeroMQ" "us" watched.watch.$p
        row "put to event $p, over HTTP" "us" watched.stream.$p
        row "put $p while 1,000,000 keys are listed (raw: without)" "us" listed.$p unlisted.$p
    done
    row "transfer of 1,000,000 keys to a node that was away" "ms" away.ms
    row "slowest put meanwhile" "ms" away.longest
    row "transfer of 1,000,000 keys to an empty disk" "ms" empty.ms
    row "slowest put meanwhile" "ms" empty.longest
}

print_etcd_table() {
    local clients mix name
    echo
    echo "Beside etcd $(etcd --version | sed -n 's/^etcd Version: //p'), through the leader of" \
        "three nodes, with as many requests in flight:"
    echo
    echo "| what | unit | median | min-max | etcd | ours / etcd |"
    echo "|---|---|---|---|---|---|"
    for clients in 1 64 1024; do
        for mix in put get; do
            name="${mix/get/linearizable range} over gRPC"
            row "$name, $clients" "/s" {consens,etcd}".grpc.$mix.$clients.rate"
            row "$name p99, $clients" "ms" {consens,etcd}".grpc.$mix.$clients.p99"
        done
    done
    for mix in put get; do
        row "${mix/get/linearizable range} over JSON, 64" "/s" {consens,etcd}".etcd.$mix.64.rate"
    done
    row "processor of all nodes for a put over gRPC, 1024" "us" {consens,etcd}.grpc.put.1024.cpu
    row "memory of the largest node after writing 100,000 keys" "MB" {consens,etcd}.loaded
    row "the same after all of the above" "MB" {consens,etcd}.worked
}

print_secure_table() {
    local mix at text
    echo
    echo "A secure cluster beside a plain one, with as many requests in flight:"
    echo
    echo "| what | unit | median | min-max | plain | secure / plain |"
    echo "|---|---|---|---|---|---|"
    for at in http.1 http.64 tcp.1 tcp.64 tcp.1024; do
        text="$([ "${at%.*}" = http ] && echo HTTPS || echo CURVE), ${at#*.}"
        for mix in put get; do
            row "$mix over $text" "/s" "secure.$mix.$at.rate" "plain.$mix.$at.rate"
            if [ "${at#*.}" = 64 ]; then
                row "processor of all nodes for a $mix over $text" "us" \
                    "secure.$mix.$at.cpu" "plain.$mix.$at.cpu"
            fi
        done
    done
}

# Exits 1 if any request failed.
check_errors() {
    local errors
    errors=$(awk '$1 == "errors" { sum += $2 } END { print sum + 0 }' "$results")
    if [ "$errors" -ne 0 ]; then
        echo
        echo "$errors requests failed: these figures do not count."
        exit 1
    fi
}

print_conditions() {
    echo
    echo "Commit $(git rev-parse --short HEAD 2>/dev/null || echo none)$(
        git diff --quiet HEAD 2>/dev/null || echo ' with changes'), $(date -u +%F)," \
        "$(nproc) cores of $(sed -n 's/^model name[^:]*: //p' /proc/cpuinfo | head -n 1)," \
        "Linux $(uname -r), three nodes and the load test on it, durability sync, 100-byte values," \
        "medians of $runs runs of $seconds s."
}

print_table() {
    local connections at
    print_conditions
    echo
    echo "| what | unit | median | min-max | raw | ours / raw |"
    echo "|---|---|---|---|---|---|"
    for connections in 1 16 64 256; do
        at="$connections connection$([ "$connections" -eq 1 ] || echo s)"
        row "PUT, $at (raw: ceiling)" "/s" \
            put.$connections.rate ceiling.$connections.rate
        row "PUT p50, $at (raw: ceiling)" "us" \
            put.$connections.p50 ceiling.$connections.p50
    done
    row "linearizable GET on the leader, 64 (raw: HTTP + inproc hop)" "/s" \
        get-leader.64.rate hop.64.rate
    row "linearizable GET on a follower, 64 (raw: HTTP + inproc hop)" "/s" \
        get-follower.64.rate hop.64.rate
    row "local GET, 64 (raw: HTTP + inproc hop)" "/s" get-local.64.rate hop.64.rate
    row "linearizable GET on the leader p50, 1 (raw: HTTP + inproc hop)" "us" \
        get-leader.1.p50 hop.1.p50
    row "linearizable GET on a follower p50, 1 (raw: HTTP + inproc hop)" "us" \
        get-follower.1.p50 hop.1.p50
    print_zeromq_rows
    row "fdatasync of 4 KiB, p50" "us" fsync.p50
    row "kill -9 of the leader to the next acknowledged write, $kills kills" "ms" failover
    row "idle node, memory" "MB" idle.rss
    row "idle node, share of a core" "%" idle.cpu
    print_single_rows
    print_beside_rows
    print_etcd_table
    print_secure_table
}

if [ "${ROWS:-}" = etcd ]; then
    measure_etcd_api
    print_conditions
    print_etcd_table
    check_errors
    exit 0
fi
for i in 0 1 2; do
    start_node $i
done
wait_until_ready
if [ "${ROWS:-}" = secure ]; then
    preload --endpoints "http://127.0.0.1:${nodes[0]}"
    measure_secure
    print_conditions
    print_secure_table
    check_errors
    exit 0
fi
sleep 2
say "idle, $idle_s s"
measure_idle

start_raw raw_http_inproc --port "$hop_port"
for port in "${follower_ports[@]}"; do
    start_raw raw_ceiling --role follower --port "$port" --directory "$directory"
done
start_raw raw_ceiling --role http --port "$ceiling_port" --directory "$directory" \
    --follower-a "${follower_ports[0]}" --follower-b "${follower_ports[1]}"
start_raw raw_ceiling --role zmq --port "$fast_ceiling_port" --directory "$directory" \
    --follower-a "${follower_ports[0]}" --follower-b "${follower_ports[1]}"
for port in "$hop_port" "$ceiling_port"; do
    curl -s --retry 20 --retry-delay 1 --retry-connrefused --max-time 30 -o /dev/null \
        -d x "127.0.0.1:$port/" || fail "a raw server does not answer"
done
preload --endpoints "http://127.0.0.1:${nodes[0]}"

for ((run = 1; run <= runs; run++)); do
    say "run $run of $runs"
    measure_rows
done
measure_secure
for ((run = 1; run <= kills; run++)); do
    say "kill $run of $kills"
    measure_failover
done

say "starts and snapshots"
measure_single
say "watches, lists and transfers"
measure_beside
say "etcd's API"
measure_etcd_api

print_table
check_errors
