#!/usr/bin/env bash
# A new cluster warns of a stopped node nearby, unless that has provably never been written to.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
free_ports 6
cd "$work" || exit 1
export CONSENS_LOG_SEGMENT=40M

serve() { log_name=$2 spawn_with_new_log "$1" "$consens" server --node "$2" --http "127.0.0.1:${ports[$1]}" --data "${3:-data}"; }
ask() { "$consens" "${@:2}" --endpoints "$(url "$1")" >out 2>&1 || is "consens ${*:2}" '' "$(<out)"; }
stop() { kill "${pids[$1]}" && wait "${pids[$1]}"; }
unused() { body_of 0 /-/status | grep -oP 'unused data in \K.*?(?=\. If)' | tr , '\n' | sed 's,.*/,,' | sort | xargs; }
has_unused() { [ "$(unused)" = "$1" ]; }

names=(idle saved emptied crashed damaged unsaved)
for i in "${!names[@]}"; do serve "$i" "${names[$i]}" "apart-$i"; done
until_true 60 all_ready
ask 0 ls
for i in 2 3; do ask $i put key value; done
ask 2 clear key --partial
# A backup moves the state into a snapshot.
for i in 1 2 5; do ask $i snapshot save "backup-$i"; done
kill_nine 3
for i in 0 1 2 4 5; do stop $i; done
mkdir data && mv apart-*/* data
dd if=/dev/zero of=data/damaged/log-0000000001 bs=64k count=1 conv=notrunc status=none
rm data/unsaved/snapshot-*

serve 0 new
until_true 30 is_ready 0
until_true 10 has_unused 'crashed damaged emptied unsaved'
is 'only nodes that had a key, or cannot be read, are named' 'crashed damaged emptied unsaved' "$(unused)"
stop 0

rm -r data/{crashed,damaged,emptied,unsaved}
printf '../%s\n' idle saved >data/new/founded-beside
serve 0 new
until_true 30 is_ready 0
is "an earlier release's list of unwritten nodes is ignored" '[]' \
    "$(body_of 0 /-/status | jq -c '.warnings | map(select(test("^the data directory is (on|in memory) ") | not))')"
