#!/usr/bin/env bash
# each.sh PROGRAM...: runs test programs and scripts, a line each; explain.sh follows a failing one,
# whose logs stay in build/failures. Closes with `N passed, N failed`, and exits 1 unless all passed.
# A program that ran no test has failed.
#
# EACH_JOBS of them at a time (1): more only where they use neither the processor nor anything
# else alone. TEST_TIMEOUT (300 s) ends one that hangs. The longest start first, by their last
# times in build/times or else by slowest.txt, so that none runs alone at the end.
set -u
tools=$(dirname "$0")
limit_s=${TEST_TIMEOUT:-300}
jobs=${EACH_JOBS:-1}
if [ $# -eq 0 ]; then
    echo "each.sh: no tests to run" >&2
    exit 1
fi

. "$tools/scratch.sh"
choose_scratch
logs=$(mktemp -d)
trap 'rm -rf "$logs"' EXIT
# Those in the background do not hear Ctrl-C themselves. `wait` would return at once if a second
# signal is already pending, so this polls.
# shellcheck disable=SC2317 # the traps call it
end_jobs() {
    trap '' HUP INT TERM
    # shellcheck disable=SC2046 # a list of pids
    kill $(jobs -p) 2>/dev/null
    while [ -n "$(jobs -pr)" ]; do sleep 0.02; done
    exit 130
}
trap end_jobs HUP INT TERM
counts=$logs/counts # a line a program: passed failed

# run PROGRAM LOG: one line about it, or several in one piece; the counts.
run() {
    local program=$1 log=$2 command=("$1") name started=$SECONDS code passed failed
    [[ $program == *.sh ]] && command=(bash "$program")
    name=${program##*/} name=${name%.sh}
    [[ $program == tests/system/*/* ]] && name=$(basename "${program%/*}")/$name
    local -x TEST_LOGS=$failures/${name//\//-}-${logs##*.}
    timeout -k 10 "$limit_s" "${command[@]}" </dev/null >"$log" 2>&1 &
    trap end_jobs HUP INT TERM
    wait $!
    code=$?
    read -r passed failed < <(awk -f "$tools/count.awk" "$log")
    if [ "$passed" = - ]; then
        passed=$((code == 0)) failed=0
        ! grep -qa '^\[ RUN      \] ' "$log" || passed=0 failed=1 # a case has ended the program
    fi
    # An unset variable ends a script, which then still prints the counts of the checks before.
    # A misspelt check is not counted at all.
    if [ "$failed" -eq 0 ] && { [ $code -ne 0 ] || grep -qaE ': unbound variable$|\.sh: line [0-9]+: .*: command not found$' "$log"; }; then
        failed=1
    fi
    if [ $((passed + failed)) -eq 0 ] && [ -n "${TEST_CASE:-}" ]; then
        echo 0 0 >>"$counts" # the case is another program's
        return
    elif [ $((passed + failed)) -eq 0 ]; then
        echo "it ran no test" >>"$log"
        failed=1
    fi
    [ $code -ne 124 ] || echo "FAIL no result within $limit_s s (TEST_TIMEOUT)" >>"$log"
    echo $((SECONDS - started)) >"$times/${program//\//-}"
    if [ "$failed" -eq 0 ]; then
        printf 'ok   %s: %d (%d s)\n' "$name" "$passed" $((SECONDS - started))
    else
        mkdir -p "$TEST_LOGS" && tail -c 10M "$log" >"$TEST_LOGS/output"
        "$tools/explain.sh" "$program" "$log" >"$log.why"
        printf 'FAIL %s: %d of %d (%d s, exit code %d)\n%s\n' "$name" "$failed" \
            $((passed + failed)) $((SECONDS - started)) $code "$(sed 's/^/     /' "$log.why")"
    fi
    echo "$passed $failed" >>"$counts"
}

times=$tools/../../build/times
mkdir -p "$times"
failures=${TEST_LOGS:-$(cd "$times/.." && pwd)/failures}
declare -A usual_s
while read -r seconds name; do usual_s[$name]=$seconds; done < <(grep '^[0-9]' "$tools/slowest.txt")
mapfile -t programs < <(ls -S -- "$@" | while read -r program; do
    seconds=${usual_s[${program#tests/system/}]:-${usual_s[${program##*/}]:-0}}
    [ -s "$times/${program//\//-}" ] && read -r seconds <"$times/${program//\//-}"
    echo "$seconds $program"
done | sort -s -k1,1nr | cut -d ' ' -f 2-)

number=0
for program in "${programs[@]}"; do
    if [ $number -ge "$jobs" ]; then
        wait -n
    fi
    run "$program" "$logs/$number" &
    number=$((number + 1))
done
wait

read -r total_passed total_failed < <(awk '{p += $1; f += $2} END {print p + 0, f + 0}' "$counts")
if [ "$(wc -l <"$counts")" -ne $# ]; then
    echo "each.sh: not all of them were counted"
    total_failed=$((total_failed + 1))
fi
[ $((total_passed + total_failed)) -gt 0 ] || echo "No case is called ${TEST_CASE:-}. Only * and ? are wildcards."
cat "$logs"/*.why 2>/dev/null | grep -a '^repeat: '
echo "$total_passed passed, $total_failed failed"
[ "$total_failed" -eq 0 ] && [ "$total_passed" -gt 0 ]
