# lib_apply.sh: helpers for the tests of apply. Source it after lib.sh.
# shellcheck shell=bash disable=SC2154 # lib.sh sets here and work
# shellcheck source=tests/system/deliver/lib_deliver.sh
. "$here/deliver/lib_deliver.sh"

# run ARGUMENT...: prints the exit code of `apply` and its lines, joined by "|". Its messages are in $work/err.
run() {
    local out
    out=$(consens apply "$@" 2>"$work/err")
    echo "$? ${out//$'\n'/|}"
}

revision() { consens ls --count --json | jq .revision; }
# Runs the last line of the messages.
follow() {
    local line
    line=$(tail -n 1 "$work/err")
    eval "$line" 2>"$work/err"
}

# refused WHAT CODE PATTERN ARGUMENT...: `apply --yes` exits with CODE, says PATTERN, and writes nothing.
refused() {
    local before result
    before=$(field 0 revision)
    result=$(run --yes "${@:4}")
    like "$1" "^$2 $before .*$3" "${result%% *} $(field 0 revision) $(tr '\n' ' ' <"$work/err")"
}

# files DIR NAME=TEXT...
files() {
    local file
    for file in "${@:2}"; do
        file=$1/$file
        [[ -d ${file%/*} ]] || mkdir -p "${file%/*}"
        printf %s "${file#*=}" >"${file%%=*}"
    done
}
