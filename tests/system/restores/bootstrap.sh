#!/usr/bin/env bash
# Secure nodes found and restore a cluster only on an order, which is safe to repeat and to send twice (C10, C11).
# shellcheck source=tests/system/restores/lib_orders.sh
. "$(dirname "$0")/lib_orders.sh"

# ---- founding
up 0 1
waits 0
is 'an empty node says in its status what it waits for' 0 $?
like '... and refuses writes' '^503 .*waits for its cluster or for consens bootstrap' \
    "$(code --oauth2-bearer "$root_token" -XPUT "$(url 0)/k?timeout=200ms" -d v) $(as_root -XPUT "$(url 0)/k?timeout=200ms" -d v)"
like 'an order needs all founders' "^4 .*:$((ports[2] + 20000)) does not respond.*Nothing was changed" "$(order --wait 1s)"
sed '/^        n2/,+1d' consens.cfg >short.cfg
start 2 --config short.cfg
like '... with the same list' '^3 .*n1 list the nodes n1,n2,n3, but those of n3 list n1,n3' "$(order)"
down 2
up 2
for empty in --from --from-node; do like "an empty $empty founds nothing" '^2 .*is empty' "$(order $empty '')"; done
until_true 20 grep -q 'warning_begins name=bootstrap' node-0.log
is 'the log has the reason too' 0 $?
is 'all founders run, and still found nothing' "$(printf %032d 0)" "$(field 0 cluster_id)"

order --endpoints "$(url 1)" --secret secret >first &
asking=$!
second=$(order --endpoints "$(url 2)" --secret secret)
wait $asking
id=$(field 0 cluster_id)
like 'two orders at once, each to another node, found one cluster' "^0 .*$id.* 0 .*$id" "$(<first) $second"
is '... which serves when they return' created "$(at 2 put key old --timeout 1s)"
like 'a repetition changes nothing' "^0 The cluster $id exists already" "$(order)"
token=$("$consens" token add web --write web/)
like 'a token gives no order' "^6 .*needs the cluster's secret" "$(CONSENS_TOKEN=$token order)"

# ---- restoring
head -c 600000 /dev/urandom >large # several parts
"$consens" put large --file large >out
"$consens" snapshot save backup >out
issued=$(revision_of_write)
"$consens" snapshot save later >out
like 'a backup never replaces a cluster' '^3 .*has the data of a cluster' "$(order --from backup)"
head -c 100000 backup >cut-short
wipe 0 1 2
up 0 1 2
waits 0
is 'after the loss of all volumes, the nodes wait again' 0 $?
like 'a damaged backup is refused' '^65 ' "$(order --from cut-short)"
like '... and so is a directory' '^2 .*is a directory' "$(order --from .)"
like 'a restore from a pipe lists the suspended tokens' '^0 Restored .*suspended.* web .*token confirm' "$(order --from - < <(cat backup))"
is 'each node has the keys' "old $(md5sum <large)" "$(at 1 get key --local) $(at 2 get large --local | md5sum)"
next=$(revision_of_write)
below 'the revision is above all that were issued' "$next" "$issued"
below '... and has at most 14 digits' $((10 ** 14)) "$next"
like 'a repetition keeps the later writes' '^0 .*restored from this backup earlier.* x$' "$(order --from backup) $("$consens" get counter)"
like 'another backup is refused' '^3 .*has the data of a cluster' "$(order --from later)"
is 'no upload is left' '' "$(find consens-data -name uploaded-backup)"
wipe 1
up 1
until_true 30 is_ready 1
is 'a node that has lost its volume joins by itself' old "$(at 1 get key)"

# ---- an order on disk, and a trial node
wipe 0 1 2
: >consens-data/bootstrap
up 0 1 2
until_true 30 all_ready
is 'the file bootstrap founds a cluster, and goes' '0 ' "$? $(find consens-data -name bootstrap)"
down 0 1 2
CONSENS_TRIAL=1 timeout 20 "$consens" server --node n1 >out 2>&1
like 'a cluster is no trial' '^2 .*single node without a secret' "$? $(<out)"
spawn_node 0 env -u CONSENS_CONFIG CONSENS_TRIAL=1 CONSENS_HTTP="127.0.0.1:${ports[0]}" CONSENS_DATA=trial "$consens" server
is 'a trial node founds by itself' created \
    "$(env -u CONSENS_CONFIG "$consens" put k v --endpoints "http://127.0.0.1:${ports[0]}" --timeout 30s 2>&1)"
