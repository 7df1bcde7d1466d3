#!/usr/bin/env bash
# `consens bootstrap --from-node` recovers only on evidence, and is safe to repeat (Z13, Z16).
# needs: more time; quicker: test_start_table.c and `sim --starts`
# shellcheck source=tests/system/restores/lib_orders.sh
. "$(dirname "$0")/lib_orders.sh"
is_stored() { as_root "$(url "$1")/-/status" | grep -qE '"length":([1-9][0-9]*),"durable":\1,'; }

for i in 0 1 2; do CONSENS_REALM=one start $i; done
bootstrap_cluster
"$consens" put early 1 >out
lost=$(field 0 cluster_id)
like 'a cluster with a quorum is not recovered' '^3 .*has a quorum' "$(order --from-node n1)"
until_true 30 is_stored 0
down 0
like '... nor by recover --force' 'has a quorum.*Nothing was changed' "$("$consens" recover --force --node n1 2>&1)"
"$consens" put late 1 >out
issued=$(revision_of_write)
CONSENS_REALM=other start 0 # its peers ignore it
like 'a node that is cut off from a quorum is not recovered' '^3 .*n[23] reports that the cluster has a quorum' \
    "$(order --from-node n1 --give-up n2,n3)"
down 0 1 2

up 0
like 'silence is no ground' '^5 .*n1 waits for n2 and n3, which may have newer data' "$(order --from-node n1 --wait 4s)"
is '... so the cluster stays' "$lost" "$(field 0 cluster_id)"
down 0
mv consens-data/n3 n3-disk
up 0 2
like 'an empty node is no survivor' '^3 .*n3 has no data to recover' "$(order --from-node n3)"
like 'an unknown name is reported' '^4 .*no node named n9 responds' "$(order --from-node n9 --wait 1s)"
like 'an order to found changes nothing beside a survivor' '^4 .*n1 has the data of a cluster without a quorum' "$(order --wait 1s)"
down 0 2

up 1 2
like 'a voter that is given up by name is not awaited' '^0 .*Recovered the cluster from n2' "$(order --from-node n2 --give-up n1 --bump-revision 1000)"
is 'the empty node has joined, with the last write' 1 "$(at 2 get late)"
is 'the revision has the chosen jump' $((issued + 1001)) "$(revision_of_write)"
like 'a repetition changes nothing' '^0 .*recovered from n2 earlier' "$(order --from-node n2 --give-up n1)"
is 'the survivor keeps its old files' consens-data/n2/before-recovery-1 "$(echo consens-data/n2/before-recovery-*)"
timeout 30 "$consens" server --node n1 >out 2>&1
like 'the voter that was given up returns, and exits' '^65 .*move ./consens-data/n1 aside, and start this node again' "$? $(xargs -d '\n' <out)"
mv consens-data/n1 n1-disk
up 0
until_true 30 is_ready 0
is '... and joins as the message says' 1 "$(at 0 get late)"

until_true 30 has_warning 1 '"failures_tolerated":1'
issued=$(revision_of_write)
wipe 0 2
up 0 2
like 'a recovered cluster is recovered again, beside empty nodes' '^0 .*Recovered the cluster' "$(order --from-node n2)"
is '... and all three vote when the command returns' 3 "$("$consens" member ls | grep -c ' voter')"
next=$(revision_of_write)
below 'by default, the revision follows the clock' "$next" $((issued + 10 ** 5))
below '... and has at most 14 digits' $((10 ** 14)) "$next"

# Two members that no settings list survive three that are lost.
reserved=("${ports[@]}")
free_ports 2
ports=("${reserved[@]}" "${ports[@]}")
for i in 3 4; do
    CONSENS_LOG_SEGMENT=40M spawn_node $i env -u CONSENS_CONFIG "$consens" server --node "n$((i + 1))" \
        --http "127.0.0.1:${ports[i]}" --secret secret --join="$(url 1)"
done
until_true 60 has_warning 1 '"failures_tolerated":2'
"$consens" put last 1 >out
until_true 30 is_stored 3 && until_true 30 is_stored 4 && at 3 get last >out && at 4 get last >out
wipe 0 1 2
up 0 1 2
like 'the command finds a survivor that joined by a URL' '^0 .*Recovered the cluster from n4' "$(order --from-node n4)"
is '... and the other survivor joins it, keeping its files' '1 consens-data-n5/n5/before-recovery-1' \
    "$(at 4 get last) $(echo consens-data-n5/n5/before-recovery-*)"
