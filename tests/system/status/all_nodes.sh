#!/usr/bin/env bash
# Any node of a secure cluster names a peer's release, its warning and its wrong clock (H5).
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/lib_secure.sh
. "$here/lib_secure.sh"
preload=$PWD/build/release/chaos-preload.so
cd "$work" || exit 1

secure_init 3 || exit 1
export CONSENS_CONFIG=$work/consens.cfg
cp -p secret secret-of-n2
truncate -s 64 control
start 0
start 1 --secret secret-of-n2
CHAOS_CONTROL=$work/control LD_PRELOAD=$preload start 2
members() { as_root "$(url 0)/-/members" | jq -ec "$1"; }
finds() { as_root "$(url "$1")/-/status" | jq -r '.findings[]' | grep -E "$2"; } # node, pattern
bootstrap_cluster && until_true 30 all_ready
until_true 10 members 'all(.members[]; .report.serves)' >/dev/null
is 'all members have the release of the program' "[\"$(field 0 version)\"]" \
    "$(members '[.members[] | .version, .report.release] | unique')"

echo damaged >secret-of-n2
finding=$(until_true 30 finds 0 '^n2 has a problem with the secret file')
like "n1 names the warning of n2" 'consens status --node n2' "$finding"
is 'but not as its own' '' "$(as_root "$(url 0)/-/status" | jq -r '.warnings[] | select(test("secret"))')"
"$consens" ready --node n1 >/dev/null
is 'and stays ready' 0 $?
screen=$(/usr/bin/python3 -c 'import pty, sys; pty.spawn(sys.argv[1:])' "$consens" status --all </dev/null)
like 'a terminal shows it' 'finding: n2 has a problem with the secret file' "$screen"
like 'the command of the finding shows the whole warning' 'secret-of-n2' "$("$consens" status --node n2)"
said=$("$consens" status --node n9 2>&1)
like 'an unknown name is refused' '^2 .*no member is named n9' "$? $said"

if can_preload; then
    /usr/bin/python3 -c 'import struct; open("control", "r+b").write(struct.pack("16xq", -7200 * 10**9))'
    for i in 0 2; do
        like "n$((i + 1)) names the wrong clock" 'the clock of n3 is 7[12]..\.. s behind' \
            "$(until_true 30 finds $i '^the clock of n3')"
    done
    refuses_time() { as_root "$(url 2)/k?at=$(date -ud '-2 hours' +%FT%TZ)" | grep 'clock is out of sync'; }
    like 'that node reads at no time' 'another node' "$(until_true 10 refuses_time)"
    until_true 10 grep -q 'warning_begins name=clock' node-0.log
    is 'the log names the clock' 0 $?
fi

knows_backup() { as_root "$(url "$1")/-/status" | jq -e '.backup_age_ms | numbers < 120000' >/dev/null 2>&1; }
is 'no backup is known at first' null "$(as_root "$(url 0)/-/status" | jq .backup_age_ms)"
as_root "$(url 0)/-/snapshot" -o backup
until_true 10 knows_backup 2
is 'another node learns of a backup' 0 $?
kill_nine 0
start 0
until_true 30 knows_backup 0
is 'and tells the first one after its restart' 0 $?

kill -STOP "${pids[1]}" "${pids[2]}"
until_true 10 members '[.members[].report != null] == [true, false, false]' >/dev/null
is 'the last node responds, and shows its frozen peers as unknown' 0 $?
"$consens" status --node n2 --timeout 1s >out 2>/dev/null
is 'no other node responds in the name of a frozen one' '' "$(cat out)"
kill -CONT "${pids[1]}" "${pids[2]}"
