#!/usr/bin/env bash
# A deletion is taken back whole: by the command on three nodes, by curl, and from a history that is full.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
cd "$work" || exit 1
c() { "$consens" "$@"; }
revision_of() { c "$@" --json | jq .revision; }
post() { curl -sS -m 20 -XPOST "$(url 1)/-/undo?$1"; }
fill() { seq -f '{"key":"'"$1"'%06g","value":"'"$(printf "%0$3d" 0)"'"}' "$2" | c import >out; }
export CONSENS_LIMITS_HISTORY=8M
start_cluster 3
CONSENS_ENDPOINTS=$(url 1)
export CONSENS_ENDPOINTS

# ---- TTLs, owners and fencing tokens
{ c put web/lease 1 --ttl 1h && c put far 1 --owner web/lease; } >out
token=$(c get web/lease --json | jq .created)
{ c put touched kept && c put overwritten kept && c put twice kept; } >out
touch=$(revision_of touch touched --ttl 1s)
overwrite=$(revision_of put overwritten brief --ttl 1s)
first=$(revision_of put twice 1 --ttl 1h)
c put twice 2 --ttl 1s >out
c txn <<<'{"then": [["put", "web/brief", "1", {"ttl_ms": 4000}], ["put", "witness", "1", {"ttl_ms": 4000}]]}' >out
deletion=$(revision_of clear web/)
is_gone() { ! c get witness >out 2>&1; }
until_true 20 is_gone
is 'a key that would have expired is skipped' 'skip   web/brief: it would have expired since|2 created, 0 updated, 0 deleted, 1 skipped|3' \
    "$({ c undo "$deletion" --yes 2>err; echo $?; } | paste -sd'|')"
is 'the others have their TTL and their owner' '3600000 web/lease' "$(c export | jq -r '.ttl_ms, .owner | values' | tac | xargs)"
is 'the old fencing token is void' 3 "$(c put x 1 --fence "web/lease=$token" >out 2>&1; echo $?)"

is 'a preview from before an expiry does not cover it' changed "$(post "revision=$overwrite&as-of=$overwrite&yes" | jq -r '.changes[].reason')"
{ c undo "$touch" --yes && c undo "$overwrite" --yes; } >out 2>err
is 'the expiry that a write has caused is no later change' 'kept kept' "$(c get touched) $(c get overwritten)"
is '... but that of a later write is' changed "$(post "revision=$first" | jq -r '.changes[].reason')"
c put owner 1 --ttl 1h >out
lasting=$(revision_of put owner 2)
like 'a preview shows that a TTL returns' 'owner gets its TTL back, with 3[56].. s left' "$(c undo "$lasting" 2>&1)"
c put owned 1 --owner owner >out
is '... which an owner does not get' owning "$(post "revision=$lasting&yes" | jq -r '.changes[].reason')"

# ---- a held lock
c lock held/job -- true >out 2>err
deletion=$(c history --prefix held/ --json 2>err | jq -s 'map(select(.event != "put"))[0].revision')
is 'a lock does not return without its holder' 'held/job lock held/job/.consens-lock lock 0' \
    "$(post "revision=$deletion&yes" | jq -r '(.changes[] | .key, .reason), .create' | xargs)"

# ---- curl
{ c put app/a 1 && c put app/b 1; } >out
deletion=$(revision_of clear app/)
is 'curl gets a preview' 'create app/a 1 create app/b 1 false' "$(post "revision=$deletion" | jq -r '(.changes[] | .action, .key, .wanted), .written' | xargs)"
is '... which writes nothing' 0 "$(c ls app/ --count)"
c put app/b later >out
is 'yes writes it, and lists the skipped keys' "app/b changed 1 $((deletion + 2)) false" \
    "$(post "revision=$deletion&yes" | jq -r '(.changes[] | .key, .reason), .create, .revision, .more' | xargs)"
is '... and is safe to repeat' '0 0' "$(post "revision=$deletion&yes" | jq -r '.create, .revision' | xargs)"
for query in '' "revision=$deletion&prefix=" "revision=$deletion&prefix=app" 'back-to=1' 'revision=2&back-to=2&all' 'revision=99999'; do
    is "?$query is refused" 400 "$(code -XPOST "$(url 1)/-/undo?yes&$query")"
done
is 'a GET does not write' 405 "$(code "$(url 1)/-/undo?yes&revision=$deletion")"
fill many/ 1500 1
deletion=$(revision_of clear many/)
is 'a large undo has pages' 'true many/001000' "$(post "revision=$deletion&yes" | jq -r '.more, .after' | xargs)"
is '... of which after names the next' 'false 1500' "$(post "revision=$deletion&yes&after=many/001000" | jq .more) $(c ls many/ --count)"

# ---- few changes among many keys
c snapshot save backup >out
{ c del many/000001 && wrong=$(revision_of del many/001500); } >out
is 'a small rollback is one transaction' "2 $((wrong + 1))" \
    "$(c rollback many/ --from backup --yes --json 2>err | jq '.create, .revision' | xargs)"

# ---- the rollback's own writes would push the rest of it out of the history
fill big/ 3000 1000
past=$(revision_of ls --count)
fill big/ 3000 1001 && fill other/ 3500 1000 && fill other/ 3500 1000
is 'the history keeps a running rollback' '0 created, 3000 updated, 0 deleted, 0 skipped' \
    "$(c rollback big/ --revision "$past" --yes --force 2>err)"
is_dropped() { fill other/ 1 1 && [ "$(code -XPOST "$(url 1)/-/undo?back-to=$past&all")" = 410 ]; }
until_true 20 is_dropped
is '... and then drops it' 0 $?
