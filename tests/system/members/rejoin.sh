#!/usr/bin/env bash
# server/rejoin (Z14): a cluster shrinks and grows again on the old data directories.
# FAULTS=all adds a cluster of one that is lost, replaced and restored.
# needs: more time; quicker: test_start_table.c and `sim --starts`
# long rejoin: FAULTS=all
. "$(dirname "$0")/../lib.sh"
free_ports 5
cd "$work" || exit 1
export CONSENS_JOIN=1 CONSENS_REJOIN=1

list() { # writes the file with the first COUNT nodes
    local i
    {
        printf 'server\n    data = data\n    heartbeat = 20ms\n    log\n        segment = 40M\n'
        printf 'cluster\n    node\n'
        for ((i = 0; i < $1; i++)); do
            node_entry "n$i" "${ports[i]}"
        done
    } >"$1.cfg"
}
start() { # the nodes of the file, nodes to start
    local i
    list "$1"
    for i in "${@:2}"; do
        spawn_node "$i" "$consens" server --config "$1.cfg" --node "n$i"
    done
}
has_ended() { ! kill -0 "${pids[$1]}" 2>/dev/null; }
ends() { # nodes: sets $codes
    local i
    codes=
    for i; do
        until_true 10 has_ended "$i" || kill -KILL "${pids[i]}"
        wait "${pids[i]}"
        codes+="${codes:+ }$?"
        pids[i]=
    done
}
stop() { for i; do kill -TERM "${pids[i]}"; done && ends "$@"; }
keep() { "$consens" member keep "$@" --wait 30s --endpoints "$(url 0)" >/dev/null 2>&1; }
grown() { # what, count
    local i values=
    until_true 40 has_voters 0 "$2" || { is "$1" "$2 voters" fewer; exit 1; }
    for ((i = 0; i < $2; i++)); do
        until_true 20 is_ready "$i"
        values+=$(get_until "$i" k)
    done
    is "$1" "$(printf "%$2s" | tr ' ' v)" "$values"
}
reason() { curl -s -m 5 "$(url "$1")/-/ready"; }
says() { reason "$1" | grep -q "$2"; }
expect_reason() { until_true 20 says "$2" "$3"; like "$1" "$3" "$(reason "$2")"; }
# The files prepare-* are spare space, and hold no data.
files() { find "data/n$1" -maxdepth 1 -type f ! -name 'prepare-*' -printf '%f %i %s %T@\n' | sort; }
subdirectories() { find data -mindepth 2 -type d | sort | xargs; }

start 5 0 1 2 3 4
until_true 30 all_ready
put_until 0 k v >/dev/null

# ---- nodes that know of their removal ----
keep n0 n1 n2 --remove
ends 3 4
is 'nodes that are removed while they run exit with 0' '0 0' "$codes"
CONSENS_REJOIN=0 start 5 3
ends 3
is 'and so does a later start without the setting' 0 "$codes"

kill -STOP "${pids[@]:0:3}"
start 5 3
expect_reason 'while no member responds, the node says why it waits' 3 'server/rejoin.*No member responds'
is 'it is live, but not ready' '200 503' "$(code "$(url 3)/-/live") $(code "$(url 3)/-/ready")"
kill_nine 3
kill -CONT "${pids[@]:0:3}"

ports=("${ports[@]:0:3}" "${ports[4]}" "${ports[3]}")
start 5 4
until_true 40 has_voters 0 4
start 5 3
grown 'they rejoin, with the addresses and seats of each other' 5
is 'and drop their old files' '' "$(subdirectories)"

# ---- nodes that find out at their start ----
stop 3 4
keep n0 n1 n2 --remove
start 5 3 4
grown 'two nodes that were removed while they were down rejoin at once' 5
stop 3
start 5 3
grown 'a rejoined node restarts as a member' 5
is 'no directory was taken for a copy' '' "$(grep -l 'is a copy' node-*.log)"

[ "${FAULTS:-}" = all ] || exit 0

# ---- down to one: n3 and n4 never hear of their removal ----
keep n0 n1 n2
stop 3 4
keep n0 --remove
ends 1 2
"$consens" snapshot save backup --endpoints "$(url 0)" >/dev/null 2>&1
stop 0
mv data/n0 original
before=$(files 1)

: >node-2.log
start 3 0 1 2
expect_reason 'beside an empty founder, the others wait' 1 'No member responds'
until_true 20 grep -q 'warning_begins name=advice' node-2.log
is 'and no cluster forms' "$(printf '%032d ' 0 0 0)" "$(for i in 0 1 2; do printf '%s ' "$(field $i cluster_id)"; done)"
stop 0
rm -r data/n0
CONSENS_JOIN=0 start 1 0
expect_reason 'they do not join a new cluster at the same address' 1 'Another cluster responds'
is 'which stays alone' 0 "$(until_true 20 is_ready 0 && has_voters 0 1; echo $?)"
is 'the old files are intact' "$before" "$(files 1)"
"$consens" recover saved --config 3.cfg --node n1 >/dev/null 2>&1
is 'and consens recover reads them meanwhile' 0 $?
stop 0
rm -r data/n0

mv original data/n0
start 3 0
grown '3 -> 1 -> 3' 3
keep n0 --remove
ends 1 2

# ---- a restored cluster ----
stop 0
rm -r data/n0
CONSENS_JOIN=0 "$consens" snapshot restore backup --config 1.cfg --node n0 >/dev/null 2>&1
is 'the backup is restored' 0 $?
CONSENS_JOIN=0 start 1 0
until_true 20 is_ready 0
start 5 1 2 3 4
grown 'a restored cluster grows on the old directories' 5
is 'which keep their data aside' "$(echo data/n{1,2,3,4}/before-rejoin-1)" "$(subdirectories)"
