# lib.sh: reach a state, read its message, follow it, and look for every acknowledged write (README.md).
# Node i of 0 to 5 has the name names[i] (ni), the file configs[i] (c.cfg), and its directory in roots[i] (d).
# shellcheck shell=bash source=tests/system/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"
cd "$work" || exit 1
free_ports 6
declare -a names=() configs=() roots=()
declare -A acknowledged=()
message=

# run_cases [NAME...]: the functions case_NAME, or all of them, each in an empty directory.
run_cases() {
    local name failed_before cases=("$@")
    [ $# -gt 0 ] || mapfile -t cases < <(compgen -A function case_)
    for name in "${cases[@]}"; do
        echo "---- ${name#case_}"
        names=(n{0..5}) configs=(c.cfg{,,,,,}) roots=(d{,,,,,}) acknowledged=() failed_before=$failed
        "case_${name#case_}"
        end "${!pids[@]}"
        is 'no sanitizer has reported' '' "$(grep -shE 'Sanitizer|runtime error: ' node-*.log)"
        [ "$failed" = "$failed_before" ] || tail -n 8 node-*.log
        rm -rf "${work:?}"/*
    done
}

# ---- nodes

consens() { timeout 60 "$consens" "$@"; } # also for the commands that a message prints
directory() { echo "${roots[$1]}/${names[$1]}"; }
at() { consens "${@:2}" --config "${configs[$1]}" --data "${roots[$1]}" --node "${names[$1]}"; } # NODE COMMAND...

list() { # NODE...: writes the file of the first one
    local i
    {
        printf 'cluster\n    node\n'
        for i; do node_entry "${names[i]}" "${ports[i]}"; done
        printf 'server\n    http\n        threads = 8\n    log\n        segment = 40M\n'
    } >"${configs[$1]}"
}

declare -a log_starts=()
begin() { # NODE... [--OPTION...]
    local i nodes=()
    while [[ ${1:-} == [0-9] ]]; do nodes+=("$1") && shift; done
    for i in "${nodes[@]}"; do
        touch "node-$i.log"
        log_starts[i]=$(stat -c %s "node-$i.log")
        spawn_node "$i" "$consens" server --config "${configs[i]}" --data "${roots[i]}" --node "${names[i]}" "$@"
    done
}
end() { local i; for i; do [ -z "${pids[i]:-}" ] || kill_nine "$i"; done; } 2>/dev/null
lose() { local i; end "$@" && for i; do rm -r "$(directory "$i")"; done; }
move_aside() { local i; end "$@" && for i; do [ ! -e "$(directory "$i")" ] || mv "$(directory "$i")" "$(mktemp -d aside.XXXX)"; done; }
has_ended() { ! kill -0 "${pids[$1]}" 2>/dev/null; }

await() { until_true 60 "$@"; }
ready() { local i; for i; do await is_ready "$i"; done; }
cluster() { list "$@" && begin "$@" && ready "$@" && ack "$1" "first-$1" && has_all "$@" && await_disks "$@"; } # NODE...

add_replica() { # NODE MEMBER: the node's file lists only itself
    configs[$1]=only-$1.cfg
    list "$1"
    begin "$1" --replica --join="$(url "$2")"
    ready "$1"
}

begin_waiting() { CONSENS_JOIN=only begin "$@"; } # NODE...: if it is empty, it waits as a node with a secret does
bootstrap() { consens bootstrap --config c.cfg "$@"; }

# ---- writes

takes() { [[ $(code -XPUT "$(url "$1")/$2" -d "value-of-$2.") == 20[01] ]]; }
ack() { # NODE KEY...
    local key
    for key in "${@:2}"; do await takes "$1" "$key" && acknowledged[$key]=1; done
}

has_all() { # NODE...: each serves every acknowledged write
    local i key missing
    for i; do
        ready "$i"
        missing=
        for key in "${!acknowledged[@]}"; do
            [ "$(get_until "$i" "$key")" = "value-of-$key." ] || missing+=" $key"
        done
        is "node $i has all ${#acknowledged[@]} writes" '' "$missing"
    done
}

stores_all() { has_all "$1" && await_disks "$1"; } # NODE: also on its disk

spoil() { # NODE KEY: damages the log where it holds that write
    local log offset
    log=$(directory "$1")/log-0000000001
    for offset in $(head -c 4M "$log" | grep -aboF "value-of-$2." | cut -d: -f1); do
        printf X | dd of="$log" bs=1 seek="$offset" conv=notrunc status=none
    done
}

# ---- messages: WORDS are plain text. `sees`, `exits` and `prints` set `message`.

says() { # WORDS...: they are in the message
    local words
    for words; do is "it says: $words" "$words" "$(grep -oF -m 1 -- "$words" <<<"$message" | head -n 1 | grep . || echo "$message")"; done
}
utterances() { # NODE: the texts of its status and readiness, and its log since its start
    { body_of "$1" /-/status && body_of "$1" /-/ready; } | sed 's/","/\n/g'
    echo
    tail -c "+$((${log_starts[$1]:-0} + 1))" "node-$1.log"
}
find_message() { message=$(utterances "$1" | grep -F -m 1 -- "$2"); }
sees() { # NODE WORDS...: all in one message
    until_true 40 find_message "$1" "$2" || message=$(field "$1" warnings)
    says "${@:2}"
}
exits() { await has_ended "$1" && end "$1" && sees "$@"; } # NODE WORDS...
prints() { message=$("${@:2}" 2>&1); says "$1"; }          # WORDS COMMAND...
waits_for() { # WORDS OPTION...: the command says so while it waits, and is then interrupted
    "$consens" bootstrap --config c.cfg "${@:2}" >waiting.log 2>&1 &
    until_true 40 grep -qF -- "$1" waiting.log
    kill $! && wait $!
    message=$(grep -F -m 1 -- "$1" waiting.log || cat waiting.log)
    says "$1"
}
first_to_log() { until_true 40 grep -lF -- "$1" node-?.log | head -n 1 | tr -dc 0-9; } # WORDS: prints a node

admits() { # WORDS KEY...: the message says so, and therefore these writes may be lost
    local key
    says "$1"
    for key in "${@:2}"; do unset "acknowledged[$key]"; done
}

# ---- steps that several messages share

save() { prints 'written to' at "$1" recover "saved-$1" "${@:2}" && echo "$message" >"saved-$1.txt"; } # NODE [OPTION]

# follow_reports NODE...: after `save` on each survivor, restores the newest on these nodes, as its report says.
follow_reports() {
    local newest
    newest=$(consens recover --newest saved-? | sed -n 's/^newest: //p')
    message=$(cat "$newest.txt")
    says 'consens recover --newest FILE' 'move their data directories aside' 'Restore the chosen file'
    move_aside "$@"
    (set -e && eval "$(grep '^  consens snapshot restore' <<<"$message")") >restores.log 2>&1
    is 'the printed commands succeed' 0 $?
    begin "$@"
}

back_up() { prints revision consens snapshot save "saved-$1" --endpoints "$(url "$1")"; } # NODE

carry_over() { # FILE NODE: writes the keys of the backup that the node's cluster lacks
    ready "$2"
    consens export --from "$1" 2>export.log | consens import --if-absent --endpoints "$(url "$2")" >import.log 2>&1
    is "the keys of $1 are imported" '0 0' "${PIPESTATUS[*]}"
}

keys_of_backup() { consens export --from "$1" | sed 's/, "export":"[^"]*"//'; }
differ_in() { # FILE FILE KEYS: the exports of two backups
    is 'the comparison shows the writes of each side' "$3" \
        "$(diff <(keys_of_backup "$1") <(keys_of_backup "$2") | grep '^[<>]' | cut -d'"' -f4 | sort | xargs)"
}
