#!/usr/bin/env bash
# mutants.sh [all|sample|sim|K/N|monitor|fuzz]: plants each mistake of tests/mutants (the README there says
# how they are written), one at a time, in its killer, and that must fail. A mutant that survives is a hole
# in the tests.
#
# The simulator runs seeds 1, 2, ... until one fails; the same seed must pass without the mistake.
# Half of what it kills must die within 500 seeds, kind by kind. A test program, or `scenarios`, must
# pass without the mistake too.
#
# sample   those of `sample` below
# sim      those that the simulator must find
# K/N      of those that a test program or a transcript must find, every Nth by number; K is 1 to N
# monitor  those that the monitor must find alone: another judge or a crash does not count
# fuzz     those that the replay of a corpus of tests/fuzz must find
#
# MUTANTS="N N ..." plants only these; MUTANT_TABLE names other tables.
set -u
unset MAKEFLAGS MAKELEVEL VARIANT
export MUTANT_TABLE=${MUTANT_TABLE:-$(echo tests/mutants/*.txt)}
export CMOCKA_TEST_ABORT=1 # a failed test leaves its threads running, and later tests may hang
jobs=${JOBS:-$(nproc)}
limit_s=${MUTANT_TIMEOUT:-900}
median_max=500
monitor_max=1000
# Guards of promises, votes, reads, syncs and recovery, which their killers find within seconds.
sample='4 6 23 40 44 52 54 61 63 64 65 79 105 108'
only=" ${MUTANTS:-} "
results=$(mktemp -d)
trap 'rm -rf "$results"' EXIT

# The command of a killer in a directory of programs; sim without its seeds.
killer_command() {
    command=("$1/$2")
    if [ "$2" = scenarios ]; then
        command+=(tests/scenarios/*.txt)
    fi
}

# Where a killer lies in build/release: tests have folders.
find_base() {
    local path
    base=build/release
    for path in build/release/tests/*/"$1"; do
        if [ -x "$path" ]; then
            base=$(dirname "$path")
        fi
    done
}

# Does the killer pass without any mistake? Asked once a killer, of the simulator once a seed.
passes_without() {
    local killer=$1 base command
    shift
    find_base "$killer"
    killer_command "$base" "$killer"
    timeout "$limit_s" "${command[@]}" "$@" >/dev/null 2>&1
}

# The name of the first test or transcript that failed, else how the program ended.
name_failed() {
    local log=$1 code=$2 name
    name=$(grep -aoE '\[  FAILED  \] [a-z_0-9]{8,}' "$log" | head -n 1 | cut -c14-)
    name=${name:-$(grep -aoE '\[ RUN      \] [a-z_0-9]{8,}' "$log" | tail -n 1 | cut -c14-)}
    name=${name:-$(grep -aoE '[a-z_0-9-]+\.txt' "$log" | head -n 1)}
    name=${name:-$(grep -aoE 'condition="[^"]*"' "$log" | head -n 1)}
    echo "${name:-exit code $code}"
}

# ok|FAIL, number, name, kind, rule, what found it, seed
row() {
    printf '%-4s %-3s %-40s %-8s %-4s %-52.52s %s\n' "$@"
}

try_by_simulator() {
    local number=$1 name=$2 kind=$3 rule=$4 log=$6 max flag world code seed found
    IFS=: read -r _ max flag world <<<"$5"
    timeout "$limit_s" "build/release/mutant/$number/sim" --until-failure --seeds "$max" \
        ${flag:+"$flag"} ${world:+"$world"} >"$log" 2>&1
    code=$?
    seed=$(grep -ao 'seed=[0-9]*' "$log" | tail -n 1 | cut -d= -f2)
    found=$(grep -ao 'found=[^ ]*' "$log" | tail -n 1 | cut -d= -f2)
    if [ "$found" = crash ]; then
        found=$(grep -aoE 'condition="[^"]*"' "$log" | head -n 1)
    fi
    if [[ $flag == --*-alone ]] && [ $code -ne 0 ] && [[ --$found != "${flag%alone}"* ]]; then
        code=$found
    fi
    case $code in
    0) row FAIL "$number" "$name" "$kind" "$rule" "survives $max seeds" '' ;;
    124) row FAIL "$number" "$name" "$kind" "$rule" "alive after $limit_s s" '' ;;
    1 | 134)
        if passes_without sim --seed "${seed:-0}" ${flag:+"$flag"} ${world:+"$world"}; then
            row ok "$number" "$name" "$kind" "$rule" "sim ${found:-crash}" "$seed"
        else
            row FAIL "$number" "$name" "$kind" "$rule" "the seed fails without it" "$seed"
        fi
        ;;
    *) row FAIL "$number" "$name" "$kind" "$rule" "the simulator's exit code: $code" '' ;;
    esac
}

try_by_test() {
    local number=$1 name=$2 kind=$3 rule=$4 killer=$5 log=$6 code command
    killer_command "build/release/mutant/$number" "$killer"
    timeout "$limit_s" "${command[@]}" </dev/null >"$log" 2>&1
    code=$?
    case $code in
    0) row FAIL "$number" "$name" "$kind" "$rule" "survives $killer" '' ;;
    124) row FAIL "$number" "$name" "$kind" "$rule" "alive after $limit_s s" '' ;;
    126 | 127) row FAIL "$number" "$name" "$kind" "$rule" "$killer cannot be run" '' ;;
    *) row ok "$number" "$name" "$kind" "$rule" \
        "${killer#test_} $(name_failed "$log" $code)" - ;;
    esac
}

# Each of these corpora must find it.
try_by_corpora() {
    local number=$1 name=$2 kind=$3 rule=$4 targets=$5 log=$6 target code
    for target in ${targets//,/ }; do
        ASAN_OPTIONS=detect_leaks=0 timeout 120 "build/asan/mutant/$number/fuzz/$target" \
            "tests/fuzz/corpus/$target" >"$log" 2>&1
        code=$?
        case $code in
        0 | 2 | 124)
            row FAIL "$number" "$name" "$kind" "$rule" "not found by $target (code $code)" ''
            return
            ;;
        esac
    done
    row ok "$number" "$name" "$kind" "$rule" "$targets $(grep -a -m 1 -oE \
        'condition=.*|ERROR: [A-Za-z]*: [a-z-]*|runtime error: .*' "$log")" -
}

# build VARIANT NUMBER KILLER
build() {
    make --no-print-directory VARIANT="$1" MUTANT="$2" KILLER="$3" "build/$1/mutant/$2/$3"
}

build_corpora() { # NUMBER TARGET,TARGET
    local target
    for target in ${2//,/ }; do
        build asan "$1" "fuzz/$target" || return 1
    done
}

# Writes one line of the table, to $results/NUMBER too.
try_mutant() {
    local number=$1 killer=$5 log="$results/$1.log"
    case $killer in
    fuzz:*) build_corpora "$number" "${killer#fuzz:}" ;;
    # These mutants share objects, so one is built at a time.
    sim:*-alone*) flock "$results/unchecked" make --no-print-directory VARIANT=release \
        MUTANT="$number" ALONE=1 "build/release/mutant/$number/sim" ;;
    *) build release "$number" "${killer%%:*}" ;;
    esac >"$log" 2>&1 || killer=none
    case $killer in
    none)
        row FAIL "${@:1:4}" 'did not build' ''
        tail -n 5 "$log"
        ;;
    fuzz:*) try_by_corpora "${@:1:4}" "${killer#fuzz:}" "$log" ;;
    sim:*) try_by_simulator "$@" "$log" ;;
    *) try_by_test "$@" "$log" ;;
    esac | tee "$results/$number"
    rm -rf "build/release/mutant/$number" "build/asan/mutant/$number"
}

# The killer that counts in this mode: a line of a table has one or more, from its fifth word on.
choose_killer() {
    local word
    for word in "$@"; do
        case $mode:$word in
        monitor:monitor*) killer=sim:$monitor_max:--monitor-alone${word#monitor} ;;
        fuzz:fuzz:*) killer=$word ;;
        monitor:* | fuzz:* | *:monitor* | *:fuzz:*) continue ;;
        *) killer=$word ;;
        esac
        return 0
    done
    return 1
}

is_wanted() {
    local number=$1 killer=$2
    if [ "$only" != '  ' ]; then
        [[ $only == *" $number "* ]]
        return
    fi
    case $mode in
    sim) [[ $killer == sim:* ]] ;;
    */*) [[ $killer != sim:* ]] && [ $((number % ${mode#*/} + 1)) -eq "${mode%/*}" ] ;;
    esac
}

# min, median and max of the seeds of one kind, from the rows.
summary() {
    sort -n | awk -v kind="$1" -v max="$median_max" '
        { seeds[NR] = $1 }
        END {
            if (NR == 0) exit 0
            median = seeds[int((NR + 1) / 2)]
            printf "%-8s %3d killed by the simulator: median at seed %d, worst at %d\n",
                kind, NR, median, seeds[NR]
            exit median > max
        }'
}

mode=${1:-all}
if [[ ! $mode =~ ^(all|sample|sim|monitor|fuzz|[1-9][0-9]*/[1-9][0-9]*)$ ]]; then
    echo "usage: mutants.sh [all|sample|sim|K/N|monitor|fuzz]" >&2
    exit 2
fi
[ "$mode" != sample ] || only=" $sample "
rows=()
# shellcheck disable=SC2086
while read -r -a line; do
    if choose_killer "${line[@]:4}" && is_wanted "${line[0]}" "$killer"; then
        rows+=("${line[*]:0:4} $killer")
    fi
done < <(grep -hE '^[0-9]' $MUTANT_TABLE)

failed=0
# shellcheck disable=SC2086
if ! awk -f tests/tools/plant.awk $MUTANT_TABLE; then
    failed=1
fi
for number in $only; do
    if ! printf '%s\n' "${rows[@]}" | grep -q "^$number "; then
        echo "FAIL there is no mutant $number for this run"
        failed=$((failed + 1))
    fi
done
for killer in $(printf '%s\n' "${rows[@]}" | awk '{print $5}' | sort -u | grep -vE '^(sim|fuzz):'); do
    if ! passes_without "$killer"; then
        echo "FAIL $killer fails without any mistake"
        failed=$((failed + 1))
    fi
done

row '' N mutant kind rule 'killed by' 'at seed'
for line in "${rows[@]}"; do
    while [ "$(jobs -rp | wc -l)" -ge "$jobs" ]; do
        wait -n
    done
    # shellcheck disable=SC2086
    try_mutant $line 2>/dev/null &
done
wait

passed=0
for line in "${rows[@]}"; do
    if grep -q '^ok ' "$results/${line%% *}"; then
        passed=$((passed + 1))
    else
        failed=$((failed + 1))
    fi
done
for kind in safety liveness api storage decoder; do
    for line in "${rows[@]}"; do
        awk -v kind=$kind '$1 == "ok" && $4 == kind && $NF ~ /^[0-9]+$/ {print $NF}' \
            "$results/${line%% *}"
    done | summary $kind || {
        echo "FAIL more than half of the $kind mutants outlive $median_max seeds"
        failed=$((failed + 1))
    }
done
echo "$passed passed, $failed failed"
[ $failed -eq 0 ] && [ $passed -gt 0 ]
