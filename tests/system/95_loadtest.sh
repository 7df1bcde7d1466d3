#!/usr/bin/env bash
# The load test against real nodes: over both ports, under faults, and past a liar.
# needs: more time; quicker: test_loadtest_*.c and commands/secure.sh
. "$(dirname "$0")/lib.sh"
loadtest=${LOADTEST:-$here/../../build/loadtest}
export TMPDIR=$work # histories of bad runs stay: here they go with the rest
mix=put=45,get=40,delete=5,cas=10
free_ports 4
liar_port=${ports[3]}
unset 'ports[3]'
start_all
until_true 20 all_ready
is 'three nodes are ready' 0 $?

endpoints() { # scheme, added to the HTTP port
    local port list=
    for port in "${ports[@]}"; do list+="${list:+,}$1://127.0.0.1:$((port + $2))"; done
    echo "$list"
}

# load WHAT EXPECTED-CODE ARGUMENTS...
load() {
    local what=$1 expected=$2
    shift 2
    "$loadtest" --quiet --warmup 200ms "$@" >"$work/load.out" 2>"$work/load.err"
    is "$what" "$expected" $?
    if [ "$failed" -gt 0 ]; then tail -n 40 "$work/load.out" "$work/load.err"; fi
}

json() { # file, an expression of r
    python3 -c '
import json, sys
r = json.load(open(sys.argv[1]))
print(eval(sys.argv[2]))' "$work/$1" "$2"
}

load 'an unknown option is refused' 2 --endpoints tcp://127.0.0.1:1 --bogus 1
like '... in a sentence' 'loadtest: --bogus.*unknown option' "$(cat "$work/load.err")"
load 'so is a batch that fits no message' 2 --endpoints tcp://127.0.0.1:1 --batch 1024 --value-size 5000
load 'a store that is not there' 3 --endpoints "tcp://127.0.0.1:$liar_port" --duration 300ms \
    --timeout 200ms

load 'ZeroMQ: what is answered is linearizable' 0 --endpoints "$(endpoints tcp 20000)" \
    --clients 8 --duration 1s --mix $mix --keys 10 --check \
    --json "$work/zeromq.json" --html "$work/zeromq.html"
like '... as the judges say' 'search: passed after [1-9]' "$(cat "$work/load.out")"
is '... and nothing was garbled' 'True False' \
    "$(json zeromq.json 'f"""{r["latency"]["all"]["count"] > 20} {"garbled" in r["results"]}"""')"
is '... on a page that needs no other' '1 0' \
    "$(grep -c '^</html>' "$work/zeromq.html") $(grep -cE 'https?://[^w]|src=' "$work/zeromq.html")"
load 'ZeroMQ: batches' 0 --endpoints "$(endpoints tcp 20000)" --clients 4 --batch 16 \
    --duration 700ms --mix $mix --keys 10 --check --distribution zipf --value-size 16..3000
load 'a report that cannot be written' 2 --endpoints "$(endpoints tcp 20000)" --duration 200ms --html /dev/full
load 'HTTP: what is answered is linearizable' 0 --endpoints "$(endpoints http 0)" \
    --clients 8 --duration 1s --mix $mix --keys 10 --check --json "$work/http.json"
is '... and nothing was garbled' 'True False' \
    "$(json http.json 'f"""{r["latency"]["all"]["count"] > 20} {"garbled" in r["results"]}"""')"

load 'an open loop' 0 --endpoints "$(endpoints http 0)" --clients 32 --rate 200 \
    --duration 2s --timeout 10s --json "$work/open.json"
is '... sends what is due, no more and no less' 400 \
    "$(json open.json 'sum(r["results"].values()) + r["unsent"]')"

# interrupted: a run of an hour that is ended when it has begun, as by Ctrl-C.
"$loadtest" --quiet --warmup 1ms --endpoints "$(endpoints tcp 20000)" --clients 8 --mix $mix \
    --keys 10 --check --history "$work/cut" --duration 3600s --json "$work/cut.json" >"$work/load.out" 2>"$work/load.err" &
helpers+=($!)
until_true 20 eval '[ "$(stat -c %s "$work/cut" || echo 0)" -ge 20000 ]' 2>/dev/null
sleep 0.5 # the report rounds to milliseconds: of a few of them that is much
kill -INT "${helpers[-1]}"
wait "${helpers[-1]}"
is 'a run that is interrupted' 0 $?
unset 'helpers[-1]'
like '... says so' 'interrupted after [0-9.]+ s' "$(cat "$work/load.out")"
is '... is measured by the time it had' True \
    "$(json cut.json 'r["measured_ms"] < 60000 and 0.9 < r["throughput"] * r["measured_ms"] / 1000 / r["latency"]["all"]["count"] < 1.1')"
is '... and what it cut has not failed' 0 "$(json cut.json 'r["failed"]')"

load 'kills, pauses and partitions' 0 --local 3 --program "$consens" --clients 8 \
    --mix $mix --keys 10 --check --timeout 500ms --duration 4s --fault-every 500ms \
    --fault-hold 400ms --nemesis kill,pause,partition --seed 11 --json "$work/nemesis.json"
is '... are in the report' "{'kill', 'partition', 'pause'}" \
    "$(json nemesis.json '"{" + str(sorted({f["kind"] for f in r["faults"]}))[1:-1] + "}"')"

# carried BY-WHOM EXPECTED-CODE DURATION [lie]
carried() {
    : >"$work/liar.out"
    /usr/bin/python3 "$here/liar.py" "tcp://127.0.0.1:$liar_port" \
        "tcp://127.0.0.1:$((ports[0] + 20000))" "${@:4}" >>"$work/liar.out" 2>&1 &
    helpers+=($!)
    until_true 20 grep -q ready "$work/liar.out"
    load "carried by $1" "$2" --endpoints "tcp://127.0.0.1:$liar_port" --clients 4 --keys 2 \
        --duration "$3" --mix put,get --check
    kill "${helpers[-1]}"
    wait "${helpers[-1]}" 2>/dev/null
    unset 'helpers[-1]'
}
carried 'an honest man' 0 1s
carried 'a liar' 1 4s lie # it needs twenty writes of a key, also on a busy disk
key=$(sed -n 's/^lied about //p' "$work/liar.out")
like '... who told one lie' '^check-' "$key"
like '... which the judges see' 'search: VIOLATED' "$(cat "$work/load.out")"
like '... and show' "\* line .* get $key .* found" "$(cat "$work/load.out")"

# etcd's gRPC API, on a node that requires a client certificate.
free_ports 2
openssl req -x509 -newkey rsa:2048 -noenc -subj /CN=load -addext subjectAltName=IP:127.0.0.1 \
    -keyout "$work/key" -out "$work/pem" 2>/dev/null
"$consens" etcd --data-dir "$work/etcd" --listen-client-urls "https://127.0.0.1:${ports[0]}" --listen-peer-urls "$(url 1)" \
    --cert-file "$work/pem" --key-file "$work/key" --trusted-ca-file "$work/pem" >"$work/etcd.log" 2>&1 &
helpers+=($!)
until_true 20 grep -qs 'ready to serve client' "$work/etcd.log"
grpc=(--protocol grpc --endpoints "https://127.0.0.1:${ports[0]}" --ca "$work/pem" --warmup 0 --duration 300ms
    --timeout 30s --keys 50 --json "$work/grpc.json")
load 'gRPC: no client certificate' 3 "${grpc[@]}"

# results ARGUMENTS...: an open loop, which also counts the responses that come after its end.
results() {
    rm -f "$work/grpc.json"
    "$loadtest" --quiet "${grpc[@]}" --cert "$work/pem" --key "$work/key" --rate 500 "$@" >"$work/load.out"
    json grpc.json '" ".join(r["results"])'
}
is 'gRPC: lists' ok "$(results --mix list --preload --value-size 20000 --clients 8)"
is '... fail if a key is missing' garbled "$(results --mix list --keys 51)"
is 'gRPC: gets on 64 connections' ok "$(results --mix get --clients 64 --connections 64)"
is 'gRPC: handshakes' ok "$(results --mix connect --clients 4 --connections 4)"
is 'gRPC: puts reach all watchers' updated \
    "$(results --watchers 20 --connections 2 --clients 2 --value-size 16..40000 --duration 2s)"
load '... and do not count if one is cut off' 3 "${grpc[@]}" --cert "$work/pem" --key "$work/key" \
    --endpoints "https://127.0.0.1:$liar_port" --watchers 2 --timeout 200ms --duration 500ms
