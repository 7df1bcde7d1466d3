#!/usr/bin/env bash
# One host name leads to two nodes that are clusters of their own, as a headless service does after a wrong setup.
# needs: root
[ -n "${is_inside:-}" ] || exec unshare --net --mount env is_inside=1 bash "$0"
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
cd "$work" || exit 1
printf '127.0.0.%s\n' '1 localhost' '2 both.test' '3 both.test' '2 one.test' '4 one.test' >hosts
echo 'multi on' >host.conf
ip link set lo up && mount --bind hosts /etc/hosts || exit 1
export RESOLV_HOST_CONF=$work/host.conf no_proxy='*'
for i in 2 3; do
    spawn_node $i env CONSENS_HTTP=127.0.0.$i:3000 CONSENS_DATA=data$i CONSENS_HTTP_NAMES=both.test,one.test CONSENS_LOG_SEGMENT=40M "$consens" server
done
for i in 2 3; do "$consens" put k "n$i" --endpoints "tcp://127.0.0.$i:23000" --timeout 30s --quiet; done

for endpoint in tcp://both.test:23000 http://both.test:3000; do
    like "$endpoint is refused" '127.0.0.[23]:.*lead to different clusters|lead to different clusters.*127.0.0.[23]:' \
        "$("$consens" lock job --endpoints $endpoint -- echo granted 2>&1)"
    is '... but not a name whose other address is down' n2 "$("$consens" get k --endpoints "${endpoint/both/one}" 2>&1)"
done
