#!/usr/bin/env bash
# needs: root
# Pods with one environment, each the first process of its own PID namespace. All addresses are
# those of loopback in a network namespace of this script.
[ -n "${IS_INSIDE:-}" ] || IS_INSIDE=1 exec unshare --net --mount bash "$0"
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
cd "$work" && ip link set lo up && echo '127.0.0.1 localhost' >hosts && mount --bind hosts /etc/hosts || exit 1
export CONSENS_NODES='kv-0.kv, KV-1.kv., kv-2.kv,' CONSENS_INSECURE=1 CONSENS_JOIN=1 CONSENS_DATA=data

# contain HOST ARGUMENT...: sets $outer to the process that has the exit code, and $first to PID 1.
contain() {
    # shellcheck disable=SC2016
    unshare --uts --pid --fork --kill-child --mount-proc bash -c 'hostname "$0" && exec env --default-signal "$@"' \
        "$1" "$consens" "${@:2}" <&0 &
    outer=$!
    helpers+=("$outer")
    until_true 10 has_command
}
children() { pgrep -P "$1"; }
has_command() { first=$(children "$outer") && [ "$(cat "/proc/$first/comm")" != bash ] && children "$first" >/dev/null; }
pod() { # index
    CONSENS_HTTP=127.0.0.1$1:3000 contain "kv-$1" server >>"node-$1.log" 2>&1
    pids[$1]=$outer firsts[$1]=$first
}
is_live() { [ "$(code "http://127.0.0.1$1:3000/-/live")" = 200 ]; }
has_logged() { grep -q "$2" "node-$1.log"; }
ends() { # WHAT, SIGNAL, CODE
    kill "-$2" "$first"
    until_true 10 test ! -e "/proc/$first" || kill -KILL "$first"
    wait "$outer"
    is "SIG$2 ends $1" "$3" $?
}

# ---- founding
declare -a firsts=()
for i in 3 0 1; do pod "$i" && until_true 10 is_live "$i"; done
is 'pods start before their names resolve' 0 $?
echo 'hosts: files' >nsswitch.conf && mount --bind nsswitch.conf /etc/nsswitch.conf || exit 1
like 'the order waits for those names' 'the wait is over.*cannot be looked up' "$("$consens" bootstrap --wait 1s 2>&1)"
for i in 0 1 2 3; do echo "127.0.0.1$i kv-$i.kv"; done >>hosts
like 'an unlisted pod does not stand in for a founder' 'kv-2' "$("$consens" bootstrap --wait 1s 2>&1 >/dev/null && echo founded)"
pod 2
"$consens" bootstrap >/dev/null
is 'a job gives the order' 0 $?
has_four() { [ "$("$consens" member ls 2>/dev/null | grep -c ' voter')" = 4 ]; }
until_true 30 has_four
is 'three found the cluster, and the fourth joins' 0 $?
is 'each has its directory' 'kv-0 kv-1 kv-2 kv-3' "$(cd data && echo *)"
is 'a job finds them' created "$("$consens" put a 1)"
inside() { CONSENS_HTTP=127.0.0.1$1:3000 nsenter -t "${firsts[$1]}" --uts --pid --mount --wd="$work" "${@:2}"; }
for i in 1 3; do
    like "a command in kv-$i asks that node" "\"node\": ?\"kv-$i\"" "$(inside "$i" "$consens" status --json)"
done
inside 3 "$consens" ready --wait 10s
is 'so does ready' 0 $?

# ---- PID 1
inside 0 bash -c 'for _ in 1 2 3; do (true &); done'
has_one_child() { [ "$(children "${firsts[0]}" | wc -l)" = 1 ]; }
until_true 10 has_one_child
is 'orphans are reaped' 0 $?
mkfifo never && exec 3<>never
contain job lock held -- cat <&3 >/dev/null 2>&1
holder=("$outer" "$first")
until_true 10 "$consens" get held >/dev/null 2>&1
for signal in TERM INT; do
    for command in watch 'get none --wait 60s' 'lock held -- true' import 'snapshot save never-read' \
        'ready --wait 1m --endpoints http://127.0.0.1:1'; do
        read -ra words <<<"$command"
        [ -p never-read ] || mkfifo never-read
        contain job "${words[@]}" <&3 >/dev/null 2>&1
        ends "$command" "$signal" $((128 + $(kill -l "$signal")))
    done
done
outer=${holder[0]} first=${holder[1]}
ends 'the job of a lock' TERM 143
like 'which is released' not_found "$("$consens" get held 2>&1)"
contain job watch >/dev/null 2>&1
ends watch ABRT 134
CONSENS_HTTP=127.0.0.18:3000 CONSENS_JOIN=http://127.0.0.1:1 contain kv-8 server >>node-8.log 2>&1
until_true 10 has_logged 8 join_waits
ends 'a server' ABRT 134
like 'which reports the crash' ' event=crash signal=SIGABRT .* server_run@' "$(<node-8.log)"
CONSENS_HTTP=127.0.0.19:3000 CONSENS_JOIN=http://127.0.0.1:1 contain kv-9 server >>node-9.log 2>&1
until_true 10 has_logged 9 join_waits
ends 'a server that waits to join' TERM 0
outer=${pids[3]} first=${firsts[3]}
ends 'a server' INT 0
is 'which got the signal once' 0 "$(grep -c stopping_at_once node-3.log)"
