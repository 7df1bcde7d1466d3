#!/usr/bin/env bash
# One user occupies the open files with reads that wait. Another at its address keeps its locks.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/lib_secure.sh
. "$here/lib_secure.sh"

secure_init 1 && with_etcd
ulimit -n 520
found_all
cd "$work" || exit 1
for team in busy pay; do "$consens" token add $team --write $team/ --config consens.cfg >$team.token 2>/dev/null; done
as() { curl -sS -m 20 -o /dev/null -w '%{http_code}' --oauth2-bearer "$(<"$1.token")" "${@:2}"; }

curl -s --parallel --parallel-immediate --parallel-max 100 -w '%{stderr}%{http_code}\n' --oauth2-bearer "$(<busy.token)" \
    "$(url 0)/busy/[1-100]?consistency=local&min-revision=9000000000000000000&timeout=15s" >/dev/null 2>waits &
waiting=($!)
until_true 10 grep -qs 429 waits
is 'the user that holds the open files is refused' 0 $?

status=$(as pay -XPOST -d '{"key":"cGF5L2s="}' "https://127.0.0.1:${etcd_ports[0]}/v3/kv/put")
is "another user writes through etcd's JSON gateway" 200 "$status"
is '... and takes a lock' 201 "$(as pay -XPUT -H 'If-None-Match: *' "$(url 0)/pay/lock?ttl=30s")"
kill "${waiting[@]}" 2>/dev/null
wait "${waiting[@]}"
