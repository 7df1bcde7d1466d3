#!/usr/bin/env bash
# Reads at a time and `consens history` on one node, and the file that carries the times over a restart.
# shellcheck source=tests/system/times/lib.sh
. "$(dirname "$0")/lib.sh"
free_ports 1
run() { start 0 CONSENS_DATA="$work/$1" && until_true 30 all_ready; }
run data
on 0 put app/a 1 --quiet
on 0 put app/color blue --quiet
blue=$(mark 0)
on 0 put app/color $'re\nd' --quiet
on 0 put app/later 1 --quiet
on 0 del app/color --quiet
on 0 put app/color green --quiet
green=$(mark 0)

is 'get prints only the value' blue "$(on 0 get app/color --at "$blue" 2>err)"
is '... and the time and the revision on stderr' "consens get: $blue is revision 2" "$(head -n 1 err)"
like '... and a warning with the writes to that key that came next' 'BEFORE any write.*: --revision 3(, --revision 5|$)' "$(cat err)"
is '... but none for another key' "0: consens get: $blue is revision 2 1" "$(outcome on 0 get app/a --at "$blue" --local)"
like 'rollback warns too' 'BEFORE any write.*: --revision 3' "$(outcome on 0 rollback app/ --at "$blue")"
is 'ls lacks a later key' 'app/a app/color' "$(on 0 ls app/ --at "$blue" 2>err | xargs)"
is 'export equals that of the revision' "$(on 0 export --revision 2)" "$(on 0 export --at "$blue" 2>err)"
like 'a later key is not found' '^1: .*not_found' "$(outcome on 0 get app/later --at "$blue")"
india=$(TZ=IST-5:30 date -d "$blue" +%FT%T)
is 'a time is local' "0: consens get: $india+05:30 is revision 2 1" \
    "$(TZ=IST-5:30 outcome on 0 get app/a --at "${india/T/ }")"
like 'an age before the start is refused, with the earliest time' \
    "^4: .*not on this node's record, which begins at $(field 0 history_since)\\. Name that" "$(outcome on 0 ls --at 1h30m)"
like 'so is the future' '^2: .*in the future.*yesterday' "$(outcome on 0 ls --at '2999-01-01 00:00')"
like '... a bad time' '^2: .*is invalid' "$(outcome on 0 ls --at 25:00)"
like '... and a revision beside it' '^2: .*either --at or --revision' "$(outcome on 0 ls --at 1s --revision 1)"

for time in "$blue" "$india+05:30" "$india.999%2B05:30"; do
    is "HTTP takes $time" blue "$(get 0 app/color "?at=$time")"
done
for query in "at=$india" at=10m at=1 "at=$blue&revision=1"; do
    is "HTTP refuses $query" 400 "$(code "$(url 0)/app/color?$query")"
done
like 'the next page names the revision' 'Link: </app/\?limit=1&revision=2&after' "$(curl -si "$(url 0)/app/?at=$blue&limit=1")"
like 'the JSON form takes a time' '"blue"' \
    "$(curl -s "$(url 0)/-/json/get" -H 'Content-Type: application/json' -d "{\"key\":\"app/color\",\"at\":\"$blue\"}")"

is 'history lists each change' '6 put green|5 deleted|3 put re\nd|2 put blue|' "$(on 0 history app/color | cut -f1,3- | tr '\t\n' ' |')"
# On a loaded machine, the marks can be several seconds apart. One of those may be a gap, whose times are rightly unknown.
seconds=$blue
for ((second = $(date -d "$blue" +%s) + 1; second < $(date -d "$green" +%s); second++)); do
    seconds+="|$(utc "$second")|null"
done
like '... with its time' "^($seconds)\$" "$(on 0 history app/color --limit 1 --json | jq -r .time)"
is '... also none' '1: consens history: the key has never existed' "$(outcome on 0 history nothing)"

stop 0
run data
is 'a restart keeps the times' 'blue green' "$(get 0 app/color "?at=$blue") $(get 0 app/color "?at=$green")"
like 'a terminal shows the reach' 'History here: back to revision 1, by time to 2' \
    "$(/usr/bin/python3 -c 'import pty, sys; pty.spawn(sys.argv[1:])' "$consens" status --endpoints "$(url 0)" </dev/null)"
on 0 snapshot save backup >err 2>&1
stop 0
PORT=${ports[0]} "$consens" snapshot restore backup --data restored >err 2>&1
cp data/times restored/
run restored
like 'the file is void after a restore' "^green .*not on this node's record" "$(get 0 app/color) $(get 0 app/color "?at=$green")"
stop 0
printf damage | dd of=data/times bs=1 seek=40 conv=notrunc status=none
run data
like 'a damaged file is ignored' "^green .*not on this node's record" "$(get 0 app/color) $(get 0 app/color "?at=$green")"
is '... each with a warning' 2 "$(grep -c event=times_ignored node-0.log)"
