#!/usr/bin/env bash
# check.sh [--list] TIER [PATTERN...]: runs a tier of the tests (test, check, check-full, check-release
# or soak), or the steps of it whose names match. One line a step; a failing step shows its failures and
# its last 40 lines, and the rest still runs. runner.sh has the mechanism, this file the steps.
#
# Steps run one after the other: a compiler or a simulator beside a test with deadlines makes that
# test fail for nothing.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/tools/runner.sh
. tests/tools/runner.sh
# shellcheck source=tests/tools/scratch.sh
. tests/tools/scratch.sh
make=(make --no-print-directory -j"${JOBS:-$(nproc)}")
locked=(flock -o build/lock "${make[@]}") # `make run` may be building in another terminal
minutes=${MINUTES:-30}
# The unit tests that take longest under a sanitizer.
slow='datadir_crash paxos_catch_up wal_crash wal_damage wal_reads client_simulation lincheck lincheck_twin'
# A step's inputs are those that this file gives it.
unset MAKEFLAGS MAKELEVEL CASE CONSENS EXCEPT FAULTS FIRST_SEED FUZZ MEMBERS MINUTES MUTANT MUTANTS \
    MUTANT_TABLE NAMED ONLY REQUESTS SECURE SEED SEEDS STEPS TEST_CASE TRIES WHICH

tier_test() {
    step unit counts "${make[@]}" unit
    step scenarios counts "${make[@]}" scenarios
    step sim counts "${make[@]}" SEEDS=100 sim
}

# No root, no downloads, and any version of the compiler: warnings are errors only with WERROR=1.
tier_check() {
    build_step build 'sim sim-starts' "${locked[@]}" programs
    # The simulator gets the processor time that the other steps leave. At nice 19, any other busy
    # program would starve it.
    {
        step sim counts nice -n 10 "${make[@]}" JOBS=2 SEEDS=100 sim
        step sim-starts counts nice -n 10 build/release/sim --starts --seeds 30
    } &
    step unit counts "${make[@]}" unit
    step scenarios counts "${make[@]}" scenarios
    step system counts "${make[@]}" system
    wait
}

# Warnings are errors from here on, so the flags are the project's own.
be_strict() {
    export WERROR=1
    unset CPPFLAGS CFLAGS LDFLAGS
}

tier_check_full() {
    local idle=(chrt --idle 0)
    # ASan gets the unit tests of the code that handles bytes from the network. check-release has all.
    local exposed='ONLY=etcd_* gateway grpc grpc_frames grpc_json handshake_* http_* net_* peer* port* proto_* rest* wire_* zmq_* kv kv_etcd'
    be_strict
    step fmt plain "${make[@]}" fmt
    step layers plain "${make[@]}" layers
    step tidy plain "${make[@]}" tidy
    build_step build-gcc 'lint build-sanitized' "${locked[@]}" programs explorers released
    step circles plain "${make[@]}" circles
    step purity plain "${make[@]}" purity
    step lincheck counts "${make[@]}" lincheck
    # The steps before `wait` mostly wait. Linters and compilers get the processor time that they leave,
    # so their time limit includes that of those steps.
    limit_s=$((3 * limit_s)) step lint plain "${idle[@]}" "${make[@]}" -j1 -k LINT_STATES=0 shellcheck pyflakes mypy ui-lint clang-tidy &
    limit_s=$((3 * limit_s)) step build-sanitized plain "${idle[@]}" "${make[@]}" "$exposed" sanitized &
    step system-full counts "${make[@]}" system-full
    step chaos counts "${make[@]}" MINUTES=1 SEED=1 chaos
    step ui counts "${make[@]}" UI_BROWSER=chromium EXCEPT=gestures ui
    wait
    step flood counts "${make[@]}" flood
    step mutants counts "${make[@]}" WHICH=sample mutants
    build_step build-asan 'scenarios-asan fuzz-corpus' "${make[@]}" "$exposed" sanitized # in case build-sanitized was not chosen
    {
        step scenarios-asan counts "${idle[@]}" "${make[@]}" VARIANT=asan scenarios
        step fuzz-corpus counts "${idle[@]}" "${make[@]}" fuzz-corpus
    } &
    step unit-asan counts "${make[@]}" VARIANT=asan "$exposed" unit
    step system-asan counts "${make[@]}" asan-system
    wait
}

# Fixed inputs only. A step builds what it needs beyond the prerequisite, so it can run alone. Cut a
# step in two when it takes more than half of its 20 minutes on two idle cores.
# long_forms SCRIPT...: a step for each line `# long NAME: VARIABLE=VALUE...` in their heads. The shell expands the values.
long_forms() {
    local script name variables
    while IFS=: read -r script name variables; do
        step "${name#'# long '}" counts bash -aec "$variables; exec bash $script"
    done < <(grep -H '^# long [a-z0-9-]*:' "$@")
}

# All that a folder of tests/system has beyond `make check`.
tier_subject() {
    local scripts=(tests/system/"$SUBJECT"/*.sh)
    be_strict
    prerequisite build "${locked[@]}" programs released
    ! grep -q '^# needs:' "${scripts[@]}" || step slow counts "${make[@]}" ONLY="$SUBJECT/*" system-beyond
    long_forms "${scripts[@]}"
}

tier_check_release() {
    local piece pieces=12
    local debian13=(tests/deploy/systems/root.sh debian13 --online)
    local with_dist=(sh -c "${debian13[*]}"' make dist &&
        BUILT=build/debian13/home/tester/consens/build exec "$@"' -)
    be_strict
    prerequisite build "${locked[@]}" programs explorers released
    step sim counts "${make[@]}" SEEDS=3000 sim
    step sim-starts counts build/release/sim --starts --seeds 1000
    step sim-promises counts build/release/sim --promises --seeds 1000
    step client-sim counts build/release/tests/unit/test_client_simulation 1 2000
    step system-slow counts "${make[@]}" 'EXCEPT=advice/*' system-slow
    step advice counts "${make[@]}" 'ONLY=advice/*' system-slow
    long_forms tests/system/*.sh tests/system/*/*.sh
    step models counts "${make[@]}" models
    step newer-nghttp2 counts tests/tools/newer_nghttp2.sh
    step lock-orders counts build/release/tests/unit/test_etcd_lock_orders 1 3000
    step robust counts "${make[@]}" ROBUST_SECONDS=300 SEED=2 SECURE=1 robust
    step etcd-files counts build/release/tests/unit/test_etcdfile_writer 1 2000
    step kubernetes counts "${make[@]}" PARTS=run kubernetes
    step kubernetes-large counts "${make[@]}" PARTS=large kubernetes # needs 10 GB of memory
    for piece in kill hang power disk full restart; do
        step "programs-$piece" counts "${make[@]}" ROWS= FAULTS="$piece-*" real-programs
    done
    step upgrade-at-work counts tests/deploy/kubernetes/upgrade.sh
    step large-restore counts build/release/tests/unit/test_etcdfile_memory 2000
    step move-at-work counts tests/deploy/kubernetes/move.sh
    step control-plane counts tests/deploy/kubernetes/control_plane.sh test secrets
    step control-plane-encrypted counts tests/deploy/kubernetes/control_plane.sh test all
    step kubeadm counts tests/deploy/kubernetes/kubeadm.sh
    step chart counts tests/deploy/containers/helm.sh files life
    step chart-guard counts tests/deploy/containers/helm.sh guard
    step chart-released counts tests/deploy/containers/helm.sh released
    step chart-rescue counts tests/deploy/containers/helm.sh rescue
    step dockerfile counts tests/deploy/containers/dockerfile.sh
    step dockerfile-static counts tests/deploy/containers/dockerfile.sh static
    step mistakes-a-to-h counts "${make[@]}" TRIES=10 ONLY='[a-h]*' mistakes
    step mistakes-i-to-z counts "${make[@]}" TRIES=10 ONLY='[i-z]*' mistakes
    step ui counts "${make[@]}" ui
    step proxies counts tests/ui/run.sh proxies
    step flood counts "${make[@]}" FLOOD_SECONDS=60 flood

    step dist-archives counts "${with_dist[@]}" tests/deploy/dist_archives.sh
    step dist-again-amd64 counts "${with_dist[@]}" "${debian13[@]}" sudo tests/deploy/dist_again.sh amd64
    step dist-again-arm64 counts "${with_dist[@]}" "${debian13[@]}" sudo tests/deploy/dist_again.sh arm64
    step dist-hosts counts "${with_dist[@]}" tests/deploy/dist_hosts.sh
    step dist-old-kernel counts "${with_dist[@]}" tests/deploy/dist_old_kernel.sh
    step dist-arm64 counts "${with_dist[@]}" tests/deploy/dist_arm64.sh
    step dist-speed counts "${with_dist[@]}" tests/deploy/dist_speed.sh
    step dist-system counts "${with_dist[@]}" tests/deploy/dist_system.sh system
    step dist-system-full counts "${with_dist[@]}" tests/deploy/dist_system.sh system-full
    step dist-system-slow counts "${with_dist[@]}" tests/deploy/dist_system.sh system-slow

    step build-arm64 counts "${debian13[@]}" sh -c 'config/deps.sh run check arm64 && tests/tools/cross.sh'
    step build-clang plain "${make[@]}" CC="$(command -v clang-22 || echo clang)" VARIANT=debug program
    step build-deb counts tests/deploy/packages/build.sh
    step upgrade-deb counts tests/deploy/packages/upgrade.sh
    for piece in package timer swap compose memory power kubelet; do
        step "machine-$piece" counts "tests/deploy/$piece.sh"
    done
    step oldest-system counts tests/deploy/systems/readme.sh oldest
    step newest-system counts env CORES=64 tests/deploy/systems/readme.sh unstable
    step newest-compilers counts tests/deploy/systems/compilers.sh
    step one-core counts env CORES=1 tests/deploy/systems/readme.sh debian13
    step laptop counts tests/deploy/systems/laptop.sh
    step clang-tidy plain "${make[@]}" clang-tidy
    step cppcheck plain "${make[@]}" cppcheck

    step unit-asan counts "${make[@]}" VARIANT=asan EXCEPT="$slow" unit
    step unit-asan-slow counts "${make[@]}" VARIANT=asan ONLY="$slow" unit
    step sim-asan counts "${make[@]}" VARIANT=asan SEEDS=200 sim
    step tsan counts "${make[@]}" tsan-system
    step etcd-tsan counts env TEST_TIMEOUT=900 "${make[@]}" tsan-etcd
    # http_serve edits the settings of a running server between requests. The others have one thread, and take minutes.
    step unit-tsan counts env TEST_TIMEOUT=900 "${make[@]}" VARIANT=tsan unit \
        EXCEPT="http_serve $slow wal_base snapshot_reader snapshot_crash stale_crash"
    step cov plain "${make[@]}" cov

    # The tests of the tests.
    step liars counts "${make[@]}" chaos-liars
    step shrink counts tests/tools/shrink.sh 4 19
    step hashes counts tests/tools/hashes.sh 40
    step mutants-sim counts "${make[@]}" WHICH=sim mutants
    step mutants-monitor counts "${make[@]}" monitor-mutants
    step mutants-fuzz counts "${make[@]}" fuzz-mutants
    for ((piece = 1; piece <= pieces; piece++)); do
        step "mutants-$piece-of-$pieces" counts "${make[@]}" WHICH="$piece/$pieces" mutants
    done
}

# One round. The number is the seconds that a search usually takes on two cores. A finding prints
# the command as its replay, so the command names the seed.
tier_soak() {
    prerequisite build "${locked[@]}" programs
    search sim 160 make sim FIRST_SEED="$seed" SEEDS=800
    search sim-starts 120 build/release/sim --starts --first "$seed" --seeds 200
    search sim-promises 80 build/release/sim --promises --first "$seed" --seeds 200
    search chaos 80 make chaos MINUTES=1 SEED="$seed"
    search robust 80 make robust ROBUST_SECONDS=60 SEED="$seed"
    search lock-orders 35 build/release/tests/unit/test_etcd_lock_orders "$seed" 200
    search judge-auth 15 env SEED="$seed" REQUESTS=3000 bash tests/system/etcd/auth_judge.sh
    search judge 25 env SEED="$seed" REQUESTS=10000 bash tests/system/etcd/judge.sh
    search model 20 env SEED="$seed" REQUESTS=10000 bash tests/system/94_model.sh
    search rollback 25 env SEED="$seed" ROUNDS=30 bash tests/system/rollback/model.sh
    search erase 60 env SEED="$seed" ROUNDS=15 bash tests/system/times/erase_search.sh
    search client-sim 10 build/release/tests/unit/test_client_simulation "$seed" 100
    search lincheck 10 make lincheck SEED="$seed"
    search fuzz 130 make -j"${JOBS:-$(nproc)}" fuzz FUZZ_SECONDS=10
}

usage() {
    echo "usage: [MINUTES=N] check.sh [--list] test|check|check-full|check-release|soak [PATTERN...]" >&2
    exit 2
}

is_listing=
[ "${1:-}" != --list ] || { is_listing=1 && shift; }
[[ ${1:-} =~ ^(test|check|check-full|check-release|soak)$ && $minutes =~ ^[1-9][0-9]*$ ]] || usage
# System tests run build/consens, which only the release variant of a gcc writes.
[ "$1" = test ] || unset VARIANT
[ "$1" = test ] || [[ $1 = check && ${CC:-} != *clang* ]] || unset CC
# The disk space of a tier, in MB: for the build, and for the tests that run at once.
case $is_listing$1 in
1*) ;;
test) has_room "$1" 700 300 ;;
*) has_room "$1" 700 4000 ;;
esac || { echo '0 passed, 1 failed' && exit 1; }
if [ "$1" = check-release ] && [ -n "${SUBJECT:-}" ]; then
    [ -d "tests/system/$SUBJECT" ] || { echo "SUBJECT=$SUBJECT: tests/system has no such folder" >&2 && exit 2; }
    set -- subject "${@:2}" # it keeps no stamps, because it follows a change
fi
case $is_listing$1 in
1*) list_tier "$@" ;;
check-release) resume_tier "$@" ;;
soak) search_tier soak $((minutes * 60)) "${@:2}" ;;
*) run_tier "$@" ;;
esac
