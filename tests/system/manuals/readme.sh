#!/usr/bin/env bash
# README's story works on the cluster of `make run`: each block, pasted whole into bash or zsh, shows on a terminal what the
# next block shows, also a second time. The examples of concepts.md and trust.md work too. hosting/compose.sh runs the
# block for containers.
# needs: root
[ -n "${IS_ISOLATED:-}" ] || IS_ISOLATED=1 exec unshare --net --uts bash "$0"
ip link set lo up && hostname laptop
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/lib_examples.sh
. "$here/lib_examples.sh"
root=$(realpath "$here/../..")
readme=$root/README.md
unset MAKEFLAGS MAKELEVEL MFLAGS VARIANT CC http_proxy all_proxy ALL_PROXY
export TERM=xterm HISTFILE=/dev/null
cd "$work" || exit 1
mkdir build && ln -s "$consens" build/consens && ln -s "$root"/{Makefile,config,src,tests} .

# Step N goes to the files N.sh and N.text.
sed -n '/^## Try it/,/^## /p' "$readme" | awk '/^```/ { step += /sh/; file = file ? "" : step "." substr($0, 4); next }
    file { print >file }'
is 'each step has its output' '1.sh 1.text 2.sh 2.text 3.sh 3.text 4.sh 4.text' "$(echo [0-9].*)"
is 'no step has a comment, which a prompt of zsh takes for arguments' '' "$(grep -h '#' [0-9].sh)"

# What stays on the screen, without colors, erased lines, and the identity of a lock's holder.
steady() { sed -E 's/\x1b\[[0-9;]*m//g; s/.*\r//; s/id [0-9a-f]{16}, process [0-9]+/HOLDER/'; }
on_terminal() { /usr/bin/python3 -u "$here/terminal.py" show "$@"; }
follow_story() { # SED-SCRIPT for what may differ, SHELL...
    local step
    for step in 1 2 3 4; do
        is "step $step in $2" "$(steady <$step.text | sed -E "$1")" \
            "$(on_terminal "${@:2}" -ic "stty cols 200; $(<$step.sh)" | steady | sed -E "$1")"
    done
}
AGAIN='s/^created$/updated/; s/undo [0-9]+/undo N/'

run_dev() { # command
    : >node-dev.log
    bash -c "exec $1" >node-dev.log 2>&1 </dev/null &
    dev=$!
    helpers+=("$dev")
    until_true 30 grep -q '^Ctrl-C' node-dev.log
    is "$1" 0 $?
}
make_run() { run_dev "make -s -o locked-build $1"; } # the program is built
end_dev() { kill "$dev" && wait "$dev" 2>/dev/null; }
has_field() { [[ $(curl -s -m 5 "localhost:$1/-/status") == *"$2"* ]]; } # PORT TEXT

# ---- the first time, and the second, when the node is dead already
make_run run
below 'make run prints a few lines' 17 "$(wc -l <node-dev.log)"
is 'and no log of a node' '' "$(grep '|' node-dev.log)"
follow_story '' bash --norc
follow_story "$AGAIN" zsh -f
like 'the address leads to the web page' '<!doctype html' \
    "$(curl -sL -H 'Sec-Fetch-Mode: navigate' "$(grep -oP '<\Khttp://[^>]+' "$readme")" | grep -im1 doctype | tr '[:upper:]' '[:lower:]')"
like 'the death of the node takes one line' '^dev \| n3 was killed by signal 9; to restart it: [^|]*$' \
    "$(sed '1,/^Ctrl-C/d' node-dev.log)"
is 'its pid cannot hit another process' '' "$(<consens-dev/n3.pid)"
end_dev

# ---- after a restart, and with the leader as the victim
make_run run
until_true 30 has_field 5000 'All 3 nodes are healthy'
is 'the restart brings the node back' 0 $?
build/consens leader n3 >out
is 'it becomes the leader' 0 $?
follow_story "$AGAIN" bash --norc
is "the leader's death takes one line too" 1 "$(sed '1,/^Ctrl-C/d' node-dev.log | wc -l)"
kill -9 "$(<consens-dev/n1.pid)"
until_true 30 grep -q '^n2 | .* warn ' node-dev.log
is 'a lost quorum is not hidden' 0 $?
like 'without n1, a command suggests the file' 'try --config ./consens-dev/consens.cfg' \
    "$(build/consens status --timeout 300ms 2>&1)"
end_dev

ln -s "$root/build/loadtest" build/loadtest
TMPDIR=$work bash -c "exec $(grep -o 'build/loadtest --local.*' "$root/config/docs/trust.md")" >trust.out 2>node-trust.log &
trust=$!
helpers+=("$trust")

# ---- etcd's clients, and a fourth node that has only a port and a URL
make_run "$(grep -oP 'make \Krun OPTIONS=[^\x60]+' "$readme")"
is 'etcdctl finds the cluster, and its data' mydata "$(ETCDCTL_API=3 etcdctl get mykey --print-value-only 2>&1)"
is "nor does etcd's port bring a log" '' "$(grep '|' node-dev.log)"
PORT=7000 build/consens server --join=http://localhost:3000 --data joined 2>node-joined.log &
joined=$!
helpers+=("$joined")
build/consens ready --endpoints http://localhost:7000 --wait 30s
is 'a node joins' '0 mydata' "$? $(curl -s localhost:7000/mykey)"
is 'and is removed' '127.0.0.1:7000 is no longer a member' "$(build/consens member rm 127.0.0.1:7000 2>&1)"
until_true 30 test ! -d "/proc/$joined" && wait "$joined"
is 'then it exits' 0 $?
end_dev

# ---- who gets the whole log
for command in 'build/consens dev' "make -s -o locked-build run OPTIONS='--log-level info'"; do
    run_dev "$command"
    is 'it has the whole log' 3 "$(grep -c '^n. | consens .*: node n' node-dev.log)"
    like 'with the events' ' info event=' "$(<node-dev.log)"
    end_dev
done

wait "$trust"
is "the command of trust.md checks a history under all its faults" '0 1 kill partition pause' \
    "$? $(grep -c '^linearizable: yes' trust.out) $(awk '$1 == "fault:" { print $2 }' trust.out | sort -u | xargs)"

concepts=$root/config/docs/concepts.md
TMPDIR=$work run_dev "build/$(grep -oP 'consens dev [^\x60]+' "$concepts")"
example=$(sed -En '/^\$ /,/^\x60{3}/{/^\x60{3}/!p}' "$concepts")
is 'the example of concepts.md' "$(grep -v '^\$ ' <<<"$example" | tr -d '\n' | grep . || echo 'an example')" \
    "$(shown "$(sed -n 's/^\$ //p' <<<"$example")" | tr -d '\n')"
