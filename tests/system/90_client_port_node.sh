#!/usr/bin/env bash
# The client port of three real nodes, spoken to on Node by zeromq and @msgpack/msgpack.
# needs: tools
. "$(dirname "$0")/lib.sh"
free_ports 3
start_all
until_true 20 all_ready
is 'three nodes are ready' 0 $?
endpoints=()
for port in "${ports[@]}"; do endpoints+=("tcp://127.0.0.1:$((port + 20000))"); done

# npm fetches the packages once, into build/.
modules=$here/../../build/interop
mkdir -p "$modules"
cp "$here"/../interop/{client.mjs,vectors.json,package.json,package-lock.json} "$modules"
install_modules() {
    cmp -s "$modules/package-lock.json" "$modules/installed" && return
    (cd "$modules" && timeout 120 npm ci --ignore-scripts --no-audit --no-fund >npm.log 2>&1) &&
        cp "$modules/package-lock.json" "$modules/installed"
}
if install_modules; then
    nodes=()
    for i in 0 1 2; do nodes+=("${endpoints[$i]}=${pids[$i]}"); done
    (cd "$modules" && timeout 100 node client.mjs "${nodes[@]}") >"$work/interop" 2>&1
    code=$?
    grep -v ' passed, ' "$work/interop"
    is 'a stranger can do all of it on Node' 0 $code
    passed=$((passed + $(grep -c '^ok ' "$work/interop")))
else
    tail -n 5 "$modules/npm.log"
    is 'npm ci has brought zeromq and @msgpack/msgpack: is there node, npm, and a way to its registry?' \
        yes no
fi
