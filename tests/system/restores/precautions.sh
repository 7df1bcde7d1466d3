#!/usr/bin/env bash
# Whatever its source, a new cluster repeats no revision, suspends the credentials that may have been
# revoked, and stops the clusters that it replaces (C10, U16, Z16).
# needs: time; quicker: `sim --starts`
# shellcheck source=tests/system/restores/lib_orders.sh
. "$(dirname "$0")/lib_orders.sh"
with_etcd
etcd() { # path, body: as root
    curl -sS -m 20 -H "Authorization: $root_token" "https://$(etcd_address 0)/v3/auth/$1" -d "$2" >>etcd.log
}
codes() { # node: of the token, and of the password
    echo "$(code --oauth2-bearer "$token" "$(url "$1")/app/key") $(code -u ann:word "$(url "$1")/app/key")"
}
are_let_in() { [ "$(codes "$1")" = '200 200' ]; }
has_stored_all() { as_root "$(url "$1")/-/status" | jq -e '.. | objects | select(.durable?) | .durable == .length' >out; }
stop_all() { until_true 20 has_stored_all 0 && until_true 20 has_stored_all 1 && until_true 20 has_stored_all 2 && down 0 1 2; }

# ---- nothing
up 0 1 2
waits 0
like 'ready says what a node waits for' 'n1 has no cluster, and waits for one or for consens bootstrap' \
    "$("$consens" ready --node n1 2>&1)"
like 'a chosen bump founds a cluster' '^0 Founded' "$(order --bump-revision 1000)"
is '... at that revision' 1001 "$(revision_of_write)"
for life in first second; do
    issued=$(revision_of_write)
    wipe 0 1 2
    up 0 1 2
    order >out
    below "the $life replacement repeats no revision" "$(revision_of_write)" "$issued"
done

token=$("$consens" token add app --write app/)
etcd user/add '{"name":"root","options":{"no_password":true}}'
etcd role/add '{"name":"root"}'
etcd user/grant '{"user":"root","role":"root"}'
etcd user/add '{"name":"ann","password":"word"}'
etcd user/grant '{"user":"ann","role":"root"}'
etcd enable '{}'
head -c 900000 /dev/urandom >large
for key in app/key large/{1..5}; do "$consens" put "$key" --file large >out; done
until_true 20 are_let_in 0
"$consens" snapshot save backup >out

# ---- copies
stop_all
cp -a consens-data copies
up 0 1 2
until_true 30 all_ready
"$consens" token rm app >out
adopt() { # variables are inherited
    stop_all && rm -r consens-data && cp -a copies consens-data
    start 0 --adopt && start 1 --adopt
    until_true 30 has_warning 0 '"node":"n1"'
    code --oauth2-bearer "$token" -XPUT "$(url 0)/app/key?timeout=12s" -d late >waited &
    local writer=$!
    start 2 --adopt
    until_true 30 all_ready
    wait "$writer"
    revision_of_write >out
}
adopt
is 'an adoption suspends a token, and a password' '401 401' "$(codes 1)"
is '... also for a write that has waited for it' "$(md5sum <large)" "$("$consens" get app/key | md5sum)"
like '... and says why' 'is suspended.*consens token confirm' "$(curl -s -u ann:word "$(url 1)/app/key")"
is "one of etcd's users is confirmed by its name" 'updated 401 200' "$("$consens" token confirm ann) $(codes 1)"
CONSENS_BUMP_REVISION=0 adopt
is 'with the bump 0, nothing is suspended' '200 200' "$(codes 1)"

# ---- a survivor
stop_all
wipe 0 1
up 0 1 2
like 'a misspelt name gives up nobody' '^2 .*--give-up names "n7".*n1,n2,n3' "$(order --from-node n3 --give-up n1,n7)"
like 'a recovery says that it suspends' '^0 Recovered .*suspended.*token confirm --all' "$(order --from-node n3)"
is '... both kinds' '401 401' "$(codes 0)"
is 'one command confirms all' 'updated 200 200' "$("$consens" token confirm --all) $(codes 0)"

# ---- a backup, twice, while two members are away
stop_all
sed '/^        n[23]/,+1d' consens.cfg >alone.cfg
wipe 0
CONSENS_LIMITS_MEMORY=3M start 0 --config alone.cfg
like 'a backup that does not fit is refused' '^3 .*data takes [0-9]+ bytes, but n1 allows 3145728.*server/limits/memory' \
    "$(order --config alone.cfg --from backup)"
like '... also on a stopped node' 'data takes [0-9]+ bytes, but n1 allows' \
    "$(CONSENS_LIMITS_MEMORY=3M "$consens" snapshot restore backup --config alone.cfg --node n1 --data other 2>&1)"
for source in backup later; do
    wipe 0
    start 0 --config alone.cfg
    like "$source is restored" "^0 Restored .*etcd's API.*are suspended.* ann " "$(order --config alone.cfg --from "$source")"
    "$consens" snapshot save later --config alone.cfg >out
done
is 'a restore suspends both kinds' '401 401' "$(codes 0)"
up 1 2
until_true 30 test -e consens-data/n2/replaced -a -e consens-data/n3/replaced
is "members stop at a restore of their predecessor's backup" 0 $?
