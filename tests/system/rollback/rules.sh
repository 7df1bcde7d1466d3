#!/usr/bin/env bash
# `rollback`, `undo` and the hint of `clear` on a secure node.
# KEYS (2500) sizes the large case.
# needs: time; quicker: test_kv_undo.c
# long rollback: KEYS=100000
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
like 'without a node' 'unreachable.*exit 4' "$(said rollback a/ --revision 1 --timeout 100ms)"
with_etcd && start 0 CONSENS_LIMITS_HISTORY=$((8 + keys / 2000))M
bootstrap_cluster --endpoints "$CONSENS_ENDPOINTS" --bump-revision 0
until_true 30 c put a/changed old >out 2>&1
is 'the first write can be undone' 'delete a/changed: "old"' "$(c undo "$(now)" --values 2>err | head -1)"

# ---- one transaction
{ c put a/deleted back && c put a/same 1 && past=$(now) && wanted=$(contents a/) && c snapshot save backup
    c put a/changed new && c del a/deleted && c put a/later 1 && c put b outside; } >out
before=$(now)
difference='update a/changed: "new" -> "old"|create a/deleted: "back"|delete a/later: "1"|1 to create, 1 to update, '
difference+='1 to delete, 0 to skip. Nothing is written without --yes|exit 0'
is 'the difference' "$difference" "$(printed rollback a/ --revision "$past" --values)"
is '... to a backup' "$difference" "$(printed rollback a/ --from backup --values)"
is '... of a range, as JSON' 'update false' "$(c rollback a/ --end a/d --from backup --json 2>err | jq -r '.action // .written' | xargs)"
like 'the whole store needs --all' '--all.*exit 2' "$(said rollback '' --from backup --yes --force)"
like '... also in an undo' '--all.*exit 2' "$(said undo "$before" '' --yes)"
like 'a prefix needs its separator' '--partial.*exit 2' "$(said rollback a --revision "$past" --yes)"
like '... or --partial, which the printed command repeats' ' rollback a --partial --revision ' "$(said rollback a --partial --revision "$past")"
like 'a state without keys needs --force' 'no keys.*--force.exit 2' "$(said rollback b --partial --from backup --yes)"
like '... also from the history' 'no keys.*--force.exit 2' "$(said rollback b --partial --revision "$past" --yes)"
like '--resume names its successor' 'the same command again.*exit 2' "$(said rollback a/ --resume tmp)"
head -c 100 backup >short
like 'a damaged backup is no empty state' 'exit 65' "$(said rollback a/ --from short --yes --force)"
like 'two sources' 'exit 2' "$(said rollback a/ --from backup --revision 1 --yes)"
like 'a future revision' 'future_revision.*exit 2' "$(said undo 999 --yes)"
like 'a backup that has been replaced since the preview' 'has revision [0-9]+, not 99999.*exit 2' \
    "$(said rollback a/ --from backup --revision 99999 --yes)"
like 'a stale fencing token' 'nothing was written.exit 3' "$(said rollback a/ --from backup --yes --fence b=1)"
is 'none of these has written' "$before" "$(now)"
is 'a rollback' '1 created, 1 updated, 1 deleted, 0 skipped|exit 0' "$(printed rollback a/ --revision "$past" --yes)"
is '... takes one revision and no file' "$wanted $((before + 1)) outside" "$(contents a/) $(now) $(c get b)$(ls tmp)"
c put a/changed old >out
is 'undo leaves a key that was written since' \
    'skip   a/changed: it has changed since|1 created, 0 updated, 1 deleted, 1 skipped|exit 3' "$(printed undo $((before + 1)) --yes)"
like '--force' ' 1 deleted.*exit 0' "$(said rollback b --partial --from backup --yes --force)"

# ---- a preview binds
for source in --revision --from; do
    { c put p/db good && c put p/flags old && c put p/gone 1 && state=$(now) && c snapshot save "saved$source" && c put p/db bad; } >out
    [ $source = --revision ] || state=saved$source
    confirmation=$(c rollback p/ $source "$state" 2>&1 >out | tail -1)
    { c put p/order paid && c put p/flags new && c del p/gone; } >out
    is "rollback $source skips what has changed since its preview" 'p/flags p/gone p/order 3' \
        "$({ eval "$confirmation --json" 2>err | jq -r '.key | values' && echo "${PIPESTATUS[0]}"; } | xargs)"
    is '... and writes what it has shown' 'good new paid' "$(c export p/ | jq -r .value | xargs)"
    c clear p/ >out
done

# ---- TTLs, owners and rights
c token add writer --write t/ >'a token' 2>out && c token add viewer --read t/ >reader 2>out && c token root >root.token 2>out
{ c put t/had 1 --ttl 1h && c put t/has 1 && c put t/kept 1 --owner t/had && past=$(now) && wanted=$(contents t/)
    c snapshot save leases; } >out
for token in root.token 'a token'; do
    for source in "--revision=$past" --from=leases; do
        { c del t/had && c touch t/has --ttl 1h && c put t/new 1 && c put t/owned 1 --owner t/new
            c put t/owner 1 && c put far 1 --owner t/owner; } >out
        is "$token, $source: only an owner is skipped" 't/owner owning' \
            "$(c rollback t/ "$source" --yes --json --token-file "$token" 2>err | jq -r '.key, .reason | values' | xargs)"
        is '... and nothing cascades' "1 deleted $wanted" "$(c get far) $(c del t/owner) $(contents t/)"
        is '... and keys have their TTLs and owners' '3600000 t/had' "$(c export t/ | jq -r '.ttl_ms, .owner | values' | xargs)"
    done
done
{ c put t/free 1 && c put far 1 && c put t/tied 1 --owner far && c clear t/f --partial && c del t/tied; } >out
is 'an owner that the token may not write holds up no other key' 't/tied no_owner 1' \
    "$(c undo "$(($(now) - 1))-$(now)" t/ --yes --json --token-file 'a token' 2>err | jq -r '.key, .reason | values' | xargs) $(c get t/free)"
{ c put t/address A --owner t/had && c put t/leader A --ttl 1h && c snapshot save held && c del t/had
    c put t/had 1 --ttl 1h && c put t/leader B --keep && c put t/registered 1 --owner t/had; } >out
is 'what a process holds now stays, and gets no key of its predecessor' \
    't/address no_owner t/kept no_owner t/leader temporary t/registered temporary' \
    "$(c rollback t/ --from held --yes --json 2>err | jq -r '.key, .reason | values' | xargs)"
c lock t/job --ttl 1h -- "$consens" snapshot save locked >out 2>&1
is "a backup's lock does not return, even without its marker in the range" 't/job lock' \
    "$(c rollback t/job --end t/job/ --from locked --yes --json 2>err | jq -r '.key, .reason | values' | xargs)"
c put t/a 1 >out
like 'a reader sees the difference' 'delete t/a.*exit 0' "$(said rollback t/ --revision "$past" --token-file reader)"
like '... and cannot write it' 'nothing was written.exit 6' "$(said rollback t/ --revision "$past" --token-file reader --yes)"
by_curl() { code -k -XPOST --oauth2-bearer "$(<"$1")" "https://127.0.0.1:${ports[0]}/-/undo?revision=$(now)&$2"; }
is 'curl has the same rights' '200 403 403 200' \
    "$(by_curl reader prefix=t/) $(by_curl reader 'prefix=t/&yes') $(by_curl 'a token' yes) $(by_curl 'a token' 'prefix=t/&yes')"

# ---- clear
for prefix in "t/it's \$HOME" $'t/\e[1m\n\xff!' "t/$(printf %03000d 0)" -dash; do
    token='a token' && [ "$prefix" = -dash ] && token=root.token
    c put -- "$prefix/k" 1 >out
    hint=$(on_terminal clear --partial --token-file "$token" -- "$prefix" | tail -1)
    is 'the hint of clear works as printed' '1 created, 0 updated, 0 deleted, 0 skipped' "$(env -i bash -c "$hint" 2>err)"
    is '... and has no secret or control character' '' "$(grep -aE 'cs1_|[[:cntrl:]]' <<<"$hint")"
done
is 'a script gets no hint' '1|exit 0' "$(said clear t/it --partial)"
is 'nor does a clear without keys' 0 "$(on_terminal clear t/it --partial)"

# ---- the largest keys and values
head -c $((1536 * 1024)) /dev/urandom >value
long=l/$(printf %08189d 0)
{ c put "${long}1" --file value && c import <<<'{"key_base64":"bC//AAo=","value":""}' && past=$(now) && wanted=$(contents l/)
    c clear l/ && c put "${long}2" --file value; } >out
like 'binary and long keys' '2 created, 0 updated, 1 deleted.*exit 0' "$(said rollback l/ --revision "$past" --yes)"
is '... are back' "$wanted" "$(contents l/)"
for i in $(seq $((6 + keys / 2000))); do c put "l/$i" --file value >out; done
like 'a rollback beyond the history says so first' 'history cannot hold.*--force.exit 3' "$(said rollback l/ --from backup --yes)"
like 'a forced clear promises no undo' '^[0-9]+$' "$(on_terminal clear l/ --force)"
like '... and undo names the backup' 'changes_lost.*--from /var/backups/consens --at 2.*exit 4' "$(said undo "$(now)" l/ --yes)"

# ---- several transactions
fill() { seq -f '{"key":"m/%06g","value":"'"$(printf %0100d "$1")"'"}' "$1" "$2" | c import >out; }
fill 1 $((keys * 4 / 5)) && past=$(now) && wanted=$(contents m/) && c clear m/ >out && fill $((keys / 5 + 1)) "$keys"
began=$(now_ms)
on_terminal rollback m/ --revision "$past" --yes >shown
below "$keys keys go back, in ms" 20000 $(($(now_ms) - began))
is '... all of them' "$wanted" "$(contents m/)"
[ "$keys" -lt 100000 ] || like '... with a count of its progress' '[0-9]+ keys' "$(grep -m1 -o '^[0-9,]* keys' shown)"
is '... without a file' '' "$(ls tmp)"
again=$(grep -m1 -e --as-of shown)
c del m/000001 >out
is 'a repeated run does not create a key twice' 'skip   m/000001: it has changed since' "$(env -i bash -c "$again" 2>out | grep -v '^0 created')"
