# lib_deliver.sh: one node, and conditions for the tests of sync and env. Source it after lib.sh.
# shellcheck shell=bash disable=SC2154 # lib.sh sets work, ports and consens
unset CONSENS_FENCE

# one_node [NAME=VALUE...]: starts it, and makes `consens` its client in $work.
one_node() {
    free_ports 1
    start 0 "$@"
    until_true 20 all_ready
    mkdir "$work/bin" && ln -s "$consens" "$work/bin/consens" && cd "$work" || exit 1
    export CONSENS_ENDPOINTS=tcp://127.0.0.1:$((ports[0] + 20000)) PATH=$work/bin:$PATH
}

set_key() { consens put "$1" --text "$2" --quiet; }
has() { grep -qsE -- "$2" "$1"; } # file, pattern
has_lines() { [ "$(grep -cs '' "$1")" = "$2" ]; }

# soon WHAT COMMAND...: one check, that the condition becomes true.
soon() {
    until_true 30 "${@:2}"
    is "$1" 0 $?
}

# background LOG ARGUMENT...: runs consens with its stderr in LOG, and sets $job.
background() {
    "$consens" "${@:2}" 2>"$1" &
    job=$!
    helpers+=("$job")
}

end_job() { # signal; sets $code
    kill "-$1" "$job"
    wait "$job" 2>/dev/null
    # shellcheck disable=SC2034
    code=$?
}
