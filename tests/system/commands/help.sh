#!/usr/bin/env bash
# What the commands tell a person: the example of each help, the advice for flags of other programs, and the reason
# for a wait. The examples use default ports and fixed addresses, so the test has a network of its own.
# needs: root
[ -n "${is_inside:-}" ] || exec unshare --net env is_inside=1 bash "$0"
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
ip link set lo up && ip address add 10.0.0.1/24 dev lo && cd "$work" || exit 1
unset CONSENS_FENCE CONSENS_ENDPOINTS
export PATH=$work:$PATH VISUAL=editor
ln -s "$consens" consens
printf '#!/bin/sh\necho ran\n' | tee deploy.sh >nginx
# shellcheck disable=SC2016 # the editor's argument
printf '#!/bin/sh\nprintf green >"$1"\n' >editor
chmod +x deploy.sh nginx editor

example() { echo "$1" >>"$work/tried" && consens help "$1" | sed -n '3s/^example: //p'; }
# gives CODE PATTERN LINE: the exit code of the line, and all that it prints.
gives() {
    local out code
    out=$(eval "${3:-false}" 2>&1)
    code=$?
    like "$3" "^$1: .*$2" "$code: ${out//$'\n'/ }"
}
runs() { gives 0 "${2:-}" "$(example "$1")"; } # COMMAND [PATTERN]
begin() {                                      # LINE, which goes on in the background
    : >"$work/out"
    (eval "exec $1") >>"$work/out" 2>&1 &
    helpers+=($!)
}
end() { kill "${helpers[-1]}" 2>/dev/null; wait "${helpers[-1]}"; unset 'helpers[-1]'; }
prints() { until_true 30 grep -qE -- "$1" "$work/out"; like "it prints $1" "$1" "$(<"$work/out")"; }

# ---- the examples on one node
begin "$(example server)"
runs ready
runs put created
runs get blue
gives 0 blue 'consens --endpoints localhost:3000 get app/color'
runs ls app/color
runs connection app/color
runs env blue
runs edit
runs history blue
runs export
runs touch ok
runs del deleted
runs import
runs rollback 'Nothing is written'
runs undo 'Nothing is written'
runs get green
runs erase 'backups still hold'
runs incr 1
runs add jobs/0
runs clear 1
runs txn created
runs lock ran
for command in status member brake snapshot version completion help; do runs "$command"; done
begin "$(example sync)" && prints '^ran$' && end
runs apply '0 to create, 0 to update, 0 to delete'
begin "$(example watch)"
is_watched() { consens put app/color red --quiet && [ -s out ]; }
until_true 20 is_watched
like 'watch prints only changes into a file' 'put app/color red' "$(head -n 1 out)"
end
gives 0 '' "curl -sS localhost:3000/app/ -H 'Accept: application/json' | consens import"

# ---- flags of etcdctl and consul kv
gives 2 'use "consens ls PREFIX"' 'consens get --prefix app/'
gives 2 'use "consens ls PREFIX"' 'consens get -recurse app/'
gives 2 'use "consens clear PREFIX"' 'consens del app/color --prefix'
gives 2 'use "consens clear PREFIX"' 'consens del -recurse app/'
gives 2 'use the prefix alone' 'consens watch --prefix app/'
gives 2 'use --revision N' 'consens get app/color --rev=3'
gives 2 'use --since N-1 --every' 'consens watch app/ --rev 3'
gives 2 'use --json' 'consens get app/color -w json'
gives 2 'use --ttl' 'consens put app/color grey --lease=694d'
gives 2 'use --if-revision' 'consens put -cas -modify-index=3 app/color grey'
gives 0 'example: consens put' 'consens put -help'
gives 2 'use --endpoints' 'consens put -http-addr=localhost:3000 app/color grey'
gives 2 '"-token"; use --token-file' 'consens get -token=hidden app/color'
gives 2 'see "consens help put"' 'consens put app/color grey -stale'
gives 0 'usage: consens put' 'consens put -h app/color grey'
for off in --prefix=false --prefix=0 --json=false; do gives 2 'omit it$' "consens del app/color $off"; done
gives 2 '"; an empty prefix would delete every key$' "consens del --prefix ''"
gives 2 'ls PREFIX --limit N' 'consens get app/ --limit 1'
gives 2 'ls PREFIX --delimiter /' 'consens get -keys app/'
gives 2 'use --keep --must-exist' 'consens put app/color grey --ignore-lease'
gives 2 "use --keep-value --must-exist, with ''" 'consens put app/color --ignore-value'
gives 0 updated "consens put app/color '' --keep-value --must-exist"
gives 2 'use --wait TIME' 'consens lock -timeout=2s l true'
for flag in -v -w -j --number; do gives 2 'put the command after --' "consens lock l cat $flag"; done
gives 2 'the unit is missing' 'consens lock l --ttl 10 -- true'
for name in lease user auth compaction; do gives 2 'see "consens help"' "consens $name"; done
is 'none of them has changed the key' red "$(consens get app/color)"

# ---- waits
on_terminal="/usr/bin/python3 -uS $here/terminal.py show consens"
# waits ARGUMENTS PATTERN COMMAND...: says so on a terminal, and succeeds after the command.
waits() {
    begin "$on_terminal $1" && prints "$2"
    "${@:3}" >/dev/null
    wait "${helpers[-1]}"
    is '... once, and then succeeds' '0 1' "$? $(grep -c waiting out)"
    unset 'helpers[-1]'
}
consens put deploy $'db1\e[2J' --ttl 1h --quiet
is 'lock does not mention its wait in a pipe' 'consens lock: deploy is held by db1?[2J' \
    "$(consens lock deploy --wait 700ms -- true 2>&1)"
is 'nor does get' 0 "$(consens get late --wait 700ms 2>&1 | grep -c 'waiting up')"
waits 'lock deploy -- true' '^consens lock: waiting for deploy, held by db1\?' consens del deploy
consens put deploy '' --quiet
waits 'lock deploy -- true' 'held; the key has no TTL and never expires' consens del deploy
consens put deploy db1 --ttl 1h --quiet
waits 'lock deploy -- true' 'held by db1[^;]*$' consens del deploy
ports=(3000)
has_waiters() { [ "$(field 0 requests_waiting)" = "$1" ]; }
is_free() { has_waiters 0 && [ "$(code localhost:3000/deploy)" = 404 ]; }
consens put deploy db1 --quiet
begin 'consens lock deploy --ttl 2s -- ./deploy.sh' && until_true 30 has_waiters 1
kill -STOP "${helpers[-1]}" && consens del deploy --quiet && consens get deploy --wait 5s >/dev/null
until_true 30 is_free
is 'the grant of a suspended lock expires, and it then waits again' 0 $?
kill -CONT "${helpers[-1]}" && prints '^ran$' && end
waits 'get late --wait 60s' 'waiting up to 60s for the key "late"' consens put late 1
waits 'put late 2 --if-absent --wait 60s' 'for the condition on "late"' consens del late
waits 'ls new/ --wait 60s' 'for a key with the prefix "new/"' consens put new/a 1
begin "$on_terminal watch app/" && prints 'waiting for changes under "app/"' && end
end
begin "$on_terminal ready --wait 60s" && prints 'waiting for a node' && end

# ---- the examples with other nodes
runs recover
gives 0 'rises above all earlier ones' "$on_terminal snapshot restore rescued.snap --data restored"
mkdir others && cd others || exit 1
begin "$(example etcd)"
is_healthy() { [ "$(code localhost:2379/health)" = 200 ]; }
until_true 30 is_healthy
is 'the node serves as etcd' 0 $?
end
begin "$(example dev)"
ports=(3000 4000 5000)
until_true 30 all_ready
is 'dev runs three nodes' 0 $?
runs leader
end
gives 73 'subdirectory.*--node NAME' 'consens recover rescued.snap --data consens-dev'
mkdir ../secure && cd ../secure || exit 1
for command in init config ca; do runs "$command"; done
for node in n1 n2 n3; do begin "consens server --config consens.cfg --node $node"; done
runs bootstrap 'Founded the cluster'
for node in n1 n2 n3; do consens ready --config consens.cfg --node "$node" --wait 30s; done
runs token
runs top
CONSENS_ENDPOINTS=tcp://10.0.0.1:23000 runs whoami 'web .*app/'

while read -r command purpose; do
    is "the help of $command begins with its purpose, and its example has run" "consens $command: $purpose $command" \
        "$(consens help "$command" | sed -n 1p) $(grep -xm 1 "$command" "$work/tried")"
done < <(consens help | sed '/^Quick start/,$d' | grep '^  ')
is 'a command only names the options that "help connection" explains' \
    "$(consens help connection | grep -oP '^  \K--[a-z-]+' | sort | xargs)" \
    "$(consens help ls | grep -A 1 -e --token-file | grep -oE -e '--[a-z-]+' | sort | xargs)"
