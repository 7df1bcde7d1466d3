# lib_changes.sh: the clusters of changes.tar.xz, for write-changes.sh and tests/system/released/changes.sh. n1 to n3
# are the founders, and n4 joins, is promoted or is removed. Their addresses are stored, so they get a network of their own.
# shellcheck shell=bash disable=SC2034,SC2154 # the scripts use the constants, and set `change`
[ "${own_network:-}" = 1 ] || exec unshare --net env own_network=1 bash "$0" "$@"
ip link set lo up
# shellcheck source=tests/system/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../system/lib.sh"
CHANGES=(join promote remove)
KEYS=20
ports=(6501 6502 6503 6504)

write_config() { # NODE...
    local i
    printf 'server\n    log\n        segment = 40M\ncluster\n    node\n'
    for i; do node_entry "n$((i + 1))" "${ports[i]}"; done
}
write_config 0 1 2 >"$work/n1.cfg"
write_config 0 1 2 3 >"$work/n4.cfg"

config_of() { if [ "$1" = 3 ]; then echo "$work/n4.cfg"; else echo "$work/n1.cfg"; fi; }
start_node() { # NODE [OPTION...]
    spawn_node "$1" "$consens" server --config "$(config_of "$1")" --data "$work/$change" --node "n$(($1 + 1))" "${@:2}"
}
endpoint() { echo "tcp://127.0.0.1:$((ports[$1] + 20000))"; }
has_level() { [ "$(field "$1" cluster_level)" = "$2" ]; }
