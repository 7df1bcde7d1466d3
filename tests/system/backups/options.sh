#!/usr/bin/env bash
# `consens snapshot save` keeps the last backup with keys and any newer backup; --then; backups to a terminal.
# shellcheck disable=SC2016 # the shell of --then expands these
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
cd "$work" || exit 1
free_ports 1
CONSENS_ENDPOINTS=$(url 0)
export CONSENS_ENDPOINTS
save() { "$consens" snapshot save "$@" &>out; }
of_year() { echo "b/consens-${1}0101T000000Z.snapshot"; }
date_as() { mv "$(sed -n 's/^saved //p' out)" "$(of_year "$1")"; }
years() { find b -mindepth 1 | cut -c 11-14 | sort | xargs; }
rotate() { save b "${@:2}" && date_as "$1" && years; } # YEAR, OPTION...

mkdir b
start 0
until_true 30 is_ready 0
is 'a new node has a backup' 2000 "$(rotate 2000 --keep 2)"
put_until 0 key value >out
save full
for year in 2001 2002; do cp full "$(of_year $year)"; done
"$consens" del key >out
is 'a backup with keys among the newest is enough' '2002 2003' "$(rotate 2003 --keep 2)"
cp full "$(of_year 2001)"
is 'the newest with keys outlasts empty ones' '2002 2004' "$(rotate 2004 --keep 1)"
like 'and is named' "^kept $(of_year 2002)" "$(<out)"
put_until 0 'lock?ttl=1h' holder >out
is 'it also outlasts those that have only a lock' '2002 2004' "$(rotate 2004 --keep 1)"
is '--keep-nonempty changes nothing' '2002 2005' "$(rotate 2005 --keep 7 --keep 1 --keep-nonempty)"
cp full "$(of_year 2002)"
put_until 0 key value >out
is 'it goes once a new one has keys' 2006 "$(rotate 2006 --keep 1)"
save file --keep-nonempty
like 'the option needs --keep' '^2 .*needs --keep' "$? $(<out)"
save b --keep 1 --keep-hours 24
like 'hours need days' '^2 .*needs --keep-days' "$? $(<out)"

save 'a $(name)' --then 'cp "$CONSENS_BACKUP" copy' && "$consens" snapshot verify copy >out
is 'the command gets the whole file, under any name' 0 $?
save b --keep 1 --then 'exit 9'
like 'its failure fails the run' '^74 .* is saved, but .* exited with code 9' "$? $(tail -n 1 out)"
is 'which keeps all backups' '2006 2007' "$(date_as 2007 && years)"
is 'its success does not' 2008 "$(rotate 2008 --keep 1 --then 'test -s "$CONSENS_BACKUP"')"
"$consens" snapshot save b --keep 1 --then 'trap "exit 0" TERM; touch began; sleep 60 & wait' &>out &
helpers+=($!)
until_true 30 test -e began
kill "${helpers[-1]}"
wait "${helpers[-1]}"
is 'an interrupted command is no success' '143 2008 2009' "$? $(date_as 2009 && years)"
save - --then true
is 'a stream has no file for it' 2 $?
save file --then ''
is 'an empty command is a mistake' 2 $?

on_terminal() {
    /usr/bin/python3 -c 'import os, pty, sys; print("exit", os.waitstatus_to_exitcode(pty.spawn(sys.argv[1:])))' \
        "$consens" "$@" </dev/null | tr -d '\0\r\n'
}
for target in - /dev/stdout /dev/tty; do
    like "save refuses a terminal as $target" 'is a terminal.*exit 74$' "$(on_terminal snapshot save $target)"
done
like 'but writes a file from one' 'exit 0$' "$(on_terminal snapshot save file)"
like 'convert refuses it' 'is a terminal.*exit 74$' "$(on_terminal snapshot convert full -)"
kill_nine 0
cp file newer
PORT=${ports[0]} spawn_node 0 "$consens" server --data emptied
until_true 30 is_ready 0 && put_until 0 key other >out
for option in --timeout=5s --local; do
    save file $option
    like "an emptied cluster does not replace a backup, with $option" '^74 .*nothing was saved.*another name' "$? $(<out)"
done
kill_nine 0
PORT=${ports[0]} "$consens" recover file --data emptied &>out
like 'nor does its recovery' '^74 .*nothing was saved.*another name' "$? $(<out)"
is 'the backup is unchanged' same "$(cmp file newer && echo same)"
like 'and so does recover' 'is a terminal.*exit 74$' "$(PORT=${ports[0]} on_terminal recover -)"
save file --timeout 100ms --then 'touch ran'
is 'without a backup, the command does not run' '4 ' "$? $(find . -name ran)"
