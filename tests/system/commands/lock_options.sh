#!/usr/bin/env bash
# `consens lock` with --every, --holders and --value, on a secure node, with a token for one prefix.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
. "$here/lib_secure.sh"
secure_cluster 1
is 'the node is ready' 0 $?
cd "$work" || exit
CONSENS_TOKEN=$("$consens" token add team --write t/ --config consens.cfg 2>out)
export CONSENS_TOKEN CONSENS_ENDPOINTS=tcp://127.0.0.1:$((ports[0] + 20000))

# job ID: runs until ID.stop exists. It takes one of three places.
cat >job <<'END'
for place in 1 2 3 none; do exec 9>"${1%%-*}.place$place"; flock -n 9 && break; done
echo "$place" >>"${1%%-*}.places"
echo "$CONSENS_FENCE" >"$1.fence"
touch "$1.started"
until test -e "$1.stop"; do sleep 0.05 9>&-; done
END
declare -A pid
hold() { # NAME-NUMBER [OPTION...]
    "$consens" lock "t/${1%%-*}" "${@:2}" -- sh job "$1" 2>"$1.err" &
    pid[$1]=$!
    helpers+=($!)
}
started() { for id; do until_true 20 test -e "$id.started" || return; done; }
stop() { touch "$1.stop" && wait "${pid[$1]}"; }
try() { { "$consens" lock "t/$1" --wait 0s "${@:2}" -- echo ran 2>&1; echo $?; } | paste -sd' '; }
keys() { "$consens" ls "t/$1" | paste -sd' '; }
waiting() { [ "$(field 0 requests_waiting)" = "$1" ]; }
seat_of() { sed 's/=.*//; s,%2F,/,g' "$1.fence"; }

# ---- --value
hold v-1 --value 10.0.0.1:80
started v-1
is 'an empty name is refused' 'consens lock: the name is empty; pass one such as locks/app' "$("$consens" lock '' -- true 2>&1)"
is 'a leader publishes its value' 10.0.0.1:80 "$("$consens" get t/v)"
is 'a rival with the same value loses' 'consens lock: t/v is held by 10.0.0.1:80 3' "$(try v --value 10.0.0.1:80)"
hold v-2 --value 10.0.0.1:80
hold v-3 --value 10.0.0.3:80
until_true 20 waiting 2
kill "${pid[v-2]}" && wait "${pid[v-2]}"
is '... and its withdrawal leaves the leader alone' '143 10.0.0.1:80' "$? $("$consens" get t/v)"
stop v-1
is 'which ends normally' 0 $?
started v-3
is 'the next leader replaces the value' 10.0.0.3:80 "$("$consens" get t/v)"
stop v-3
is 'no key remains' '' "$(keys v)"

# ---- holders that are broken or fail. Their successors take seconds, and are checked last.
for id in del-{1,2,3} name-{1,2,3}; do hold "$id" --holders 3; done
for id in hang-{1,2,3}; do hold "$id" --holders 3 --ttl 4s; done
started del-{1,2,3} name-{1,2,3} hang-{1,2,3}
is 'three holders run at once' 0 $?
hold del-4 --holders 3
for id in hang-{4,5}; do hold "$id" --holders 3 --ttl 4s; done
"$consens" lock t/name -- true &
plain=$!
helpers+=("$plain")
until_true 20 waiting 4
is 'the others wait in blocking requests' 0 $?
for key in "$(seat_of del-1)" t/name; do
    is 'a team can neither delete nor break a seat or its semaphore' '3 6' \
        "$({ "$consens" del "$key"; echo $?; "$consens" del "$key" --break-lock; echo $?; } 2>out | xargs)"
    env -u CONSENS_TOKEN "$consens" del "$key" --break-lock --config consens.cfg --quiet
done
kill -STOP "${pid[hang-1]}"
{ kill -KILL "${pid[hang-2]}" && wait "${pid[hang-2]}"; } 2>out

# ---- --holders
for id in s-{1,2}; do hold "$id" --holders 2 --value "$id"; done
started s-{1,2}
is 'a third finds no seat' 'consens lock: t/s is held by up to 2 holders, TTL 30000 ms 3' "$(try s --holders 2)"
like 'nor does a plain lock pass' 'is held by up to 2 holders.* 3$' "$(try s)"
is 'each seat has its value' 's-1 s-2' "$("$consens" get "$(seat_of s-1)") $("$consens" get "$(seat_of s-2)")"
stop s-2
is 'a released seat is free at once' 'ran 0' "$(try s --holders 2)"
like 'its fencing token is void' '^3$' "$("$consens" put t/x 1 --fence "$(<s-2.fence)" 2>out; echo $?)"
like 'other settings cannot join' 'another --holders or --ttl.* 3$' "$(try s --holders 3)"
like '... nor another TTL' 'another --holders or --ttl.* 3$' "$(try s --holders 2 --ttl 9s)"
like '... also in JSON' '"precondition_failed"' "$(try s --holders 3 --json)"
for id in s-{3,4,5}; do hold "$id" --holders 3; done
for id in s-{3,4,5}; do until_true 20 grep -q another "$id.err"; done
stop s-1
started s-{3,4,5}
is 'all that waited with a new number start once the old holders have ended' 0 $?
for id in s-{3,4,5}; do stop "$id"; done
is 'the last holder leaves no key' '' "$(keys s)"
is 'a job writes with its fencing token' created "$("$consens" lock t/s --holders 2 -- "$consens" put t/x 1)"
like 'nesting is refused' 'would deadlock' "$("$consens" lock t/s --holders 2 -- "$consens" lock t/s -- true 2>&1)"

crowd=()
for _ in {1..24}; do
    "$consens" lock t/many --holders 3 -- sh -c 'echo 1; sleep 0.05; echo -1' >>many.log 2>&1 &
    crowd+=($!)
done
wait "${crowd[@]}"
like 'each job of a crowd runs, with at most two others' '^48 [123]$' \
    "$(awk '{ sum += $1; most = sum > most ? sum : most } END { print NR, most }' many.log)$(keys many)"

"$consens" put t/password secret --quiet
is 'a log does not get the value of an ordinary key' 'consens lock: t/password is held 3' "$(try password)"

like 'a value cannot pass for a semaphore' 'another --value 2$' "$(try m --value 'up to 2 holders, TTL 30000 ms')"

# ---- --every. The periods are long, so that none ends during the test.
is 'a failure is not recorded' 7 "$("$consens" lock t/e --every 365d -- sh -c 'exit 7'; echo $?)"
"$consens" lock t/e --every 365d -- sh -c 'exec 9>e.place; flock 9; sleep 20 & exit 7' >out
is '... and leaves no process that would run beside the next attempt' '7 free' "$? $(flock -n e.place echo free)"
"$consens" lock t/e --every 365d -- sh -c 'trap "exit 0" TERM; touch e.started; while :; do sleep 0.05; done' &
helpers+=($!)
started e && kill $! && wait $!
is 'nor is a job that was told to stop' '0 t/e.last 0000000000' "$? $(keys e) $("$consens" get t/e.last)"
crowd=()
for _ in 1 2 3 4 5; do
    "$consens" lock t/e --every 365d -- echo ran >>e.runs 2>>e.err &
    crowd+=($!)
done
wait "${crowd[@]}"
is 'of five machines, one runs the job' 'ran 4' "$(<e.runs) $(grep -c '^consens lock: t/e already ran at 20' e.err)"
mkdir conf && echo 1 >conf/a
"$consens" lock t/p/job --every 365d -- "$consens" apply t/p/ conf --yes &>out
"$consens" apply t/p/ conf --yes &>out
like 'apply keeps the record' 'already ran.* 0$' "$(try p/job --every 365d)"
hold e-1
started e-1
like 'a late machine needs no lock to learn that' 'already ran.* 0$' "$(try e --every 365d)"
stop e-1
ran_ago() { "$consens" put t/e.last $((EPOCHSECONDS - $1)) --quiet; }
ran_ago 5
like 'a changed period counts from the same record' 'already ran.* 0 ran 0$' "$(try e --every 365d) $(try e --every 2s)"
ran_ago -3000
like 'a clock that is a little ahead is believed' 'already ran.* 0$' "$(try e --every 1h)"
ran_ago -4000
like 'one that is far ahead is reported' "ahead of this machine's clock.* 3$" "$(try e --every 1h)"
"$consens" put t/e.last text --quiet
like "another program's key is left alone" 'no Unix time.* 3 text$' "$(try e --every 1h) $("$consens" get t/e.last)"
hold long-1 --every 1s
started long-1
is_after() { ((EPOCHSECONDS > $1)); }
until_true 5 is_after "$EPOCHSECONDS"
hold long-2 --every 1s
stop long-1
started long-2
is 'a job that runs past its period does not use up the next' 0 $?
stop long-2

for options in '--every 1h --holders 2' '--every 1500ms' '--every 0s' '--holders 0' '--holders 1001' '--value='; do
    # shellcheck disable=SC2086
    like "$options is refused" '^consens lock: .* 2$' "$(try bad $options)"
done

# ---- the successors
started del-4 hang-{4,5}
is 'the seats of broken, suspended and killed holders are taken again' 0 $?
is '... the last two only after their jobs have ended' '' "$(grep none hang.places)"
wait "${pid[del-1]}"
is 'the holder of a broken seat says so' '3 consens lock: t/del was lost; terminating the command' "$? $(<del-1.err)"
wait "$plain"
is 'a broken semaphore passes to a plain lock' 0 $?
for id in name-{1,2,3}; do wait "${pid[$id]}"; echo $?; done >out
is '... and its holders end and leave their seats' '3 3 3 ' "$(xargs <out) $(keys name)"
kill -CONT "${pid[hang-1]}" && wait "${pid[hang-1]}"
is 'the suspended holder has lost its seat' 3 $?
for id in del-{2,3,4} hang-{3,4,5}; do stop "$id" || echo "$id"; done >out
is 'the other holders were not disturbed' '' "$(cat out)$(keys del)$(keys hang)"
