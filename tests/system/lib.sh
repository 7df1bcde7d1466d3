# lib.sh: clusters of real processes for the scripts of this folder, sourced by them.
#
# Everything lives in one temporary directory ($work); every process started here is ended by its
# pid when the script ends. Names: ports[i], pids[i] for node i = 0..n-1.
set -u
consens=${CONSENS:-$PWD/build/consens}
case $consens in /*) ;; *) consens=$PWD/$consens ;; esac
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
. "$here/../tools/scratch.sh"
[ -n "${wants_memory:-}" ] || choose_scratch
work=$(mktemp -d "${TMPDIR:-/tmp}/consens-system.XXXXXX")
passed=0
failed=0
declare -a ports=() etcd_ports=() pids=() helpers=()
# `make system` isolates the scripts. One that runs directly must at least not reach its user's cluster or proxy.
for name in CI CLUSTER PORT JOIN "${!CONSENS_@}" "${!ETCDCTL_@}"; do [ "$name" = CONSENS_THREADS ] || unset "$name"; done
unset name
export CONSENS_SYSCONFDIR=$work/etc/consens XDG_STATE_HOME=$work/state # not those of this machine
export TERM=dumb
export no_proxy=localhost,127.0.0.1,::1${no_proxy:+,$no_proxy}
. "$here/lib_cluster.sh"

# Most tests of etcd's API use several threads on any machine. An earlier release only warns of the variable.
with_threads() { export CONSENS_THREADS=${CONSENS_THREADS:-$1}; }

# is_own PID: it is a descendant of this script, or an orphan in its process group. The number of a
# process that has ended soon belongs to another test's.
is_own() {
    local pid=$1 stat parent group own_group
    read -r stat </proc/$$/stat
    read -r _ _ own_group _ <<<"${stat##*) }"
    while [ "$pid" -gt 1 ] && { read -r stat <"/proc/$pid/stat"; } 2>/dev/null; do
        read -r _ parent group _ <<<"${stat##*) }"
        [ "$parent" = $$ ] || [ "$group" = "$own_group" ] && return 0
        pid=$parent
    done
    return 1
}

# The logs of a rare failure may be its only evidence.
keep_logs() {
    local log
    mkdir -p "$kept_logs" || return
    (cd "$work" && find . -xdev -type f \( -name '*.log' -o -name log -o -name '*.out' \)) 2>/dev/null | head -n 200 |
        while IFS= read -r log; do
            log=${log#./}
            tail -c 10M "$work/$log" >"$kept_logs/${log//\//-}"
        done
    [ -n "$has_runner" ] || printf 'logs: %s\nrepeat: bash %q\n' "$(realpath "$kept_logs")" "$0"
}
has_runner=${TEST_LOGS:-} # each.sh names the directory, and the command
kept_logs=${TEST_LOGS:-$here/../../build/failures/$(basename -- "$0" .sh)-${work##*.}}

finish() {
    local pid
    [[ $BASH_COMMAND != 'exit '[1-9]* ]] || is 'the script runs to its end' '' "$BASH_COMMAND"
    for pid in "${helpers[@]}" "${pids[@]}"; do
        [ -n "$pid" ] && is_own "$pid" && kill -KILL "$pid" 2>/dev/null
    done
    # The first process of a pid namespace inherits the orphans, and bash's `wait` may wait for them.
    [ $$ != 1 ] || kill -KILL -1 2>/dev/null
    wait 2>/dev/null
    if [ -e "$noted_failures" ]; then
        awk '!seen[$0]++' "$noted_failures"
        failed=$((failed + $(sort -u "$noted_failures" | wc -l)))
        rm "$noted_failures"
    fi
    # Nodes may be built with sanitizers (CONSENS=build/asan/consens): a report is a failure even
    # where the cluster went on without its node.
    if grep -qE 'ERROR: [A-Za-z]*Sanitizer|runtime error: |WARNING: ThreadSanitizer' \
        "$work"/node-*.log 2>/dev/null; then
        failed=$((failed + 1))
        echo "FAIL a sanitizer reported:"
        grep -hE -A 20 'ERROR: [A-Za-z]*Sanitizer|runtime error: |WARNING: ThreadSanitizer' \
            "$work"/node-*.log | head -n 60
    fi
    # So is a crash, unless the script has sent the signal or planted the fault.
    if [ -z "${plants_faults:-}" ] && grep -ahP ' event=crash signal=\w+ thread=' "$work"/node-*.log 2>/dev/null; then
        failed=$((failed + 1))
        echo "FAIL a node crashed"
    fi
    if [ "$failed" -gt 0 ]; then
        for log in "$work"/node-*.log; do
            [ -f "$log" ] && echo "--- $log" && tail -n 15 "$log"
        done
        keep_logs
    fi
    rm -rf "$work"
    echo "$passed passed, $failed failed"
    [ "$failed" -eq 0 ] && [ "$passed" -gt 0 ]
}
trap 'finish; exit $?' EXIT
# `timeout` sends its signal twice, and the second must not cut the clean-up short.
trap 'trap "" HUP INT TERM; is "the script runs to its end" "" "a signal"; exit 1' HUP INT TERM

# note_failure TEXT: fails the test at its end, also from a subshell or with the output redirected.
note_failure() { echo "FAIL ${BASH_SOURCE[-1]}:${BASH_LINENO[-2]}: ${1//$'\n'/ }" >>"$noted_failures"; }
noted_failures=$work.failures # beside $work, which some scripts empty

# count_failure TEXT: names the line of the script, also if a function made the check.
count_failure() {
    failed=$((failed + 1))
    echo "FAIL ${BASH_SOURCE[-1]}:${BASH_LINENO[-2]}: $1"
    [ "$BASHPID" = $$ ] || note_failure "$1" # the count of a subshell is lost
}

# is WHAT EXPECTED GOT: one check.
is() {
    if [ "$2" = "$3" ]; then
        passed=$((passed + 1))
        echo "ok   $1"
    else
        count_failure "$1: expected [$2], got [$3]"
    fi
}

# like WHAT PATTERN GOT: GOT contains the extended regular expression.
like() {
    if grep -qE -- "$2" <<<"$3"; then
        passed=$((passed + 1))
        echo "ok   $1"
    else
        count_failure "$1: expected /$2/ in [$3]"
    fi
}

# below WHAT LIMIT GOT
below() {
    if [ "$3" -lt "$2" ]; then
        passed=$((passed + 1))
        echo "ok   $1 ($3 < $2)"
    else
        count_failure "$1: $3, not below $2"
    fi
}

can_preload() { ldd "$consens" | grep -q libc.so; } # not into the static program

now_ms() { echo $((${EPOCHREALTIME//[^0-9]/} / 1000)); }

# nap SECONDS: sleeps without a new process, by reading more from a pipe than it has. A process substitution
# will not do: bash 5.2 may miss its end, and then waits forever for the next command that gets its pid.
nap() {
    read -rN 2 -t "$1" _ 3<<<'' <>/dev/fd/3 || [ $? -gt 128 ] || sleep "$1" # before 5.1 that is a file
}

# holds_within SECONDS COMMAND...: asks whether a condition comes true in that time. Use it only where
# "no" is a right answer too.
holds_within() {
    local deadline_us=$((${EPOCHREALTIME//[^0-9]/} + $1 * 1000000))
    shift
    until "$@"; do
        [ "${EPOCHREALTIME//[^0-9]/}" -ge $deadline_us ] && return 1
        nap 0.05
    done
}

# until_true SECONDS COMMAND...: waits for a condition. If the time runs out, it returns 1 and the test fails.
until_true() {
    holds_within "$@" && return
    note_failure "not within $1 s: ${*:2}"
    return 1
}

# free_ports N [STEP]: sets ports[] so that each port, +10000 and +20000 are free on loopback, and
# stay this script's own while it runs (ports.py). With STEP they are that far apart.
free_ports() {
    mapfile -t ports < <(/usr/bin/python3 -S "$here/ports.py" $$ "$@")
}

# with_etcd: after free_ports, gives each node the etcd port etcd_ports[i], which start() then opens.
with_etcd() {
    mapfile -t etcd_ports < <(/usr/bin/python3 -S "$here/ports.py" $$ "${#ports[@]}")
}
etcd_address() { echo "${etcd_ports[$1]:+127.0.0.1:${etcd_ports[$1]}}"; } # node; empty without the port

# etcd_cluster N: starts N nodes with the etcd port, and waits until all are ready.
etcd_cluster() { free_ports "$1" && with_etcd && start_all && until_true 30 all_ready; }

others() { # URLs of all nodes but $1
    local i list=
    for i in "${!ports[@]}"; do
        [ "$i" != "$1" ] && list+="${list:+,}http://localhost:${ports[$i]}"
    done
    echo "$list"
}

# A new node fills three segments with zeros, and all tests share one disk, so these are the smallest.
start() { # node index [NAME=VALUE...]
    local i=$1
    shift
    (cd "$work" && exec env CLUSTER="$(others "$i")" PORT="${ports[$i]}" CONSENS_LOG_SEGMENT=40M \
        CONSENS_ETCD="$(etcd_address "$i")" "$@" "$consens" server) >>"$work/node-$i.log" 2>&1 &
    pids[i]=$!
}

start_all() {
    local i
    for i in "${!ports[@]}"; do start "$i"; done
}

kill_nine() {
    is_own "${pids[$1]}" && kill -KILL "${pids[$1]}"
    wait "${pids[$1]}" 2>/dev/null
    pids[$1]=
}

url() { echo "http://127.0.0.1:${ports[$1]}"; }
put() { curl -sS -m 10 -XPUT "$(url "$1")/$2" -d "$3" 2>&1; }
get() { curl -sS -m 10 "$(url "$1")/$2${3:-}" 2>&1; }

# insist URL [CURL OPTION...]: what it answers. While that is 503 it is asked again, for at most
# 10 s: nothing was applied, and a node that this machine let stand still hears its quorum soon.
# ${via[@]}: what curl is run by, if by anything.
declare -a via=()
insist() {
    local deadline=$(($(now_ms) + 10000)) answer
    while :; do
        answer=$("${via[@]}" curl -sS -m 10 -w '\n%{http_code}' "$@" 2>&1)
        [ "${answer##*$'\n'}" = 503 ] && [ "$(now_ms)" -lt $deadline ] || break
        nap 0.05
    done
    echo "${answer%$'\n'*}"
}
put_until() { insist "$(url "$1")/$2" -XPUT -d "$3"; } # node, key, value
get_until() { insist "$(url "$1")/$2"; }              # node, key

code() { curl -sS -m 15 -o /dev/null -w '%{http_code}' "$@" 2>/dev/null; }

# poll_node NODE PATH SECONDS: prints the response to a GET, with its head. Starting curl costs more
# than all the rest of a poll, so bash speaks plain HTTP on loopback itself, unless the script has
# a `curl` of its own. Call it in a subshell, which SIGPIPE may end.
poll_node() {
    local base response=
    base=$(url "$1")
    if [[ $base != http://127.0.0.1:* ]] || declare -F curl >/dev/null; then
        curl -si -m "$3" "$base$2"
        return
    fi
    {
        printf 'GET %s HTTP/1.1\r\nHost: %s\r\nConnection: close\r\n\r\n' "$2" "${base#http://}" >&0
        read -rN 1000000 -t "$3" response
    } <>"/dev/tcp/127.0.0.1/${base##*:}"
    printf %s "$response"
} 2>/dev/null

body_of() { # node, path: the body of poll_node's response
    local response
    response=$(poll_node "$1" "$2" 5)
    printf %s "${response#*$'\r\n\r\n'}"
}

# field_of JSON NAME: the field as Python prints it. It prints `?` for an error or for no JSON at all. A field
# that any other object lacks fails the test, unless it is an optional one of the status. Numbers and plain
# strings before the first nested object need no Python.
field_of() {
    local scalar="[{,]\"$2\":(([0-9]+)|\"([^\"\\]*)\")[,}]"
    if [[ $1 != '{'*'}'* ]]; then
        echo '?'
    elif [[ ${1%%?\{*} =~ $scalar ]]; then
        echo "${BASH_REMATCH[2]}${BASH_REMATCH[3]}"
    else
        /usr/bin/python3 -S -c '
import json, sys
name, openapi = sys.argv[1:]
try:
    fields = json.load(sys.stdin)
except ValueError:
    fields = {"error": "cut short"}
print(fields.get(name, "?"))
if name not in fields and "error" not in fields:
    with open(openapi) as file:
        sys.exit("health" not in fields or name not in json.load(file)["components"]["schemas"]["Status"]["properties"])
' "$2" "$here/../../src/front/rest/openapi.json" <<<"$1" || note_failure "no field $2 in ${1:0:200}"
    fi
}

field() { field_of "$(body_of "$1" /-/status)" "$2"; } # node, name: a field of /-/status

is_ready() { [[ $(poll_node "$1" /-/ready 15) == 'HTTP/1.1 200 '* ]]; }
all_ready() {
    local i
    for i in "${!ports[@]}"; do is_ready "$i" || return 1; done
}

leader_index() { # prints the index of the leader, or nothing
    local i
    for i in "${!ports[@]}"; do
        [ -n "${pids[$i]:-}" ] && [ "$(field "$i" role)" = leader ] && echo "$i" && return
    done
    return 1
}
find_leader() { until_true 10 leader_index; } # the same, once there is one

has_voters() { # node, COUNT: in its list of members
    [ "$(body_of "$1" /-/members | grep -oE '"membership": ?"voter"' | wc -l)" = "$2" ]
}

same_digests() { # of three nodes
    local first
    first=$(field 0 state_digest)
    [ "$first" != "?" ] && [ "$first" = "$(field 1 state_digest)" ] &&
        [ "$first" = "$(field 2 state_digest)" ]
}
