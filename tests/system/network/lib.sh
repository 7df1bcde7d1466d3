# lib.sh: three nodes in a network namespace, each with a peer address of its own for nft's rules.
# shellcheck shell=bash
[ -n "${is_inside:-}" ] || exec unshare --net env is_inside=1 bash "$0"
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"

ip link set lo up mtu 1500
ports=(3000 3001 3002)
etcd_ports=(2380 2381 2382)
host() { echo "127.0.0.1$1"; } # of the node's peer port, and the source of its calls
{
    printf 'cluster\n    node\n'
    for i in 0 1 2; do
        node_entry "n$i" "${ports[i]}" peer "tcp://$(host "$i"):13000" etcd "$(etcd_address "$i")"
    done
} >"$work/config"
for i in 0 1 2; do
    spawn_node "$i" "$consens" server --config "$work/config" --node "n$i" --data "$work/data"
done
until_true 30 all_ready
is "the cluster forms" 0 $?
nft 'add table ip links; add chain ip links input { type filter hook input priority 0; }'
