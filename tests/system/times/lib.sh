# lib.sh: shared by the tests of reads at a time.
# shellcheck source=tests/system/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"
export TZ=UTC
unset CONSENS_ENDPOINTS CONSENS_DISCOVERY
cd "$work" || exit 1

on() { "$consens" "${@:2}" --endpoints "$(url "$1")"; } # node, command...
# outcome COMMAND...: its exit code and all that it prints, on one line.
outcome() {
    local out
    out=$("$@" 2>&1)
    echo "$?: ${out//$'\n'/ }"
}
utc() { date -d "@$1" +%FT%TZ; }
has_come() { [ "$(now_ms)" -ge $(($1 * 1000)) ]; }
stop() { kill -TERM "${pids[$1]}" && wait "${pids[$1]}"; }

next_second_is_recorded() {
    local i
    second=$(($(now_ms) / 1000 + 1))
    until_true 5 has_come $second
    for i; do
        [ "$(get "$i" '' "?at=$(utc $second)" | cksum)" = "$(get "$i" '' | cksum)" ] || return 1
        [ "$(get "$i" app/color "?at=$(utc $second)")" = "$(get "$i" app/color)" ] || return 1
    done
}
# mark NODE...: waits for a second at which these nodes have the present state on record, and prints it. A node that
# a loaded machine has stalled rightly leaves a gap.
mark() {
    local second
    until_true 30 next_second_is_recorded "$@" && utc "$second"
}

status() { curl -sS -m 10 "$(url "$1")/-/status" | jq -r "$2"; } # node, filter
has_compacted() { [ "$(status "$1" '.disk.snapshot_slot // 0')" -ge "$2" ]; }
back_up() { # waits until the log continues from the backup's snapshot
    local slot
    slot=$(field "$1" applied)
    curl -sS -m 30 -o /dev/null "$(url "$1")/-/snapshot" && until_true 30 has_compacted "$1" "$slot"
}
