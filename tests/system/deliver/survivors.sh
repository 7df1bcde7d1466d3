#!/usr/bin/env bash
# A process that SIGKILL does not end is named. sync goes on, env fails, and lock keeps its lock while it can.
# needs: root
# shellcheck disable=SC2016,SC2119 # other shells expand these; the node needs no settings
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/deliver/lib_deliver.sh
. "$here/deliver/lib_deliver.sh"
one_node
cat >hang <<'END'
[ ! -e "$1.pid" ] || exec touch "$1.again"
echo $PPID >"$1.guard"
setpriv --reuid 65534 --regid 65534 --clear-groups sleep 90 &
echo $! >"$1.pid"
echo $$ >"$1.shell"
wait
END
declare -A owner
is_foreign() { [ -s "$1.pid" ] && [ "$(stat -c %u "/proc/$(cat "$1.pid")")" = 65534 ]; }
begin() { # NAME, arguments: consens may not signal its command, as if that ran under sudo
    setpriv --bounding-set -kill --inh-caps -kill "$consens" "${@:2}" -- sh hang "$1" 2>"$1.log" &
    owner[$1]=$!
    helpers+=($!)
    until_true 30 is_foreign "$1"
    helpers+=("$(cat "$1.pid")")
}
names_survivor() { has "$1.log" "SIGKILL has not ended process $(cat "$1.pid") "; }

set_key app/color red
begin sync sync app/ d --reload-timeout 1s
begin env env app/ --restart --kill-timeout 100ms
begin held lock held
begin unguarded sync app/ e --once
begin lost lock lost
set_key app/color blue
consens del lost --break-lock --quiet
until_true 30 test -s held.shell
kill -KILL "$(cat held.shell)" "$(cat unguarded.guard)"

soon 'sync names the survivor' names_survivor sync
soon '... and delivers the next change' has d/color blue
soon '... with its reload' test -e sync.again
for name in env:71 lost:3 unguarded:71; do
    soon "${name%:*}: the survivor is named" names_survivor "${name%:*}"
    wait "${owner[${name%:*}]}"
    is '... and the command fails' "${name#*:}" $?
done
is 'env has started no second program' '' "$(find . -name env.again)"
soon 'a holder names the survivor' names_survivor held
consens lock held --wait 500ms -- true 2>/dev/null
is '... and keeps the lock' 3 $?
kill "$(cat held.pid)"
consens lock held --wait 20s -- true
is '... until the survivor is gone' 0 $?
