#!/usr/bin/env bash
# `consens history --prefix` on one node. rollback/story.sh follows its commands on a cluster.
# shellcheck source=tests/system/times/lib.sh
. "$(dirname "$0")/lib.sh"
free_ports 1
start 0 CONSENS_LIMITS_HISTORY=16M && until_true 30 all_ready
writes() { on 0 history --prefix "$@" 2>err | cut -f1,3- | tr '\t\n' ' |'; }
commands() {
    /usr/bin/python3 -c 'import pty, sys; pty.spawn(sys.argv[1:])' "$consens" history --prefix "$@" --endpoints "$(url 0)" </dev/null |
        sed -n 's/^  [^ ]* \(.*\) --endpoints.*/\1/p' | paste -sd'|'
}
import() { printf '{"key":"%s","value":""}\n' "$@" | on 0 import >out; }

like 'an empty store has no writes' '^1: .*no writes' "$(outcome on 0 history --prefix '')"
import app/a
import other
import app/{a,b,c,d} apps
since=$(mark 0)
on 0 clear app/ >out
like 'a deleted prefix points to the option' '^1: .*add --prefix' "$(outcome on 0 history app/)"
like '... and so does one without a slash' '^1: .*add --prefix' "$(outcome on 0 history oth)"
import 'app/\u001b\n'
later='5 put 1 key app/\x1b\n|4 deleted 4 keys app/a app/b app/c ...|'
all="${later}3 put 4 keys app/a app/b app/c ...|1 put 1 key app/a|"
is 'each revision has a line, and a pipe gets no advice' "$all" "$(writes app/; cat err)"
is '--since omits earlier ones' "$later" "$(writes app/ --since "$since"; cat err)"
is '... and may lie before the first start' "$all" "$(writes app/ --since 24h; cat err)"
is '... or be a day' "$all" "$(writes app/ --since yesterday; cat err)"
is '--limit keeps the latest' "$later" "$(writes app/ --limit 2)"
like '... and says so' 'earlier writes' "$(cat err)"
is '... only if there are more' "$all" "$(writes app/ --limit 4; cat err)"
is 'the empty prefix has all keys' '5 4 3 2 1' "$(on 0 history --prefix '' | cut -f1 | xargs)"
is 'JSON has the time of the key' "$(on 0 history app/a --limit 1 --json | jq -c '. + {count: 4, keys: ["app/a", "app/b", "app/c"]}')" \
    "$(on 0 history --prefix app/ --json | sed -n 2p)"
like 'a terminal gets previews' '^undo 5\|.*rollback app/ --revision 3$' "$(commands app/ --since "$since")"
like '... also if the list is cut' 'rollback app/ --revision 3$' "$(commands app/ --since "$since" --limit 1)"
like 'the printed undo only previews' '^0: .*1 to delete.*Nothing is written' "$(eval "outcome on 0 $(commands app/ | cut -d'|' -f1)")"
like 'the future is refused' '^2: .*future' "$(outcome on 0 history --prefix app/ --since '2999-01-01 00:00')"
like '... a bad time' '^2: .*--since' "$(outcome on 0 history --prefix app/ --since 25:00)"
like '... a time without a prefix' '^2: .*--prefix' "$(outcome on 0 history app/ --since 1h)"
like '... and a limit that is too high' '^2: .*10000' "$(outcome on 0 history --prefix app/ --limit 10001)"
on 0 txn <<<'{"then":[["put","apt","1"],["delete","apps"]]}' >out
like 'a transaction is one line' '^6 mixed 2 keys' "$(writes ap)"
seq -f "{\"key\":\"long/%g$(printf %01000d 0)\",\"value\":\"\"}" 4500 | on 0 import >out
on 0 clear long/ >out
is '... and so is a revision of several events' $'deleted\t4500 keys' "$(on 0 history --prefix long/ --limit 1 2>err | cut -f3,4)"


# The search goes backward: over a quiet stretch, and into a crowded one.
code -XPUT "$(url 0)/busy/a?timeout=[10001-13000]ms" -d 1 >out
last=$(field 0 revision)
code -XPUT "$(url 0)/quiet?timeout=[10001-11000]ms" -d 1 >out
is 'a busy prefix has its latest writes' "$(seq "$last" -1 $((last - 4)) | xargs)" "$(writes busy/ --limit 5 | grep -oP '\d+(?= put)' | xargs)"
is '... and all of them, once each' "$(seq "$last" -1 $((last - 2999)) | cksum)" "$(on 0 history --prefix busy/ --limit 5000 | cut -f1 | cksum)"

head -c 1000000 /dev/zero >value
for _ in {1..20}; do on 0 put other --file value --quiet; done
is 'beyond the history, the last writes remain' '5 put 1 key app/\x1b\n|' "$(writes app/ --since "$since")"
like '... with a warning and the command for a backup' \
    "history begins at .*no deletions.* rollback app/ --from /var/backups/consens --at $since " "$(paste -s err)"
like '... which a key gets too' '^0: .* rollback apt --partial --from /var/backups/consens --at 2' "$(outcome on 0 history apt)"
import new/a && import new/b
like 'the last command for recent writes needs no backup' 'rollback new/ --revision [0-9]+$' "$(commands new/)"
like '... nor does a list that is cut' '^undo [0-9]+(\|rollback new/ --revision [0-9]+)?$' "$(commands new/ --limit 1)"
