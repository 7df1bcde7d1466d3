#!/usr/bin/env bash
# A full node with stalled clients and backups lives within the limits of Docker and of systemd.
# shellcheck disable=SC2016 # the guest's shell expands these
# shellcheck source=tests/deploy/lib.sh
. tests/deploy/lib.sh
prepare_packages
prepare_image
boot "$work"/{build,tree} tests/system/memory/sockets.py tests/support/grpc_client.py
budget_mib() { inside 'curl -s localhost:3000/-/status' | jq '.memory.budget_bytes / 1048576'; }

must 'the service gets MemoryMax' 'dpkg -i build/deb/consens[_-]*.deb; '"$SINGLE_NODE"'
    systemctl set-property consens MemoryMax=512M; systemctl restart consens; consens ready --wait 1m'
is 'which is its budget' 512 "$(budget_mib)"
disable_timer
must 'it warns of a lower MemoryHigh' 'systemctl set-property consens MemoryHigh=256M
    soon journalctl -u consens -p warning -g memory_limit_lowered; systemctl restart consens; consens ready --wait 1m'
is 'which is its next budget' 256 "$(budget_mib)"
must 'it is filled, and stays ready' 'head -c 256K /dev/urandom >value
    curl -s -m 30 -T value -w "\n%{http_code}\n" "localhost:3000/k[1-700]"; consens ready; systemctl stop consens'
is 'each put is stored, or refused for the quota' '201 507' "$(grep -xE '[0-9]{3}' <<<"$output" | sort -u | xargs)"

# tcp_mem is that of a machine with 24 GiB. The guest's own would protect the node, as would Docker's proxy.
must 'a container gets 512 MiB' 'sysctl net.ipv4.tcp_mem="288000 384000 576000"; cd tree; docker build -f config/Dockerfile -t consens .
    docker run -d --name consens --memory 512m --network host --read-only --tmpfs /var/tmp --no-healthcheck \
        -e CONSENS_TRIAL=1 -e CONSENS_ETCD=127.0.0.1:2379 consens; consens ready --wait 1m'
is 'which is its budget' 512 "$(budget_mib)"
must 'clients fill it, and stop reading' 'python3 sockets.py $(pgrep -nx consens) 3000 2379 consens'
while IFS='|' read -r what expected got; do is "$what" "$expected" "$got"; done < <(grep -F '|' <<<"$output")
must 'a backup from inside is whole, in spite of the tmpfs' 'docker exec consens consens snapshot save - >backup; consens snapshot verify backup'
is_unharmed
