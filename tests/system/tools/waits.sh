#!/usr/bin/env bash
# No script passes by accident: an expired wait, an unknown field and a failed check count wherever they happen.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"

# verdict LINE: the exit code and the output of a script that has this line, and then a check that holds.
verdict() {
    printf '. %q\n%s\nis later 1 1\n' "$here/lib.sh" "$1" >"$work/probe.sh"
    TEST_LOGS=$work/logs bash "$work/probe.sh" >"$work/said" 2>&1
    echo "$? $(grep -v '^ok' "$work/said" | paste -s)"
}
passes() { is "$1" '0 1 passed, 0 failed' "$(verdict "$2")"; }
fails() { like "$1" "^1 .*probe.sh:2: $2.*1 passed, 1 failed" "$(verdict "$3")"; }

passes 'a wait that ends in time passes' 'until_true 0 true'
fails 'an expired wait fails the script' 'not within 0 s: false' 'until_true 0 false'
fails '... also in a subshell without output' 'not within 0 s: false' '(until_true 0 false) &>/dev/null'
passes 'holds_within only answers' 'holds_within 0 false'
fails 'a failed check in a pipeline counts' 'inner: expected' 'is inner 1 2 | cat'
fails 'an unknown field fails the script' 'no field b' "field_of '{\"a\":1}' b >/dev/null"
fails '... and so does a nested one of the status' 'no field log_first_slot' \
    "field_of '{\"health\":\"ok\",\"disk\":{\"log_first_slot\":1}}' log_first_slot >/dev/null"
passes 'the status of a starting node may lack a field' "field_of '{\"health\":\"down\"}' revision >/dev/null"
passes 'an error, or no response, has no fields' "{ field_of '{\"error\":\"no_quorum\"}' a; field_of '' a; } >/dev/null"
