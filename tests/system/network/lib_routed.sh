# lib_routed.sh: three nodes, each in a network namespace of its own. The script's namespace routes
# between them, so it can narrow, slow down or delay their links without affecting the clients.
# shellcheck shell=bash disable=SC2034 # lib.sh reads ports
[ -n "${is_inside:-}" ] || exec unshare --net env is_inside=1 bash "$0"
# shellcheck source=tests/system/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"

export no_proxy='*'
ports=(3000 3000 3000)
spaces=()
family=ip # or ip6: that of the peer ports
protection='insecure = 1'
token=    # root's, if the cluster is secure
url() { echo "http${token:+s}://10.9.$1.2:3000"; }
curl() { command curl --insecure ${token:+--oauth2-bearer "$token"} "$@"; }
peer_host() { if [ $family = ip ]; then echo "10.9.$1.2"; else echo "[fd09:$1::2]"; fi; }
inside() { nsenter -t "${spaces[$1]}" -n "${@:2}"; } # NODE COMMAND...
has_own_space() { [ "$(readlink "/proc/$1/ns/net")" != "$(readlink /proc/$$/ns/net)" ]; }

ip link set lo up
for setting in ipv4/ip_forward=1 ipv6/conf/all/forwarding=1 ipv6/conf/default/accept_dad=0 \
    ipv4/conf/{all,default}/rp_filter=0; do
    echo "${setting#*=}" >"/proc/sys/net/${setting%=*}"
done
for i in 0 1 2; do
    unshare --net sleep 1200 &
    spaces[i]=$!
    helpers+=($!)
    until_true 10 has_own_space $!
    ip link add "v$i" up type veth peer name e netns "${spaces[i]}"
    ip address add "10.9.$i.1/24" dev "v$i"
    ip address add "fd09:$i::1/64" dev "v$i"
    # Without segmentation offload, a rule sees single packets, as a real router does.
    inside "$i" sh -ec "echo 0 >/proc/sys/net/ipv6/conf/e/accept_dad
        ip link set lo up; ip link set e up gso_max_segs 1
        ip address add 10.9.$i.2/24 dev e; ip route add 10.9.0.0/16 via 10.9.$i.1
        ip address add fd09:$i::2/64 dev e; ip route add fd09::/16 via fd09:$i::1"
done
nft 'add table inet links; add chain inet links peers { type filter hook forward priority 0; }'

# drop MATCH...: the packets between nodes that match one of these are lost. No MATCH heals the links.
drop() {
    local match rules='flush chain inet links peers'
    for match; do rules+="; add rule inet links peers $match counter drop"; done
    nft "$rules"
}
dropped_count() { nft list chain inet links peers | awk '/counter/ { sum += $(NF - 3) } END { print sum + 0 }'; }

# delay_links ROUND_TRIP_MS: replaces an earlier delay. It applies to IPv4.
delay_links() {
    local i
    if [ -n "${delayer:-}" ]; then
        kill "$delayer" && wait "$delayer"
    else
        for i in 0 1 2; do ip rule add iif "v$i" table 100; done
    fi
    "$here/network/packet_delay.py" slow $(($1 / 2)) &
    delayer=$!
    helpers+=($!)
    until_true 10 eval 'ip link set slow up txqueuelen 10000 2>/dev/null'
    ip route add 10.9.0.0/16 dev slow table 100
}

# use_secret: for the clusters that form from now on.
use_secret() {
    (umask 077 && od -An -vN32 -tx1 /dev/urandom | tr -d ' \n' >"$work/secret")
    # shellcheck source=tests/system/lib_secure.sh
    token=$(. "$here/lib_secure.sh" && root_token_of "$(cat "$work/secret")")
    protection='secret = "secret"'
}

start_routed() { # NODE
    spawn_node "$1" nsenter -t "${spaces[$1]}" -n "$consens" server --config "$work/config" --node "n$1" \
        --data "$work/data"
}

# form_cluster: replaces the cluster by a new one, which n0 leads.
form_cluster() {
    local i
    for i in 0 1 2; do [ -z "${pids[i]:-}" ] || kill_nine "$i"; done
    rm -rf "$work/data"
    {
        printf 'cluster\n    %s\n    node\n' "$protection"
        for i in 0 1 2; do
            printf '        n%d\n            http = "10.9.%d.2:3000"\n' "$i" "$i"
            printf '            peer = "tcp://%s:13000"\n' "$(peer_host "$i")"
        done
        printf 'server\n    log\n        segment = 40M\n'
    } >"$work/config"
    for i in 0 1 2; do start_routed "$i"; done
    bootstrap_cluster --config config && until_true 60 all_ready && lead 0
}
lead() { until_true 30 "$consens" leader "n$1" --config "$work/config" >/dev/null 2>&1; }
count_logged() { cat "$work"/node-?.log | grep -c "event=$1"; } # EVENT
