#!/usr/bin/env bash
# Tokens and their revocations survive kill -9, backups, restore and recover, as hashes (U6).
# A restore suspends them (U16).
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
restore() { "$consens" snapshot restore "$1" --config consens.cfg --node n1 --data "$2"; }
root() { "$consens" "$@" --config consens.cfg 2>&1; }
warnings() { as_root "$(url 0)/-/status" | grep -c 'consens token confirm'; }
etcd() { curl -sS -m 10 "https://$(etcd_address 0)/v3/$1" "${@:2}" 2>&1; }

secure_init 1 && with_etcd || exit 1
start 0 --data first
bootstrap_cluster
until_true 30 add_first
gone=$(add gone)
is "two users count under one idempotency key" "1 2" "$(count_with "$web") $(count_with "$gone")"
is "a token is revoked" deleted "$(as_root -XDELETE "$(url 0)/-/tokens/gone")"
etcd auth/user/add -H "Authorization: $root_token" -d '{"name":"ann","options":{"no_password":true}}' >/dev/null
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

like "a restore lists the tokens that it suspends, and etcd's users" \
    'suspended.*:   web .*etcd.*are suspended:   ann .*The root token.*consens token confirm --all' "$(restore backup second | paste -sd ' ')"
begin second
is "they are refused, and the status warns" "401 401 401 1" "$(codes)$(warnings)"
why='is suspended, because the cluster has gone back.*consens token confirm'
like "HTTP says why" "$why" "$(count_with "$web")"
like "... and so does a command" "^consens get: .*$why.*6\$" "$({ CONSENS_TOKEN=$web root get web/n; echo $?; } | paste -s)"
like "... and etcd's API" "$why" "$(etcd kv/range -H "Authorization: $web" -d '{"key":"d2ViL24="}')"
like "... and its login" "$why" "$(etcd auth/authenticate -d "{\"name\":\"web\",\"password\":\"$web\"}")"
like "the list marks them" '^web +suspended, write "web/"$' "$(root token ls)"
root snapshot save suspended >/dev/null
is "verify counts them too" 1 "$(tokens_in suspended)"
kill_nine 0
begin second
is "a restart confirms nothing" "401 401 401 " "$(codes)"
like "confirm needs names or --all" 'either.*either.*the name of a token' \
    "$({ root token confirm; root token confirm web --all; root token confirm '*'; } | paste -s)"
is "HTTP needs a name and POST" "400 405 404" "$(for call in 'POST /confirm' 'DELETE web/confirm' 'POST gone/confirm'; do
    code --oauth2-bearer "$root_token" -X "${call% *}" "$(url 0)/-/tokens/${call#* }"
    echo
done | xargs)"
like "a missing name does not stop the others" 'gone.*updated.1$' "$({ root token confirm gone web; echo $?; } | paste -s)"
is "--all confirms the rest, and ends the warning" "updated ok 0" \
    "$(root token confirm --all) $(as_root -XPOST "$(url 0)/-/tokens/*/confirm") $(warnings)"
is "a restored cluster has the tokens of the backup" "200 401 401 " "$(codes)"
is "and the stored response of each user" 1 "$(count_with "$web")"
late=$(add late)
is "but not for a new user" 3 "$(count_with "$late")"
