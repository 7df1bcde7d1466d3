#!/usr/bin/env bash
# A team that fills the store or its quota, also through a child token, stops only itself (S15).
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/lib_secure.sh
. "$here/lib_secure.sh"
export CONSENS_LIMITS_MEMORY=8M
cd "$work" || exit 1
secure_cluster 1 || exit 1

as() { "$consens" "$2" --config consens.cfg --token-file "$1.token" "${@:3}"; } # user, command, its arguments
fill() { # user, prefix: writes ever smaller values until none fits, and prints the last HTTP status
    for size in 200000 10000 500 1; do
        head -c $size /dev/zero >value
        curl -s -m 30 --oauth2-bearer "$(<"$1.token")" -o /dev/null -w '%{http_code}\n' --fail --fail-early \
            -XPUT --data-binary @value "$(url 0)/$2$size-[1-100]"
    done | tail -n 1
}
overwrite_once() { # user, key: writes with new idempotency keys until one is refused, and prints that status
    /usr/bin/python3 - "${ports[0]}" "$(<"$1.token")" "$2" <<'PYTHON'
import http.client, ssl, sys
from concurrent.futures import ThreadPoolExecutor
port, token, key = sys.argv[1:]
context = ssl.create_default_context(cafile="ca.pem")
def write(first):
    node = http.client.HTTPSConnection("127.0.0.1", int(port), timeout=10, context=context)
    for number in range(first, first + 500):
        node.request("PUT", f"/{key}", "0", {"Authorization": f"Bearer {token}", "Idempotency-Key": f"{number:0128}"})
        response = node.getresponse()
        response.read()
        if response.status != 200:
            break
    return response.status
print(*set(ThreadPoolExecutor(16).map(write, range(0, 8000, 500))))
PYTHON
}
share_of() { as_root "$(url 0)/-/status" | jq ".shares[] | select(.user == \"$1\") | .bytes"; }
run_job() { as pay lock "pay/$1" --wait 5s -- "$consens" put "pay/$1.done" yes >out; }

"$consens" token add pay --write pay/ --config consens.cfg >pay.token
"$consens" token add logs --write logs/ --delegate --quota 1M --config consens.cfg >logs.token
as logs token add logs/ci --write logs/ >ci.token

is "a child is stopped at its parent's quota" '507 1' "$(fill ci logs/a) $(($(share_of logs) <= 1048576))"
as logs put logs/more value 2>error
like '... and so is the parent, with exit code 4' '^4 .*quota_exceeded' "$? $(<error)"
as logs token add logs/next --write logs/ >next.token
is '... which can still add a child' 0 $?

"$consens" token add site --write site/ --config consens.cfg >site.token
mkdir site
for name in kept old; do head -c 5000 /dev/zero | tr '\0' x >"site/$name"; done
as site apply site/ site --yes >out 2>&1
mv site/old site/new
"$consens" token set site --quota 12K --config consens.cfg >out
as site apply site/ site --yes >out 2>error
like 'apply at a full quota says what to do' '^4 .*first delete the keys' "$? $(tr '\n' ' ' <error)"
deleted=$(as site del site/old --json | jq .revision)
as site apply site/ site --yes >out 2>&1
is '... and that works' 0 $?
as site rollback site/ --revision $((deleted - 1)) --yes >out 2>&1
is 'a rollback frees its space first' '0 site/kept site/old' "$? $(as site ls site/ | xargs)"

"$consens" token set logs --quota 1G --config consens.cfg >out
is 'a team fills the store' 507 "$(fill ci logs/b)"
held=$(share_of logs)
is '... and gains nothing by another child' "507 $held" "$(fill next logs/later) $(share_of logs)"
# Stored responses are in the store too.
is '... and its part of the idempotency keys' 429 "$(overwrite_once ci logs/a1-1)"
run_job first
is 'another team takes a lock and stores a result' 0 $?
status=$(as_root "$(url 0)/-/status")
like 'the status names the filler' 'The user logs holds the most.*"health":"degraded"' "$status"
is '... and raises no alarm' 0 "$(grep -c NOSPACE <<<"$status")"

kill "${pids[0]}" && wait "${pids[0]}"
start 0
until_true 30 all_ready
is 'a restart gives the filler no more' "507 $held" "$(fill logs logs/restarted) $(share_of logs)"
run_job second
is '... and leaves the other team its locks' 0 $?
