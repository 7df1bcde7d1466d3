#!/usr/bin/env bash
# The client port of three real nodes, spoken to on Node by zeromq and @msgpack/msgpack.
# needs: tools
. "$(dirname "$0")/../lib.sh"
start_cluster 3 20
is 'three nodes are ready' 0 $?
endpoints=()
for port in "${ports[@]}"; do endpoints+=("tcp://127.0.0.1:$((port + 20000))"); done

modules=$here/../../build/interop
if "$here/../tools/npm.sh" "$here/../interop" "$modules"; then
    cp "$here"/../interop/{client.mjs,vectors.json} "$modules"
    nodes=()
    for i in 0 1 2; do nodes+=("${endpoints[$i]}=${pids[$i]}"); done
    (cd "$modules" && timeout 100 node client.mjs "${nodes[@]}") >"$work/interop" 2>&1
    code=$?
    grep -v ' passed, ' "$work/interop"
    is 'a stranger can do all of it on Node' 0 $code
    passed=$((passed + $(grep -c '^ok ' "$work/interop")))
else
    is 'npm has installed zeromq and @msgpack/msgpack' yes no
fi
