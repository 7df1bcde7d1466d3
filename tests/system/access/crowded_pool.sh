#!/usr/bin/env bash
# One user occupies all places of server/http/threads with reads that wait. Another keeps its locks.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/lib_secure.sh
. "$here/lib_secure.sh"

secure_init 1 && with_etcd
printf 'server\n    http\n        threads = 6\n' >>"$work/consens.cfg"
found_all
cd "$work" || exit 1
for team in busy pay; do "$consens" token add $team --write $team/ --config consens.cfg >$team.token 2>/dev/null; done
as() { curl -sS -m 20 -o /dev/null -w '%{http_code}' --oauth2-bearer "$(<"$1.token")" "${@:2}"; }

waiting=()
for _ in $(seq 12); do
    as busy "$(url 0)/busy/k?consistency=local&min-revision=9000000000000000000&timeout=15s" >>waits 2>/dev/null &
    waiting+=($!)
done
until_true 10 grep -q 429 waits
is 'the user that fills the pool is refused' 0 $?

status=$(as pay -XPOST -d '{"key":"cGF5L2s="}' "https://127.0.0.1:${etcd_ports[0]}/v3/kv/put")
is "another user writes through etcd's JSON gateway" 200 "$status"
is '... and takes a lock' 201 "$(as pay -XPUT -H 'If-None-Match: *' "$(url 0)/pay/lock?ttl=30s")"
kill "${waiting[@]}" 2>/dev/null
wait "${waiting[@]}"
