#!/usr/bin/env bash
# The CURVE client port of real nodes, spoken to by pyzmq as protocol.md describes it.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/lib_secure.sh
. "$here/lib_secure.sh"

# scenario NAME PORT...: each line of secure_port.py is a check.
scenario() {
    local what expected got
    /usr/bin/python3 "$here/clients/secure_port.py" "$here/../../config/docs/protocol.md" "$work" \
        "$root_token" "$@" >"$work/checks"
    is "the scenario $1 runs to its end" 0 $?
    while IFS='|' read -r what expected got; do is "$what" "$expected" "$got"; done <"$work/checks"
}

has_logged() { grep -q "event=handshake_refused port=$1 reason=$2 address=127.0.0.1 " "$work/node-0.log"; }

secure_cluster 3
is 'three secure nodes are ready' 0 $?
scenario cluster $((ports[0] + 20000)) $((ports[1] + 20000)) $((ports[2] + 20000))
for reason in unknown_key wrong_server_key plain; do
    until_true 10 has_logged client $reason
    is "the node logs the refusal $reason" 0 $?
done
below 'but not each of four attempts' 4 \
    "$(grep -c 'port=client reason=wrong_server_key' "$work/node-0.log")"
like 'and counts them' 'handshakes_refused_total\{port="client"\} [1-9]' "$(as_root "$(url 0)/-/metrics")"
for i in 0 1 2; do kill_nine $i 2>/dev/null; done

# A single node has no peers, and a cluster that is being secured has two addresses.
rm -r "$work/consens.cfg" "$work/secret" "$work/ca.pem"
secure_init 1
http=${ports[0]}
free_ports 1
second=${ports[0]}
ports=("$http")
sed -i -e "/^cluster/a\\    insecure = 1" \
    -e "/^ *http = .*:$http/{p;s|http = .*|client-secure = \"tcp://127.0.0.1:$second\"|}" "$work/consens.cfg"
start 0 --data "$work/single"
bootstrap_cluster && until_true 30 is_ready 0
is 'a single node with both addresses is ready' 0 $?
scenario mixed $((http + 20000)) "$second"
until_true 10 has_logged client-secure unknown_key
is 'a refusal names the address by its setting' 0 $?
