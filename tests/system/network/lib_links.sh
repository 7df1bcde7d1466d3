# lib_links.sh: three nodes whose peer connections pass through relay.py. Sourced after lib.sh.
# shellcheck shell=bash disable=SC2034,SC2154 # ports, pids, work and here are those of lib.sh

free_ports 6
relay_ports=("${ports[@]:3}")
ports=("${ports[@]:0:3}")

# make_links DELAY_MS BYTES_PER_S NODE...: the others reach these nodes through the relay.
make_links() {
    local delay_ms=$1 bytes_per_s=$2 i pairs=()
    shift 2
    {
        printf 'cluster\n    node\n'
        for i in 0 1 2; do
            node_entry "n$i" "${ports[i]}"
            if [[ " $* " == *" $i "* ]]; then
                printf '            peer-advertise = "tcp://127.0.0.1:%d"\n' "${relay_ports[i]}"
                pairs+=("${relay_ports[i]}:$((ports[i] + 10000))")
            fi
        done
        printf 'server\n    log\n        segment = 40M\n'
    } >"$work/links.cfg"
    "$here/relay.py" "$work/carried" "$delay_ms" "$bytes_per_s" "${pairs[@]}" &
    helpers+=($!)
    until_true 20 test -e "$work/carried"
}

start_linked() {
    spawn_node "$1" "$consens" server --config "$work/links.cfg" --data "$work/data" --node "n$1"
}

carried() { cat "$work/carried"; }
