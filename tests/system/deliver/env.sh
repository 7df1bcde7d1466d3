#!/usr/bin/env bash
# consens env with a real node, the report of watch, and the examples of config/docs/configuration.md.
# shellcheck disable=SC2016,SC2119 # other shells expand these; the node needs no settings
. "$(dirname "$0")/../lib.sh"
. "$here/deliver/lib_deliver.sh"
one_node

# ---- one run
value=$' $(touch made) `id` "\'\\n \xff\n\n'
set_key e/text "$value"
set_key e/PATH /nowhere
got=$(text=old consens env e --skip-invalid -- sh -c 'printf %s. "$text"; exit 9' 2>err)
is 'values and the exit code are passed unchanged' "9 $value." "$? $got"
like 'a protected variable is named' 'skipped the key "e/PATH".*--allow' "$(cat err)"
is '... and may be allowed' /nowhere "$(consens env e/ --allow PATH -- /usr/bin/printenv PATH)"
consens del e/PATH --quiet
consens env e/ -- no-such-program 2>err
like 'a missing program is reported' '^127 .*cannot be run' "$? $(cat err)"
signals=(sed -nE 's/^(Sig[BI]..:).*(.{7})$/\1\2/p' /proc/self/status) # 1 to 28; libc keeps 32 and 33 for itself
is 'the program has the signals of its caller' "$("${signals[@]}")" "$(consens env e/ -- "${signals[@]}")"

# ---- --restart
cat >program <<'END'
trap 'echo hup >>events' HUP
trap 'echo "stop $N" >>events; [ "$N" = 2 ] || exit 5' TERM
echo "start $N" >>events
for _ in $(seq 600); do sleep 0.1 & wait $!; [ ! -e quit ] || exit 8; done
END
set_key e/N 1
background log env e/ --restart --skip-invalid --kill-timeout 1s --timeout 500ms -- sh program
until_true 30 has events 'start 1'
kill -HUP "$job"
until_true 30 has events hup
set_key e/N 1
set_key e/9 skipped
until_true 30 has log 'skipped the key "e/9"'
consens del e/9 --quiet
set_key e/N 2
until_true 30 has events 'start 2'
set_key e/N 3
until_true 30 has events 'start 3'
end_job TERM
is 'only changed variables restart the program, even if it ignores SIGTERM' \
    '5 start 1 hup stop 1 start 2 stop 2 start 3 stop 3' "$code $(xargs <events)"

background log env e/ --restart -- sh -c 'echo $$ >stopped; kill -STOP $$; touch continued'
until_true 30 test -s stopped
until_true 30 has "/proc/$(cat stopped)/status" '^State:.T'
kill -CONT "$job"
soon 'SIGCONT is forwarded' test -e continued

set_key t/N 1
is 'a restart restores the modes of the terminal' echo "$(python3 "$here/typist.py" "$consens" env t/ --restart -- sh -c \
    '[ "$N" = 1 ] || exec stty -a; stty -echo; consens put t/N 2; exec sleep 30' </dev/null | grep -oE -- '-?\becho\b')"
is '... as does a lock whose command is killed' echo "$(python3 "$here/typist.py" sh -c \
    'consens lock locks/t -- sh -c "stty -echo; kill \$\$"; stty -a' </dev/null | grep -oE -- '-?\becho\b')"
set_key c/N 1
outlives='[ "$N" = 1 ] || exec echo restarted; trap "consens put c/N 2" INT; turns=$(seq 300); echo prompt
    for _ in $turns; do sleep 0.1; done' # Ctrl-C must not hit seq
is 'a console that outlives Ctrl-C is still restarted' restarted "$(printf '\3' |
    python3 "$here/typist.py" "$consens" env c/ --restart --kill-timeout 1s -- sh -c "$outlives" | grep -o 'restarted')"
set_key f/N 1
takes_terminal='[ "$N" = 1 ] || exec python3 -c "import os; print(os.tcgetpgrp(0) == os.getpgrp())"
    exec python3 -c "import os, signal
signal.signal(signal.SIGTTOU, signal.SIG_IGN)
os.setpgid(0, 0)
os.tcsetpgrp(0, os.getpid())
os.system(\"consens put f/N 2; exec sleep 30\")"'
is 'a restart takes the terminal back from the group of a killed program' True \
    "$(python3 "$here/typist.py" "$consens" env f/ --restart -- sh -c "$takes_terminal" </dev/null | grep -oE 'True|False')"
background log env t/ --restart -- sh -c 'trap "touch told" TERM; touch up; until [ -e enough ]; do sleep 0.1; done'
until_true 30 test -e up
kill -TERM "$job"
until_true 30 test -e told
set_key t/N 3
soon 'a program that survives its stop signal is said to be outdated' has log 'not restarted'
touch enough
wait "$job"

: >events
background log env e/ --restart --timeout 500ms -- sh program
until_true 30 has events 'start 3'
kill -STOP "${pids[0]}"
consens env e/ --wait 0s --timeout 100ms -- touch started 2>err
is 'no program starts without the cluster' '4 no' "$? $([ -e started ] || echo no)"
touch quit
wait "$job"
is 'the end of the program is noticed without the cluster' '8 start 3' "$? $(cat events)"
background log env e/ --timeout 100ms -- touch started
soon 'the first read is retried' has log 'cannot read "e/".*retrying'
kill -CONT "${pids[0]}"
soon '... until the program starts' test -e started

# ---- watch
set_key w/code 'exit 7'
set_key w/good 'exit 0'
set_key w/signal 'kill -9 $$'
background log watch w/ --since 0 -- sh
until_true 30 has log w/signal
end_job TERM
like 'watch reports an exit code' '"sh" exited with code 7.*: put w/code$' "$(cat log)"
like '... and a signal' '"sh" was killed by signal 9.*: put w/signal$' "$(cat log)"
is '... and nothing else' '2 143' "$(wc -l <log) $code"

# ---- the manual
printf '#!/bin/sh\necho "$*: $(cat conf/tls/*)" >>reloads\n' >bin/systemctl
printf '#!/bin/sh\necho "$LOG_LEVEL" >>levels\nexec sleep 60\n' >server
chmod +x bin/systemctl server
awk '/^```sh/ { n++; file = "example-" n; next } /^```/ { file = "" } file { print >file }' \
    "$here/../../config/docs/configuration.md"
is 'each example has its check below' 6 "$(find . -name 'example-*' | wc -l)"
is 'the first example' 'created created listen 8080;' "$(bash -e example-1 2>&1 | xargs)"
eval "$(cat example-2)"
helpers+=($!)
bash -e example-3 >/dev/null
until_true 30 has reloads key
is 'a transaction causes one reload' 'reload nginx: new certificatenew key' "$(cat reloads)"
is 'a reader locks a version' 'listen 8080;new key' "$(bash -e example-4)"
is 'variables' 'created created db1.example.com debug' "$(bash -e example-5 | xargs)"
eval "$(cat example-6)"
helpers+=($!)
until_true 30 has levels debug
set_key app/log-level info
soon 'a restart' has_lines levels 2
