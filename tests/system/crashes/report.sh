#!/usr/bin/env bash
# A fatal signal in any thread leaves one line with the stack, and then ends the node, whatever its stderr does.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/lib_crash.sh
. "$here/lib_crash.sh"
cd "$work" || exit 1
free_ports 1
node=(env PORT="${ports[0]}" "$consens" server)
signal_node() { await_ready && signal_threads "$1" "$(thread_named engine)"; await_end; }
stop() { kill "$(<pid)" 2>/dev/null; await_end; }
logs_once() { is "$1" "$2 1" "$ending $(grep -c "event=crash signal=$2 " <<<"$report")"; } # WHAT SIGNAL

if grep -qE '__[at]san_init' "$consens"; then
    launch open env ASAN_OPTIONS= TSAN_OPTIONS= "${node[@]}"
    signal_node SIGSEGV
    like 'a sanitizer keeps its handler' 'Sanitizer:DEADLYSIGNAL' "$(<node-0.log)"
    is 'and the node adds no report' '' "$report"
    rm node-0.log
    exit
fi

# ---- signals from outside
check_function_names "$consens"
release=$("$consens" version | grep -oE '[0-9]+\.[0-9]+\.[0-9]+' | head -n 1)
like 'the line has the form of the log, and nothing but names and offsets' \
    "^[0-9-]{10}T[0-9:]{8}\.[0-9]{3}Z error event=crash signal=SIGSEGV sent_by_pid=[0-9]+ thread=engine \
version=$release build=[0-9a-f]* stack=\"([A-Za-z0-9_.+-]+@0x[0-9a-f]{1,7} ?)+\"$" "$report"
for signal in SIGBUS SIGFPE SIGILL SIGABRT SIGTRAP SIGSYS; do
    launch open "${node[@]}"
    signal_node $signal
    logs_once "$signal is reported, and ends the node" $signal
done
for kind in closed broken full full-nonblocking; do
    launch $kind "${node[@]}"
    signal_node SIGBUS
    is "stderr is $kind: the node still ends by its signal" SIGBUS "$ending"
done

launch open env JOURNAL_STREAM="$(stat -c %d:%i node-0.log)" "${node[@]}"
signal_node SIGSEGV
like 'the journal gets the priority of an error' '^<3>[0-9]{4}-' "$report"

launch open "$consens" etcd --name m1 --listen-client-urls "$(url 0)" --advertise-client-urls "$(url 0)" \
    --listen-peer-urls "http://127.0.0.1:$((ports[0] + 10000))"
until_true 30 curl -fso /dev/null "$(url 0)/health" && pid=$(<pid) && signal_threads SIGSEGV "$pid" && await_end
like 'consens etcd reports a fault of its main thread, with the name of the node' '^SIGSEGV .* m1 event=crash .* server_run@' "$ending $report"

launch open "$consens" dev 1 --port "${ports[0]}"
await_ready && pid=$(pgrep -P "$pid") && signal_threads SIGSEGV "$(thread_named wal)"
until_true 20 grep -q 'killed by signal 11' node-0.log && stop
like 'consens dev shows the report of a node' '^n1 \| .*event=crash .*thread=wal .*log_thread_run@' "$report"

can_preload || exit 0

# ---- real faults
# shellcheck disable=SC2034 # for lib.sh
plants_faults=yes
"${CC:-gcc}" -O0 -fno-omit-frame-pointer -fno-stack-protector -shared -fPIC -o plant.so "$here/crashes/plant.c" || exit 1
plant() { launch open env LD_PRELOAD="$work/plant.so" FAULT="$1" "${node[@]}" && await_ready; }
commit() { # FAULT THREAD...
    local name threads=()
    plant "$1"
    for name in "${@:2}"; do threads+=("$(thread_named "$name")"); done
    signal_threads SIGSYS "${threads[@]}"
    await_end
}
commit null engine
logs_once 'a write to NULL is reported without an allocation or a mutex' SIGSEGV
like 'its stack leads from the fault to the start of the thread' 'SIGSEGV thread=engine .*stack="plant.so@.* run_engine@' "$report"
is 'addr2line finds the fault in its library' commit \
    "$(addr2line -fe plant.so "$(grep -oP 'stack="plant.so@\K\w+' <<<"$report")" | head -n 1)"
commit bus wal
logs_once 'so is a write past the end of a mapped file' SIGBUS
commit abort wal
logs_once 'and an abort' SIGABRT
commit memory wal
is 'but an abort for lack of memory is no crash' 'exit 71, no report' "$ending, ${report:-no report}"
commit call engine
logs_once 'a call of NULL is reported' SIGSEGV
like 'with its callers' 'stack="\? plant.so@.* run_engine@' "$report"
commit smash engine
logs_once 'so is a smashed stack' SIGSEGV
like 'as far as it is intact, and without the bytes that overwrote it' 'stack="plant.so@0x[0-9a-f]+( \?)?"$' "$report"
commit locks engine
logs_once "and a fault while another thread keeps the locks of the loader and of stderr" SIGSEGV
commit twice engine wal
logs_once 'two faults at once give one report' SIGSEGV
like 'which is complete' ' (run_engine|log_thread_run)@.*"$' "$report"

# ---- every thread of a secure node with the etcd port
# shellcheck source=tests/system/lib_secure.sh
. "$here/lib_secure.sh"
rm -rf consens-data*
secure_init 1 && with_etcd
mark_bootstrap consens-data
node=(env CONSENS_ETCD="$(etcd_address 0)" CONSENS_THREADS=2 "$consens" server --config consens.cfg --node n1)
plant none
fatal=0
for signal in SEGV BUS FPE ILL ABRT TRAP SYS; do fatal=$((fatal | 1 << ($(kill -l $signal) - 1))); done
# Threads for single tasks come and go meanwhile. A new one has its creator's mask until it first runs.
has_no_blocking_thread() {
    local thread mask
    blocking=
    for thread in "/proc/$pid/task/"*; do
        mask=$(grep -soP '^SigBlk:\t\K.*' "$thread/status") && ((0x$mask & fatal)) && blocking+=" $(cat "$thread/comm")"
    done
    [ -z "$blocking" ] && [ -n "$(thread_named grpc)" ]
}
have_all_stacks() {
    local thread
    without=
    for thread in "${threads[@]}"; do
        grep -q "^probed=$thread stack=0x" node-0.log || without+=$(cat "/proc/$pid/task/$thread/comm" 2>/dev/null)
    done
    [ -z "$without" ]
}
until_true 20 has_no_blocking_thread
mapfile -t threads < <(ls "/proc/$pid/task")
is "none of the ${#threads[@]} threads blocks a fatal signal" '' "$blocking"
signal_threads SIGSYS "${threads[@]}"
until_true 20 have_all_stacks
is 'each has an alternate stack' '' "$without"
for name in ZMQbg/IO/0 ZMQbg/Reaper civetweb-worker grpc log; do like "they include $name" . "$(thread_named $name)"; done
stop
for name in ZMQbg/IO/0 ZMQbg/Reaper civetweb-worker log engine; do
    commit overflow $name
    like "a stack overflow in $name" "^SIGSEGV .* thread=$name .*stack=\"(plant.so@0x[0-9a-f]+ ?){20,}\"$" "$ending $report"
done
