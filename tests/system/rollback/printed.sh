#!/usr/bin/env bash
# The preview of `rollback` and `undo`, and each command that they print: also from backups, and at the quota.
# needs: time; quicker: test_cli_rollback_diff.c and test_kv_undo.c
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
cd "$work" && free_ports 1 && mkdir tmp backups || exit 1
c() { "$consens" "$@"; }
now() { c ls --count --json | jq .revision; }
contents() { c export "$1" | sed 's/,"revision":.*//' | md5sum; }
run() { c "$@" >out 2>err; }
# Runs the last line of stderr, without the variables that name the cluster.
follow() { local line && line=$(tail -1 err) && env -i TMPDIR="$TMPDIR" bash -c "${line/\/var\/backups\/consens/backups}" >out 2>err; }
on_terminal() { /usr/bin/python3 -c 'import pty, sys; pty.spawn(sys.argv[1:])' "$consens" "$@" </dev/null | sed 's/\r$//; s/.*\r//'; }
fill() { seq -f '{"key":"'"$1"'%04g","value":"'"$(printf "%0$3d" 0)"'"}' "$2" | c import >out 2>&1; }
export TZ=UTC TMPDIR=$work/tmp CONSENS_ENDPOINTS=tcp://127.0.0.1:$((ports[0] + 20000))
start 0 CONSENS_LIMITS_MEMORY=1M

# ---- the preview
title='# The settings of the billing service, by hand'
until_true 30 run put a/file "$title"$'\npool: 20\n' || exit 1
past=$(now) good=$(contents a/)
run snapshot save backups/consens-20200101T100000Z.snapshot
run put a/file "$title"$'\npool: 0\n'
bad=$(contents a/)
run snapshot save backups/consens-20200101T110000Z.snapshot
lines="update a/file:|   1: $title|  -2: pool: 0|  +2: pool: 20"
is 'a terminal gets the changed lines' "$lines" "$(on_terminal undo "$(now)" | head -4 | paste -sd'|')"
run rollback a/ --revision "$past" --json --values
is 'JSON has the values' 'pool: 0 pool: 20' "$(jq -r '.current, .wanted' out | grep pool | xargs)"
SUDO_COMMAND="$consens undo" run undo "$(now)"
like 'sudo is repeated' '^  sudo .*consens undo' "$(tail -1 err)"
SUDO_COMMAND=/bin/bash run rollback a/ --revision "$past" --values
is 'a pipe gets one line for a key' "update a/file: \"${title::40}...\" -> \"${title::40}...\"" "$(sed '$d' out)"
is '... and stderr the changed lines' "$lines" "$(head -4 err | paste -sd'|')"
for state in "$good" "$bad" "$good" "$bad"; do
    follow
    is 'the last line confirms, or takes back' "0 $state" "$? $(contents a/)"
done

# ---- a directory of backups
run rollback a/ --at '2020-01-01 10:40'
follow
like 'a lost time leads to the backup before it' 'using backups/consens-20200101T100000Z.* 40m00s further back' "$(head -1 err)"
like '... whose file confirms' 'from backups/consens-20200101T100000Z.snapshot --revision 1 --as-of [0-9]+ --endpoints' "$(tail -1 err)"
follow
is '... and is written' "$good" "$(contents a/)"
like 'export takes a time too' 'pool: 20' "$(c export --from backups --at '2020-01-01 11:00' 2>err)"
like 'the default is the newest backup' 'using .*T110000Z' "$(c ls --sizes --from backups 2>&1)"
run rollback a/ --from backups --at '2020-01-01 09:00' --yes
like 'a later backup is not taken' '^4 .*no intact backup' "$? $(<err)"
run rollback a/ --from backups --at '2099-01-01 09:00' --yes
is 'a time that lies ahead is refused' 2 $?

# ---- several transactions
fill m/ 1500 100 && run put m/password old && run clear m/ && cleared=$(now)
run put m/password new && run put m/0001 "$(printf %0100d 0)"
run undo "$cleared" m/ --values
below 'the preview is bounded' 30000 "$(wc -c <err)"
like '... and says so' 'more values are not shown' "$(tail -3 err)"
follow
c put m/0002 later >out
follow
is 'taking back a large undo keeps all other writes' '3 m/0001 m/0002 m/password new' "$? $(c ls m/ | xargs) $(c get m/password)"
follow
is '... and can be taken back' '0 1501' "$? $(c ls m/ --count)"
run clear m/

# ---- the quota
head -c 1000000 /dev/zero | tr '\0' x >large && head -c 100000 large >small
exhaust() {
    for i in {1..20}; do [ "$(code -XPUT "$(url 0)/q/z$i" --data-binary @small)" = 507 ] && break; done
    below 'the store is full' 20 "$i"
}
sizes() { c ls q/ --sizes; }
for count in 300 1200; do
    fill q/a $count 400 && good=$(contents q/) && run snapshot save file && run clear q/ && exhaust && bad=$(sizes)
    timeout 50 "$consens" rollback q/ --from file --yes --timeout 1m >out 2>err
    is "$count keys return at the quota, without waiting for space" "0 $good" "$? $(contents q/)"
done
follow
is '... and that is taken back' "0 $bad" "$? $(sizes)"
run put q/a00 1 && bad=$(sizes)
run rollback q/a --end q/a0900 --from file --yes --timeout 500ms
is 'a small rollback that does not fit deletes nothing' "$bad" "$(sizes)"
run rollback q/ --from file --yes --fence gone=1
like 'the command that continues keeps the fence' " --as-of .* --fence 'gone=1'" "$(<err)"
grep -m1 -e --as-of err | sed "s/ --fence 'gone=1'//" >line && mv line err
follow
is '... and works at the quota' "0 $good" "$? $(contents q/)"

# ---- another cluster, with a short history
run clear q/ && exhaust
run rollback q/a --partial --from file --yes --timeout 1m &
waiting=$!
until_true 30 grep -qe --as-of err
kill_nine 0
rm -r "consens-data-${ports[0]}"
start 0 CONSENS_LIMITS_HISTORY=8M
wait $waiting
like 'a new cluster gets no advice to continue' 'cannot be continued|nothing was written' "$(tail -1 err)"
run rollback a/ --from backups --yes
like '... and no backup of the old one' "^4 .*another cluster's" "$? $(<err)"
run put a/file good && run snapshot save backups/consens-20200102T100000Z.snapshot
run put a/file bad && spoiled=$(now) && run snapshot save backups/consens-20200102T110000Z.snapshot
for i in {1..9}; do run put "q/$i" --file large; done
run rollback q/ --from backups
follow
is 'the confirmation has --force where that is needed' '0 0' "$? $(c ls q/ --count)"
is '... and no way back is promised' '' "$(<err)"
run undo "$spoiled" a/
follow && follow
is 'a lost revision leads to the backup before it' good "$(c get a/file)"
