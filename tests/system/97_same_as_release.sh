#!/usr/bin/env bash
# The same commands and requests go to release 0.5.0 and to this build (tests/released/same). Each difference in
# exit codes, statuses, fields or output must be listed in tests/released/same/differences.txt.
# EARLIER=PROGRAM names a build of 0.5.0, if there is one already.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/lib.sh"
same=$here/../released/same
earlier=${EARLIER:-$("$here/../released/build.sh" 4ccf815)} || exit 1
scripts=(commands offline http etcd msgpack secure cluster data)
cd "$work" || exit 1
mkdir earlier current
free_ports $((5 * ${#scripts[@]}))

# Both releases get the same ports and the same directory, so they run one after the other.
record_both() { # script, ports
    "$same/record.py" "$earlier" "$work/$1" "$2" "$same/$1.txt" >"earlier/$1" &&
        "$same/record.py" "$consens" "$work/$1" "$2" "$same/$1.txt" >"current/$1"
}
for i in "${!scripts[@]}"; do
    record_both "${scripts[i]}" "$(IFS=, && echo "${ports[*]:5*i:5}")" &
    helpers+=($!)
done
for i in "${!scripts[@]}"; do
    wait "${helpers[i]}"
    is "both releases run ${scripts[i]}.txt" 0 $?
done
[ "$failed" = 0 ] || exit 1

count=$(cat earlier/* | grep -c '^ "')
"$same/compare.py" "$same/differences.txt" earlier current
is "all differences in $count results are on the list" 0 $?

is 'the scripts run every command of 0.5.0' '' "$("$earlier" help | sed '/^Quick start/,$d' | grep -oP '^  \K[a-z]+' |
    while read -r command; do grep -qE "^~?\\$ .*consens $command( |$)" "$same"/*.txt || echo "$command"; done)"

# notices WHAT SCRIPT SED: the comparison fails once this edit is made to the results.
notices() {
    rm -rf edited && cp -r current edited && sed -i "$3" "edited/$2"
    like "the comparison notices $1" "^(changed|added) :: $2: " "$("$same/compare.py" "$same/differences.txt" earlier edited)"
}
notices 'another exit code' commands 's/"exit": 3/"exit": 4/'
notices 'another escape in the output of watch' commands 's/a\\\\x20b/a b/'
notices 'another status' http 's/"status": 412/"status": 409/'
notices 'a missing field' etcd '/"create_revision"/d'
notices 'a new field' msgpack 's/"retryable":/"new": 1, &/'
