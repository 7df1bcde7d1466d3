#!/usr/bin/env bash
# What a web page of another origin can send to each port of a node without a secret: it gets no data, and changes none.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
cd "$work" || exit 1
free_ports 1
with_etcd
etcd=http://$(etcd_address 0)
browser=(-A 'Mozilla/5.0' -H 'Accept-Language: en')

under() { # HOST URL [OPTION...]: the status
    code -H "Host: $1" "${@:2}"
    echo
}
data_under() { # HOST [OPTION...]: the statuses of all that returns data
    local target
    for target in "$(url 0)"/{k,,-/snapshot} "$etcd/-/snapshot"; do under "$1" "$target" "${@:2}"; done | sort -u | xargs
}
restart() { # NAME=VALUE...
    kill_nine 0
    start 0 "$@"
    until_true 30 all_ready
}

start 0 CONSENS_HTTP_NAMES=listed.test CONSENS_ETCD_ADVERTISE=advertised.test
until_true 30 all_ready
put 0 k red >/dev/null
is 'a loopback node gives no data under a foreign name' 403 "$(data_under page.test)"
is '... and no watch' 403 "$(under page.test "$(url 0)/?watch&since=0")"
like '... and names the setting' server/http/names "$(curl -s -m 10 -H 'Host: page.test' "$(url 0)/k")"
for host in localhost 10.1.2.3 "$HOSTNAME" listed.test advertised.test; do
    is "it answers as $host" 200 "$(data_under "$host:80" "${browser[@]}")"
done
is 'health checks take any name' '200 200 200' \
    "$(for target in "$(url 0)"/-/{live,ready} "$etcd/health"; do under balancer.test "$target"; done | xargs)"
like 'no other origin may embed a value' 'Cross-Origin-Resource-Policy: same-origin' "$(curl -si -m 10 "$(url 0)/k")"

# As ZMTP 1, the head is a sequence of frames, and the body ends the last one and adds a put.
for offset in 10000 20000; do
    is "the ZeroMQ port at +$offset closes an HTTP request after its signature" closed "$(
        /usr/bin/python3 - $((ports[0] + offset)) <<'PYTHON'
import socket, sys
head = b"POST / HTTP/1.1\r\nHost: localhost\r\nOrigin: http://page.test\r\nContent-Length: 300\r\n\r\n"
end = 0
while end < len(head):
    end += 1 + head[end]
put = b"\x94\x01\xa3put\xa1k\xa4page"
with socket.create_connection(("127.0.0.1", int(sys.argv[1])), 15) as link:
    link.sendall(head + b"x" * (end - len(head)) + b"\x02\x00x" + bytes([len(put) + 1, 0]) + put)
    received = b""
    try:
        while part := link.recv(4096):
            received += part
    except ConnectionResetError:
        pass
print("closed" if received[:1] == b"\xff" and len(received) <= 10 else received)
PYTHON
    )"
done
is '... and the key is unchanged' red "$(get 0 k)"

restart CONSENS_INSECURE=1
is 'an insecure node serves programs under any name' 200 "$(data_under service.test)"
is '... but not browsers' 403 "$(data_under page.test "${browser[@]}")"
kill_nine 0

as_etcd() { # OPTION...
    spawn_node 0 "$consens" etcd --data-dir as-etcd --listen-client-urls "$etcd" \
        --advertise-client-urls "http://first.test:1,http://second.test:1" \
        --listen-peer-urls "$(url 0)" --initial-advertise-peer-urls "$(url 0)" "$@"
    until_true 30 curl -fs -m 10 -o /dev/null "$etcd/health"
}
backups() { for host; do under "$host" "$etcd/-/snapshot"; done | xargs; }
as_etcd
is 'consens etcd on loopback answers only as the hosts of its URLs' '403 200 200' "$(backups {page,first,second}.test)"
kill_nine 0
as_etcd --host-whitelist '*'
is '--host-whitelist=* admits programs under any name' 200 "$(backups page.test)"
