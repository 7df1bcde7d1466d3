#!/usr/bin/env bash
# Tokens and their revocations survive kill -9, backups, restore and recover, as hashes (U6).
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/lib_secure.sh
. "$here/lib_secure.sh"
cd "$work" || exit 1

add() { as_root -f -XPUT "$(url 0)/-/tokens/$1" -d '{"write":["web/"]}'; }
add_first() { web=$(add web); }
count_with() { # token
    curl -sS -m 10 --oauth2-bearer "$1" -XPOST -H 'Idempotency-Key: 1' "$(url 0)/web/n?incr=1" 2>&1
}
codes() { for token in "$web" "$gone" "$late"; do echo -n "$(code --oauth2-bearer "$token" "$(url 0)/web/n") "; done; }
tokens_in() { "$consens" snapshot verify "$1" | sed -n 's/^tokens: //p'; }
has_bytes() { od -An -v -tx1 "$1" | tr -d ' \n' | grep -c "$2"; } # file, hexadecimal digits
begin() { start 0 --data "$1" && until_true 30 all_ready; }
restore() { "$consens" snapshot restore "$1" --config consens.cfg --node n1 --data "$2" >/dev/null; }

secure_init 1 || exit 1
begin first
until_true 30 add_first
gone=$(add gone)
is "two users count under one idempotency key" "1 2" "$(count_with "$web") $(count_with "$gone")"
is "a token is revoked" deleted "$(as_root -XDELETE "$(url 0)/-/tokens/gone")"
"$consens" snapshot save backup --config consens.cfg >/dev/null
is "a backup with tokens is saved" 0 $?
is "verify counts them" 1 "$(tokens_in backup)"
secret=$(cut -d_ -f2 <<<"$web")
hash=$(/usr/bin/python3 -S -c 'import hashlib, sys; print(hashlib.sha256(bytes.fromhex(sys.argv[1])).hexdigest())' "$secret")
is "the backup has the hash, but not the secret" "1 0 0" \
    "$(has_bytes backup "$hash") $(has_bytes backup "$secret") $(grep -c "$secret" backup)"
late=$(add late)

kill_nine 0
begin first
is "after kill -9 only the revoked token is refused" "200 401 200 " "$(codes)"
kill_nine 0

"$consens" recover recovered --config consens.cfg --node n1 --data first >/dev/null
is "recover has the token that only the log holds" 2 "$(tokens_in recovered)"

restore backup second
begin second
is "a restored cluster has the tokens of the backup" "200 401 401 " "$(codes)"
is "and the stored response of each user" 1 "$(count_with "$web")"
late=$(add late)
is "but not for a new user" 3 "$(count_with "$late")"
