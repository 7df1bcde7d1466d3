#!/usr/bin/env bash
# A crash or a failure at a file call of a takeover loses nothing (C13): the node starts again with all data. If etcd still
# starts in its place, it has all data too, and a later takeover has the writes that etcd took meanwhile.
# It tries a few calls of the move. FAULTS=all tries every call, on one member and on three; PARTS chooses among these.
# needs: tools
# long takeover-crashes: FAULTS=all PARTS='crash renames full'
# long takeover-failures: FAULTS=all PARTS='broken three'
# long takeover-fetches: FAULTS=all PARTS='lagging left'
# shellcheck disable=SC2119 # stop takes no argument here
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
with_threads 4
# shellcheck source=tests/system/swap/lib_takeover.sh
. "$here/swap/lib_takeover.sh"
"${CC:-gcc}" -shared -fPIC -o failing_call.so "$here/failing_call.c" || exit 1

prepare() { # COUNT, and a member that lags
    begin "$1" && settle
    [ -z "${2:-}" ] || { stop "$2" && until_true 20 ctl 1 put later 1 >/dev/null; }
    stop && rm -rf original && mkdir original
    cp -r --sparse=always d? original && truncate -s 64K original/*/member/wal/*.wal
}
value() { curl -sS -m 10 "$(url "$1")/v3/kv/range" -d '{"key": "YQ=="}' 2>&1 | jq -r '.kvs[0].value | @base64d'; }
is_over() { has_ended "$1" || [ "$(code -m 0.3 "$(url "$1")/readyz")" = 200 ]; }
kill_all() { kill -KILL "${pids[@]}"; wait "${pids[@]}"; pids=(); } 2>/dev/null

# Each victim fails at its call. False: the cluster formed before that.
interrupt() { # "VICTIM:CALL ...", ERRNO, variables
    local i
    rm -rf d? calls && cp -r original/* .
    for i in $members; do
        wrapper=()
        [[ $1 =~ $i:([0-9]+) ]] && wrapper=(env LD_PRELOAD="$work/failing_call.so" ASAN_OPTIONS=verify_asan_link_order=0
            FAIL_LOG=calls FAIL_AT="${BASH_REMATCH[1]}" FAIL_WITH="$2" "${@:3}")
        run_as consens "$i"
    done
    wrapper=()
    has_stopped() { for i in $members; do has_ended "$i" && return; done; is_over "${1%%:*}"; }
    until_true 30 has_stopped "$1"
    kill_all
    [ -s calls ]
} 2>/dev/null

check() { # WHAT, EXPECTED
    all_as consens
    is "$1" "$2 closed" "$(for i in $members; do
        echo "$(value "$i") $(cd "d$i/member" && [ -f snap ] && [ -f before-consens/snap/db ] && [ ! -e wal ] && echo closed)"
    done | uniq)"
    [ "${part:-}" != lagging ] || is "... with the write that it lacked" 1 "$(ctl 0 get later --print-value-only)"
    kill_all
}

try() { # the arguments of interrupt()
    interrupt "$@" || return 1
    local name
    name="errno $2 at $1 ($(paste -sd, calls))"
    rm -rf crashed && mkdir crashed
    [ -z "$with_etcd" ] || cp -r --sparse=always d? crashed
    check "$name" 1
    [ -n "$with_etcd" ] || return 0
    rm -rf d? && mv crashed/* .
    for i in $members; do [ -d "d$i/member/snap" ] || return 0; done
    all_as etcd
    is "... etcd has its data" 1 "$(value 0)"
    ctl 0 put a 2 >/dev/null && settle && stop
    check "... and its next write is taken over" 2
}

each_call() { # VICTIM, ERRNO, variables
    local call=1
    while try "$1:$call" "${@:2}"; do call=$((call + 1)); done
    below "the calls of member $1 were found" "$call" 8
}

with_etcd=yes
prepare 1
if [ "${FAULTS:-}" != all ]; then
    try 0:6 0 FAIL_FROM=before-consens # START is durable, and nothing has moved
    with_etcd=
    try 0:9 0 FAIL_FROM=before-consens # only `snap` has moved
    try 0:10 0 FAIL_FROM=before-consens NO_EXCHANGE=1 # there is no `snap`
    is "the calls were reached" 0 $?
    exit
fi
for part in ${PARTS:-crash renames full broken three lagging left}; do
    with_etcd=
    case $part in
    crash) with_etcd=yes && each_call 0 0 ;;
    renames) each_call 0 0 FAIL_FROM=before-consens NO_EXCHANGE=1 ;;
    full) each_call 0 28 ;;
    broken) each_call 0 5 ;;
    lagging) prepare 3 0 && each_call 0 0 FAIL_FROM=members ;;
    left) # etcd goes on without the one member that has finished
        prepare 3
        interrupt '1:1 2:1' 0 FAIL_FROM=before-consens
        run_as consens 0 && until_true 30 says 0 'event=(started|recovered)' && until_true 30 test -f d0/member/snap
        run_as etcd 1 && run_as etcd 2 && until_true 30 ctl 1 put a 2 >/dev/null && stop 1 2
        run_as consens 1 && run_as consens 2
        until_true 30 says 0 'undo its migration' && until_true 30 says 1 'follow their logs first'
        is 'both sides name the remedy for a member that was left behind' 0 $?
        stop && (cd d0 && "$consens" recover later.snap --data-dir . &>/dev/null && eval "$(grep '^cd member' "$here/../../config/docs/move-from-etcd.md")")
        check '... which keeps the later write' 2
        ;;
    three)
        prepare 3
        with_etcd=yes
        for calls in '0:1 1:1 2:1' '0:1' '1:1' '0:6 1:7 2:12' '0:12 1:3'; do try "$calls" 0 FAIL_FROM=before-consens; done
        with_etcd=
        each_call 0 0 FAIL_FROM=members # that file is written when the node begins to form
        each_call 2 0 FAIL_FROM=members
        ;;
    esac
done
