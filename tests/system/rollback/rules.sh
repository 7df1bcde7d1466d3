#!/usr/bin/env bash
# `rollback`, `undo` and the hint of `clear` on a secure node, whose program is NODE if that is set.
# KEYS (2500) sizes the large case.
# needs: time; quicker: test_cli_rollback_states.c
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
cd "$work" && free_ports 1 && mkdir tmp || exit 1
c() { "$consens" "$@"; }
said() { { c "$@" 2>&1; echo "exit $?"; } | paste -sd'|'; }
printed() { { c "$@" 2>err; echo "exit $?"; } | paste -sd'|'; }
now() { c ls --count --json | jq .revision; }
contents() { c export "$1" | sed 's/,"revision":.*//' | md5sum; }
on_terminal() { /usr/bin/python3 -c 'import pty, sys; pty.spawn(sys.argv[1:])' "$consens" "$@" </dev/null | tr -d '\r'; }
keys=${KEYS:-2500}
export TMPDIR=$work/tmp CONSENS_SECRET=$work/secret CONSENS_ENDPOINTS=tcp://127.0.0.1:$((ports[0] + 20000))
c init --secret secret >out 2>&1
like 'without a native port' 'CONSENS_CLIENT=.*exit 4' "$(said rollback a/ --revision 1 --timeout 100ms)"
with_etcd && consens=${NODE:-$consens} start 0 CONSENS_LIMITS_HISTORY=$((8 + keys / 2000))M
until_true 30 c put a/changed old >out 2>&1
is 'the first write can be undone' 'delete a/changed: "old"' "$(c undo "$(now)" 2>err | head -1)"

# ---- one transaction
{ c put a/deleted back && c put a/same 1 && past=$(now) && wanted=$(contents a/) && c snapshot save backup
    c put a/changed new && c del a/deleted && c put a/later 1 && c put b outside; } >out
before=$(now)
difference='update a/changed: "new" -> "old"|create a/deleted: "back"|delete a/later: "1"|1 to create, 1 to update, '
difference+='1 to delete, 0 to skip. Nothing is written without --yes|exit 0'
is 'the difference' "$difference" "$(printed rollback a/ --revision "$past")"
is '... to a backup' "$difference" "$(printed rollback a/ --from backup)"
is '... of a range, as JSON' 'update false' "$(c rollback a/ --end a/d --from backup --json 2>err | jq -r '.action // .written' | xargs)"
like 'the whole store needs --force' 'whole store.*--force.exit 2' "$(said rollback '' --from backup --yes)"
like 'so does a state without keys' 'no keys.*--force.exit 2' "$(said rollback b --from backup --yes)"
head -c 100 backup >short
like 'a damaged backup is no empty state' 'exit 65' "$(said rollback a/ --from short --yes --force)"
like 'two sources' 'exit 2' "$(said rollback a/ --from backup --revision 1 --yes)"
like 'a future revision' 'future_revision.*exit 2' "$(said undo 999 --yes)"
like 'a stale fencing token' 'nothing was written.exit 3' "$(said rollback a/ --from backup --yes --fence b=1)"
is 'none of these has written' "$before" "$(now)"
is 'a rollback' '1 created, 1 updated, 1 deleted, 0 skipped|exit 0' "$(printed rollback a/ --revision "$past" --yes)"
is '... takes one revision and no file' "$wanted $((before + 1)) outside" "$(contents a/) $(now) $(c get b)$(ls tmp)"
c put a/changed old >out
is 'undo leaves a key that was written since' \
    'skip   a/changed: it has changed since|1 created, 0 updated, 1 deleted, 1 skipped|exit 3' "$(printed undo $((before + 1)) --yes)"
like '--force' ' 1 deleted.*exit 0' "$(said rollback b --from backup --yes --force)"

# ---- TTLs, owners and rights
{ c put t/had 1 --ttl 1h && c put t/has 1 && c put t/same 1 --ttl 1h && past=$(now)
    c del t/had && c put t/has 2 --ttl 1h && c put t/owned 1 --owner a/same
    c put t/owner 1 && c put far 1 --owner t/owner; } >out
c token add writer --write t/ >'a token' 2>out && c token add viewer --read t/ >reader 2>out && c token root >root.token 2>out
for token in root.token 'a token'; do
    { c put t/a 1 && c put t/z 1; } >out
    is "$token: skipped keys" 't/had expiring t/has expiring t/owned expiring t/owner owning' \
        "$(c rollback t/ --revision "$past" --yes --json --token-file "$token" 2>err | jq -r '.key, .reason | values' | xargs)"
    is "$token: they stay, and nothing cascades" 't/has t/owned t/owner t/same 1' "$(c ls t/ | xargs) $(c get far)"
done
c put t/a 1 >out
like 'a reader sees the difference' 'delete t/a.*exit 0' "$(said rollback t/ --revision "$past" --token-file reader)"
like '... and cannot write it' 'nothing was written.exit 6' "$(said rollback t/ --revision "$past" --token-file reader --yes)"

# ---- clear
for prefix in "t/it's \$HOME" $'t/\e[1m\n\xff!' "t/$(printf %03000d 0)" -dash; do
    token='a token' && [ "$prefix" = -dash ] && token=root.token
    c put -- "$prefix/k" 1 >out
    hint=$(on_terminal clear --token-file "$token" -- "$prefix" | tail -1)
    is 'the hint of clear works as printed' '1 created, 0 updated, 0 deleted, 0 skipped' "$(env -i bash -c "$hint" 2>err)"
    is '... and has no secret or control character' '' "$(grep -aE 'cs1_|[[:cntrl:]]' <<<"$hint")"
done
is 'a script gets no hint' '1|exit 0' "$(said clear t/it)"
is 'nor does a clear without keys' 0 "$(on_terminal clear t/it)"

# ---- the largest keys and values
head -c $((1536 * 1024)) /dev/urandom >value
long=l/$(printf %08189d 0)
{ c put "${long}1" --file value && c import <<<'{"key_base64":"bC//AAo=","value":""}' && past=$(now) && wanted=$(contents l/)
    c clear l/ && c put "${long}2" --file value; } >out
like 'binary and long keys' '2 created, 0 updated, 1 deleted.*exit 0' "$(said rollback l/ --revision "$past" --yes)"
is '... are back' "$wanted" "$(contents l/)"
for i in $(seq $((6 + keys / 2000))); do c put "l/$i" --file value >out; done
like 'a clear beyond the history says so' 'history no longer has' "$(on_terminal clear l/)"
like '... and undo names the backup' 'changes_lost.*--from /var/backups/consens --at 2.*exit 4' "$(said undo "$(now)" l/ --yes)"

# ---- several transactions
fill() { seq -f '{"key":"m/%06g","value":"'"$(printf %0100d "$1")"'"}' "$1" "$2" | c import >out; }
fill 1 $((keys * 4 / 5)) && past=$(now) && wanted=$(contents m/) && c clear m/ >out && fill $((keys / 5 + 1)) "$keys"
before=$(now)
like 'nothing is written without the files' "exit 74 $before" "$(TMPDIR=$work/none said rollback m/ --revision "$past" --yes) $(now)"
rm -r tmp/*
began=$(now_ms)
on_terminal rollback m/ --revision "$past" --yes >shown
below "$keys keys go back, in ms" 20000 $(($(now_ms) - began))
is '... all of them' "$wanted" "$(contents m/)"
[ "$keys" -lt 100000 ] || like '... with a progress bar' '% \[#+ +\]' "$(grep -m1 -o '% \[#[^]]*]' shown | head -1)"
is 'the files are private' '700 600 600 600' "$(stat -c %a tmp/* tmp/*/* | xargs)"
resume=$(grep -e --resume shown)
c del m/000001 >out
is 'a resumed run does not create a key twice' 'skip   m/000001: it has changed since' "$(env -i bash -c "$resume" 2>out | grep -v '^0 created')"
like 'it refuses another prefix' 'another prefix.*exit 2' "$(said rollback a/ --resume tmp/* --yes)"
cp -r tmp/* foreign && printf 12345678 | dd of=foreign/progress bs=1 seek=16 conv=notrunc status=none
like '... and another cluster' 'saved for a cluster.*exit 2' "$(said rollback m/ --resume foreign --yes)"
like 'the command that resumes keeps the fence' " --resume [^|]* --fence 'gone=1'" \
    "$(TMPDIR=$work said rollback m/ --from backup --force --fence gone=1 --yes)"
sed -i '$d' tmp/*/wanted.jsonl
like '... and a shortened file' 'have changed.*exit 2' "$(said rollback m/ --resume tmp/* --yes)"
