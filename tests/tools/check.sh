#!/usr/bin/env bash
# check.sh TIER [STEP...]: runs a tier of the tests (test, check, check-full or soak), or only
# these steps of it. One line a step; a failing step shows the last 40 lines it printed, and the rest
# still runs. The last line is `N passed, N failed`, the sum of what the steps counted (a step that
# counts nothing is one); exit code 1 if any failed.
#
# Steps run one after the other: a compiler or a simulator beside a test with deadlines makes that
# test fail for nothing. STEP_TIMEOUT (900 s, in soak 4 hours) ends a step that hangs.
set -u
tools=$(dirname "$0")
# shellcheck source=tests/tools/share.sh
. "$tools/share.sh"
tier=${1:-}
only=" ${*:2} "
logs=build/$tier
counts=$logs/counts # a line a step: passed failed
limit_s=${STEP_TIMEOUT:-900}
make=(make --no-print-directory -j"${JOBS:-$(nproc)}")
# The seed of soak. The other tiers run the same seeds every time.
seed=${SEED:-$((RANDOM * 32768 + RANDOM))}
# The unit tests that take longest under a sanitizer.
slow='paxos_catch_up wal_crash wal_damage wal_reads client_simulation lincheck lincheck_twin'
unset MAKEFLAGS MAKELEVEL CONSENS EXCEPT MUTANT SEED SEEDS FIRST_SEED
[ "$tier" = test ] || unset CC VARIANT # system tests run build/consens

tier_test() {
    step unit counts "${make[@]}" unit
    step scenarios counts "${make[@]}" scenarios
    step sim counts "${make[@]}" SEEDS=100 sim
}

# No root, no downloads, and any version of the compiler: warnings are errors only with WERROR=1.
tier_check() {
    step build plain "${make[@]}" programs
    step build-released plain "${make[@]}" released
    tier_test
    step system counts "${make[@]}" system
}

# Warnings are errors from here on, so the flags are the project's own.
be_strict() {
    export WERROR=1
    unset CFLAGS LDFLAGS
}

tier_check_full() {
    local idle=(chrt --idle 0)
    # ASan gets a third of the unit tests, and never the slowest. `make check` runs all without it, and soak with it.
    local skipped=$slow
    skipped+=$(printf '%s\n' tests/{unit,crash}/test_*.c | LC_ALL=C sort |
        awk -v part="$(part_of 3)" 'NR % 3 != part { gsub(/.*\/test_|\.c$/, ""); printf " %s", $0 }')
    be_strict
    step fmt plain "${make[@]}" fmt
    step layers plain "${make[@]}" layers
    step tidy plain "${make[@]}" tidy
    step build-gcc plain "${make[@]}" programs explorers released
    step circles plain "${make[@]}" circles
    step purity plain "${make[@]}" purity
    step lincheck counts "${make[@]}" lincheck
    # The four steps before `wait` mostly wait. Linters and compilers get the processor time that they leave.
    step lint plain "${idle[@]}" "${make[@]}" -j1 -k LINT_STATES=5000 lint &
    {
        step build-sanitized plain "${idle[@]}" "${make[@]}" EXCEPT="$skipped" sanitized
        step build-arm64 counts "${idle[@]}" "$tools/cross.sh"
        step build-clang plain "${idle[@]}" "${make[@]}" CC=clang VARIANT=debug program
    } &
    step system-full counts "${make[@]}" system-full
    step mistakes counts "${make[@]}" mistakes
    step chaos counts "${make[@]}" MINUTES=1 SEED=1 chaos
    step liars counts "${make[@]}" chaos-liars
    wait
    step flood counts "${make[@]}" flood
    step mutants counts "${make[@]}" mutants-quick
    {
        step sim counts "${idle[@]}" "${make[@]}" FIRST_SEED=101 SEEDS=200 sim
        step sim-asan counts "${idle[@]}" "${make[@]}" VARIANT=asan SEEDS=50 sim
        step scenarios-asan counts "${idle[@]}" "${make[@]}" VARIANT=asan scenarios
        step fuzz-corpus counts "${idle[@]}" "${make[@]}" fuzz-corpus
    } &
    step unit-asan counts "${make[@]}" VARIANT=asan EXCEPT="$skipped" unit
    step system-asan counts "${make[@]}" asan-system
    step tsan counts "${make[@]}" tsan-system
    wait
}

tier_soak() {
    local idle=(chrt --idle 0)
    be_strict
    limit_s=${STEP_TIMEOUT:-14400}
    echo "the same seeds again: make soak SEED=$seed"
    step build plain "${make[@]}" programs explorers released
    # Fuzzing has no seed and may find something in any run, so it reports first.
    step fuzz counts "${make[@]}" fuzz
    step flood counts "${make[@]}" FLOOD_SECONDS=60 flood
    # The searches have no deadlines, so they get the processor time that the steps before `wait` leave.
    {
        step sim counts "${idle[@]}" "${make[@]}" FIRST_SEED="$seed" SEEDS=20000 sim
        step sim-fixed counts "${idle[@]}" "${make[@]}" SEEDS=3000 sim
        step client-sim counts "${idle[@]}" build/release/tests/unit/test_client_simulation "$seed" 2000
        step lincheck counts "${idle[@]}" "${make[@]}" SEED="$seed" lincheck
    } &
    step ui counts "${make[@]}" ui
    step model counts env SEED="$seed" REQUESTS=100000 bash tests/system/94_model.sh
    step patroni counts env FAULTS=all bash tests/system/87_patroni.sh
    step judge counts env SEED="$seed" REQUESTS=100000 bash tests/system/94_etcd_judge.sh
    step build-deb counts tests/packages/build.sh
    step packages counts "${make[@]}" -j1 packages
    step mistakes counts "${make[@]}" TRIES=10 mistakes
    step chaos counts "${make[@]}" MINUTES=10 SEED="$seed" chaos
    wait
    step mutants counts "${make[@]}" mutants
    step monitor-mutants counts "${make[@]}" monitor-mutants
    step models counts "${make[@]}" models
    step shrink counts "$tools/shrink.sh" 4 19
    step hashes counts "$tools/hashes.sh" 40
    step unit-asan counts "${make[@]}" VARIANT=asan unit
    step sim-asan counts "${make[@]}" VARIANT=asan SEEDS=200 sim
    # http_serve edits the settings of a running server between requests. The others have one thread, and take minutes.
    step tsan counts "${make[@]}" VARIANT=tsan unit \
        EXCEPT="http_serve $slow wal_base snapshot_reader snapshot_crash stale_crash"
    step fuzz-mutants counts "${make[@]}" fuzz-mutants
    step lint plain "${make[@]}" -j1 -k lint
}

# step NAME counts|plain COMMAND...: `counts` must close with `N passed, N failed`, N > 0.
step() {
    local name=$1 kind=$2 log="$logs/$1.log" started=$SECONDS code passed failed
    shift 2
    if [ "$only" != '  ' ] && [[ $only != *" $name "* ]]; then
        return
    fi
    timeout -k 10 "$limit_s" "$@" </dev/null >"$log" 2>&1 &
    # A step has a process group of its own, which does not hear Ctrl-C.
    trap 'kill $(jobs -p) 2>/dev/null; wait; exit 130' INT TERM
    wait $!
    code=$?
    passed=$((code == 0)) failed=$((code != 0))
    if [ "$kind" = counts ]; then
        read -r passed failed < <(awk -f "$tools/count.awk" "$log")
        if [ "$passed" = - ] || { [ $code -ne 0 ] && [ "$failed" -eq 0 ]; }; then
            passed=0 failed=1
        elif [ $((passed + failed)) -eq 0 ]; then
            echo "this step ran no test" >>"$log"
            failed=1
        fi
    fi
    if [ "$failed" -eq 0 ]; then
        echo "ok   $name ($((SECONDS - started)) s, $passed passed)"
    else
        echo "FAIL $name ($((SECONDS - started)) s, $failed failed)"
        grep -v '^ok ' "$log" | tail -n 40 | sed 's/^/     /'
    fi
    echo "$passed $failed" >>"$counts"
}

case $tier in
test | check | check-full | soak) ;;
*) echo "usage: check.sh test|check|check-full|soak [STEP...]" >&2 && exit 2 ;;
esac
mkdir -p "$logs"
: >"$counts"
case $tier in
test) tier_test ;;
check) tier_check ;;
check-full) tier_check_full ;;
soak) tier_soak ;;
esac

read -r passed failed < <(awk '{p += $1; f += $2} END {print p + 0, f + 0}' "$counts")
echo "make $tier took $((SECONDS / 60)) min $((SECONDS % 60)) s; full logs in $logs"
echo "$passed passed, $failed failed"
[ "$failed" -eq 0 ] && [ "$passed" -gt 0 ]
