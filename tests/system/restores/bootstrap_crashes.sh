#!/usr/bin/env bash
# An order that loses its command or a node at any point is finished by repeating it, and never acts later by itself (C11).
# Each of ROUNDS rounds (4) kills at a moment that follows from SEED.
# needs: time; quicker: `sim --starts`
# long bootstrap-crashes: ROUNDS=60
# shellcheck source=tests/system/restores/lib_orders.sh
. "$(dirname "$0")/lib_orders.sh"
RANDOM=${SEED:-1}
has_no_backup() { [ -z "$(find consens-data -name uploaded-backup -o -name restored-from)" ]; }
has_restored() { [ -e "consens-data/n$1/restored-from" ]; }

up 0 1 2
bootstrap_cluster
head -c 1000000 /dev/urandom >large
for i in 1 2 3 4 5 6 7 8; do "$consens" put "large$i" --file large >out; done
"$consens" snapshot save backup >out
issued=$(revision_of_write)

wipe 0 1 2
up 0 1
CONSENS_LIMITS_VALUE=100 start 2 # so that its upload takes minutes
"$consens" bootstrap --from backup >out 2>&1 &
ordering=$!
until_true 30 has_restored 1 && until_true 30 has_restored 2
like 'a second, different order is refused meanwhile' '^4 .*has the order of another' "$(order --wait 2s)"
kill -9 $ordering
wait $ordering 2>/dev/null
until_true 30 has_no_backup && waits 0
is 'without its command, a restore is discarded' 0 $?

for round in $(seq "${ROUNDS:-4}"); do
    options=(--from backup) victim=$((RANDOM % 3)) delay=0.$(printf %03d $((RANDOM % 600)))
    [ $((round % 4)) != 0 ] || options=() delay=0.0${delay#0.}
    wipe 0 1 2
    up 0 1 2
    for i in 0 1 2; do waits $i; done
    "$consens" bootstrap "${options[@]}" >out 2>&1 &
    ordering=$!
    nap "$delay"
    kill -9 $ordering 2>/dev/null
    down $victim
    wait $ordering 2>/dev/null
    up $victim
    what="bootstrap ${options[*]} and n$((victim + 1)) are killed after $delay s"
    like "$what: a repetition finishes" '^0 ' "$(order "${options[@]}")"
    is "$what: one cluster" 1 "$(for i in 0 1 2; do field $i cluster_id; echo; done | sort -u | grep -c .)"
    if [ ${#options[@]} != 0 ]; then
        is "$what: with the keys" "$(md5sum <large)" "$(at $victim get large8 --local | md5sum)"
        next=$(revision_of_write)
        below "$what: and new revisions" "$next" "$issued"
        issued=$next
    fi
done
