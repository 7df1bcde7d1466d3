#!/usr/bin/env bash
# The same commands and requests go to the last release and to this build, and the earlier commands to this build's
# nodes. Each difference in exit codes, statuses, fields or output must be listed in tests/released/same.
# needs: releases
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
same=$here/../released/same
release=$("$here/../released/last.sh" version)
earlier=$("$here/../released/last.sh" program) || exit 1

# The runs of each script. `mixed` has the commands of the last release, and the nodes of this build.
declare -A programs=([earlier]=$earlier [mixed]=$earlier [current]=$consens) runs=()
for script in offline http etcd msgpack data; do runs[$script]='earlier current'; done
for script in commands secure cluster users usage undo history; do runs[$script]='earlier mixed current'; done
scripts=("${!runs[@]}")
cd "$work" || exit 1
free_ports $((5 * ${#scripts[@]}))

# All runs of a script get the same ports and the same directory, so they follow each other.
record() { # script, ports
    local run server
    for run in ${runs[$1]}; do
        mkdir -p "$run"
        server=consens
        [[ $run != mixed ]] || server=$consens
        "$same/record.py" "${programs[$run]}" "$work/$1" "$2" "$same/$1.txt" "$server" >"$run/$1" || return
    done
}
for i in "${!scripts[@]}"; do
    record "${scripts[i]}" "$(IFS=, && echo "${ports[*]:5*i:5}")" &
    helpers+=($!)
done
for i in "${!scripts[@]}"; do
    wait "${helpers[i]}"
    is "${scripts[i]}.txt runs on ${runs[${scripts[i]}]}" 0 $?
done
[ "$failed" = 0 ] || exit 1

compare() { # WHAT LIST EARLIER CURRENT [OTHER-LIST...]
    "$same/compare.py" "${@:2}"
    is "$1: all differences are on the lists" 0 $?
}
compare "since $release" "$same/since-last.txt" earlier current
compare "$release's commands" "$same/commands-of-last.txt" earlier mixed "$same/since-last.txt"

# Each command of the help, and each subcommand of its usage lines, such as `member rm|promote`.
subcommands() { # program
    local command
    for command in $("$1" help | sed '/^Quick start/,$d' | grep -oP '^  \K[a-z]+'); do
        echo "$command"
        "$1" help "$command" | grep -oP "^(usage:| {6}) consens $command \\K[a-z|]+" | tr '|' '\n' | sed "s/^/$command /"
    done
}
subcommands "$earlier" >all
like "$release has $(wc -l <all) commands and subcommands" '^member demote$' "$(<all)"
is "... and each has run against this build's nodes, or needs none" '' "$(while read -r command; do
    grep -qE "^ \"~?\\$ .*consens ${command}[ \"]" mixed/* earlier/offline || echo "$command"
done <all)"

# notices WHAT SCRIPT SED: the comparison fails once this edit is made to the results.
notices() {
    rm -rf edited && cp -r current edited && sed -i "$3" "edited/$2"
    like "the comparison notices $1" "^changed :: $2: " \
        "$("$same/compare.py" "$same/since-last.txt" earlier edited)"
}
notices 'another exit code' commands 's/"exit": 3/"exit": 4/'
notices 'another escape in the output of watch' commands 's/a\\\\x20b/a b/'
notices 'another status' http 's/"status": 412/"status": 409/'
notices 'a missing field' etcd '/"create_revision"/d'
notices 'a renamed field' msgpack 's/"retryable":/"new":/'
rm -rf edited && cp -r current edited && sed -i 's/"retryable":/"new": 1, &/' edited/msgpack
is 'it accepts a new field' '' "$("$same/compare.py" "$same/since-last.txt" earlier edited)"
