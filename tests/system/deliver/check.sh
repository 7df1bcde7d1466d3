#!/usr/bin/env bash
# sync --check and --quiet-period.
# shellcheck disable=SC2016,SC2119 # other shells expand these; the node needs no settings
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/deliver/lib_deliver.sh
. "$here/deliver/lib_deliver.sh"
one_node
reload=(-- sh -c 'echo "$(cat d/a)" >>reloads')
check='cd / && grep -q good "$CONSENS_STAGED_DIR/a" || exit 9'
once() { consens sync app/ d --once "$@" "${reload[@]}" 2>err; }

set_key app/same 1
set_key app/a bad
once --check "$check"
like 'the first files are checked' '^9 no .*not delivered.*code 9$' "$? $([ -e d/a ] || echo no) $(cat err)"
set_key app/a good1
once --check "$check" --quiet-period 1h && once --check false
is 'good files are delivered, and not checked again' '0 good1' "$? $(cat reloads)"
set_key app/a good2
once --check no-such-program
is 'a missing check fails' 127 $?
once --check ''
is 'an empty one is refused' 2 $?
once --check 'echo x >"$CONSENS_STAGED_DIR/same"; false'
once --check 'sleep 30' --reload-timeout 50ms
is 'a check that hangs is ended' 7 $?
background log sync app/ d --check 'trap "exit 0" TERM; sleep 30 & touch began; wait' "${reload[@]}"
until_true 30 test -e began
end_job TERM
is 'a signal ends the check and the command' 143 "$code"
is 'none of these has left a trace' 'good1 1 good1 d/..v1 d/..sync/lock d/..sync/mode' "$(cat d/a) $(cat d/same) $(cat reloads) $(echo d/..v* d/..sync/*)"

background log sync app/ d --check "consens put app/a bad --quiet; $check" "${reload[@]}"
soon 'a change during the check gets its own check' has log 'not delivered.*retrying'
is '... and only the checked files are delivered' 'good2 good1 good2' "$(cat d/a) $(xargs <reloads)"
end_job TERM
background log sync app/ d --check "$check" "${reload[@]}"
until_true 30 has log 'not delivered'
set_key app/a good3
soon 'the change after a failure is tried' has reloads good3
end_job TERM

set_key app/a first
background log sync app/ d --quiet-period 1h "${reload[@]}"
soon 'the first delivery is not delayed' has reloads first
end_job TERM
set_key app/a second
background log sync app/ d --quiet-period 500ms "${reload[@]}"
until_true 30 has reloads second
began=$(now_ms)
set_key app/a third
soon 'a change is delivered' has reloads third
below '... after the quiet period' $(($(now_ms) - began)) 490
change_and_look() { set_key app/a "busy$RANDOM" && has reloads busy; }
soon 'constant changes do not starve the delivery' change_and_look
