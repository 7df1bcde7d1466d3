# lib_crash.sh: makes nodes crash. Source it after lib.sh. The process under test is node 0.
# shellcheck shell=bash disable=SC2154,SC2034 # lib.sh sets work, here and ports

launch() { # KIND-OF-STDERR COMMAND...: in $work, through processes.py
    rm -f "$work/pid" "$work/ending"
    spawn_with_new_log 0 env -C "$work" CONSENS_LOG_SEGMENT=40M "$here/crashes/processes.py" run "$@"
}
await_ready() { until_true 30 is_ready 0 && pid=$(<"$work/pid"); }

# The oldest one, as /proc lists them in that order: a new thread has its creator's name until it sets its own.
thread_named() { find /proc/"$pid"/task -mindepth 1 -maxdepth 1 -printf '%p/comm\n' | xargs grep -lsx -- "$1" | sed -n 1p | cut -d / -f 5; }
signal_threads() { "$here/crashes/processes.py" signal "$pid" "$@"; } # NAME TID...

# await_end: sets $ending, such as `SIGSEGV` or `exit 71`, and $report.
await_end() {
    ending=$(until_true 20 test -e "$work/ending" && cat "$work/ending")
    kill_nine 0
    report=$(grep -a event=crash "$work/node-0.log")
}

# check_function_names PROGRAM [COMMAND...]: a fault in its engine gives a report with the names of functions.
# The command starts that program in another way.
check_function_names() {
    local ports offset command=("${@:2}")
    free_ports 1
    launch open env PORT="${ports[0]}" "${command[@]:-$1}" server
    await_ready && signal_threads SIGSEGV "$(thread_named engine)"
    await_end
    is 'a fault ends the node by its signal' SIGSEGV "$ending"
    like 'its report names functions' 'thread=engine .*[" ]run_engine@0x' "$report"
    offset=$(grep -oP 'run_engine@\K\w+' <<<"$report")
    like 'addr2line agrees' '^run_engine$' "$(addr2line -fie "$1" "${offset:-0}")"
    like 'the build ID is that of the file' " build=$(readelf -n "$1" | sed -n 's/.*Build ID: //p') " "$report"
}
