#!/usr/bin/env bash
# explain.sh PROGRAM LOG: prints why a test program or script failed, and the commands that repeat only the failures.
set -u
export LC_ALL=C
program=$1 log=$2
lines_max=40 repeats_max=5

# Follows each line that names a failed check's place with that line of the source.
quote_sources() {
    awk '{ print substr($0, 1, 2000) }
        /^(FAIL|\[ +LINE +\]|\[ +ERROR +\]|.*: error: )/ && match($0, /[^ ]+\.(c|h|sh|py):[0-9]+/) {
            split(substr($0, RSTART, RLENGTH), place, ":")
            for (number = 1; (getline line <place[1]) > 0; number++) {
                if (number == place[2]) {
                    sub(/^ +/, "", line)
                    print "    > " line
                }
            }
            close(place[1])
        }'
}

# The output of each case of cmocka that did not pass, up to its end. A crash ends the last case.
failed_cases() {
    awk -v most=$lines_max '
        function show(    i) { for (i = 1; i <= count; i++) if (i == 1 || i > count - most) print lines[i] }
        /^\[ RUN      \] / { show(); count = 0 }
        /^\[       OK \] / { count = 0; next }
        /^\[(==========|  PASSED  )\]/ { next }
        { lines[++count] = $0 }
        END { show() }' "$log"
}

failed_case_names() {
    awk '/^\[ RUN      \] / { if (name != "") print name; name = substr($0, 14) }
        /\[       OK \] / { name = "" }
        END { if (name != "") print name }' "$log" | head -n $repeats_max
}

# The end of a script's output may be all logs of nodes.
failed_checks() {
    grep -av '^ok ' "$log" | head -n -$lines_max | grep -a -m 20 -E '^FAIL|^[A-Za-z]*Error\b'
    grep -av '^ok ' "$log" | tail -n $lines_max
}

# Prints the goal that builds and runs the program, with the variables that choose it. Fails if no goal does.
goal() {
    local name variant needs
    case $program in
    build/*/tests/*/test_*)
        variant=${program#build/} variant=${variant%%/*}
        printf unit
        [[ $variant != clang-* ]] || printf ' CC=clang-22'
        [ "${variant#clang-}" = release ] || printf ' VARIANT=%s' "${variant#clang-}"
        echo " ONLY=${program##*/test_}"
        ;;
    tests/system/tsan_*) return 1 ;;
    tests/system/*.sh)
        name=${program#tests/system/} needs=$(sed -n '1,10s/^# needs: //p' "$program")
        case $needs in '') printf system ;; 'more time'*) printf system-slow ;; *) printf system-full ;; esac
        echo " ONLY=${name%.sh}${CONSENS:+ CONSENS=$(printf %q "$CONSENS")}"
        ;;
    tests/mistakes/*.sh) echo "mistakes ONLY=$(basename "$program" .sh)" ;;
    *) return 1 ;;
    esac
}

names=()
if grep -qa '^\[ RUN      \] ' "$log"; then
    failed_cases | quote_sources | head -n $((3 * lines_max))
    mapfile -t names < <(failed_case_names)
else
    failed_checks | quote_sources
fi
[ ! -d "${TEST_LOGS:-}" ] || echo "logs: $(realpath --relative-base=. "$TEST_LOGS")"
if command=$(goal); then
    command="make $command${TEST_VARIABLES:+ $TEST_VARIABLES}" variable=CASE
else
    command=$(printf %q "$program") variable=TEST_CASE
    [[ $program != *.sh ]] || command="${CONSENS:+CONSENS=$(printf %q "$CONSENS") }bash $command"
fi
[ ${#names[@]} -gt 0 ] || echo "repeat: $command"
for name in "${names[@]}"; do
    case $variable in
    CASE) printf 'repeat: %s CASE=%q\n' "$command" "$name" ;;
    *) printf 'repeat: TEST_CASE=%q %s\n' "$name" "$command" ;;
    esac
done
