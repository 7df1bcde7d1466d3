#!/usr/bin/env bash
# An empty store never stands in for real data: etcd's directory, unused data nearby, and settings
# that would found a new cluster after the loss of the disk.
# needs: more time; quicker: test_node_nearby_data.c and start/evidence.sh
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
free_ports 3
cd "$work" || exit 1

serve() { # node index, flags
    spawn_with_new_log "$1" "$consens" server "${@:2}"
}
named() { serve "$1" --node "$2" --http "127.0.0.1:${ports[$1]}" "${@:3}"; } # node index, name, flags
ready() { until_true 30 is_ready "$1"; }
warnings() { curl -s -m 5 "$(url "$1")/-/status" | grep -o '"warnings":\[[^]]*'; }
has_warning() { warnings "$1" | grep -qE -- "$2"; }
lacks_warning() { warnings "$1" | grep -qvE -- "$2"; }
warns() { # what, node, event, pattern
    until_true 10 has_warning "$2" "$4" && until_true 10 grep -qE "warn .*event=$3 .*$4" "$work/node-$2.log"
    is "$1" 0 $?
}
is_quiet() { # what, node, pattern
    until_true 10 lacks_warning "$2" "$3"
    is "$1" 0 $?
}

# ---- etcd's directory; test_node_nearby_data.c has its other layouts ----
mkdir -p etcd/data/member/{snap,wal} && : >etcd/data/member/snap/db
before=$(find etcd)
for data in etcd/data etcd/data/member; do
    out=$(timeout 15 "$consens" server --node n0 --http "127.0.0.1:${ports[0]}" --data "$data" 2>&1)
    like "$data is refused" "^65 .*holds etcd's data.*Choose another directory" "$? $(tr '\n' ' ' <<<"$out")"
done
is "and nothing is left there" "$before" "$(find etcd)"

mkdir volume
named 0 old --data volume/data
ready 0 && put_until 0 k v >/dev/null
kill_nine 0
mv etcd/data/member volume/data
named 0 old --data volume/data
is "a node with data of its own there starts" v "$(ready 0 && get_until 0 k)"
warns "and warns" 0 etcd_data_ignored "also holds etcd's data"
rm -r volume/data/member
is_quiet "until etcd's files are gone" 0 etcd

# ---- unused data; test_node_nearby_data.c has the other places ----
named 1 other --data volume/data
ready 1
kill_nine 0
kill_nine 1
named 1 other --data volume/data
ready 1
is_quiet "a cluster that was founded beside a running node does not warn" 1 unused
kill_nine 1
rm -r volume/data/other

named 0 new --data volume/data
warns "a new name on an old volume warns" 0 founded_beside_data "unused data in [^ ]*/volume/data/old\."
"$consens" status --endpoints "$(url 0)" >/dev/null
is "consens status still exits with 0" 0 $?
kill_nine 0
mv volume moved
named 0 new --data moved/data
warns "also after a restart elsewhere" 0 founded_beside_data "unused data in [^ ]*/moved/data/old\."
named 1 old --data moved/data
ready 1
is_quiet "but not while that data is served" 0 unused
is_quiet "and the node with the data never warns" 1 unused
kill_nine 1
until_true 10 has_warning 0 unused && rm moved/data/new/founded-beside
is "the warning returns with its cause" 0 $?
is_quiet "deleting the file dismisses it" 0 unused
kill_nine 0

# ---- settings that name no other member ----
mkdir grown && cd grown || exit 1
printf 'cluster\n    node\n        n2\n            http = "127.0.0.1:%s"\n' "${ports[2]}" >n2.cfg
PORT=${ports[0]} serve 0
ready 0 && put_until 0 k v >/dev/null
is_quiet "a single node has no warning" 0 "would found"
named 1 n1 --join="$(url 0)"
until_true 30 grep -q first_member_needs_join "$work/node-1.log"
is "the second member points to the first" 0 $?
ready 1
JOIN=$(url 0) serve 2 --config n2.cfg
until_true 30 has_voters 0 3
is_quiet "a member with --join has no warning" 1 "would found"

advice() { warnings "$1" | grep -oE -- "$2http://[^ ]*"; } # node, the start of the form
follows_advice() { # what, node, its directory, the command that starts it
    kill_nine "$2"
    "$4"
    ready "$2"
    is_quiet "$1 ends the warning" "$2" "would found"
    kill_nine "$2"
    rm -r "$3"
    "$4"
    is "$1 brings the data back to a lost disk" v "$(ready "$2" && get_until "$2" k)"
    until_true 30 has_voters "$2" 3
    is_quiet "and the node has founded nothing" "$2" "found"
}

warns "the first node of a grown cluster warns" 0 would_found_anew "would found a new, empty cluster"
variable=$(advice 0 JOIN=)
with_variable() { JOIN=${variable#JOIN=} PORT=${ports[0]} serve 0; }
follows_advice "$variable" 0 "consens-data-${ports[0]}" with_variable

kill_nine 1
named 1 n1
warns "so does a member that has lost its flag" 1 would_found_anew "--join=http"
flag=$(advice 1 --join=)
with_flag() { named 1 n1 "$flag"; }
follows_advice "$flag" 1 consens-data/n1 with_flag

kill_nine 2
with_file() { serve 2 --config n2.cfg; }
printf 'server\n    join = 1\n' >>n2.cfg
with_file
warns "and one whose file has join = 1, but no other node" 2 would_found_anew "join = http"
line=$(advice 2 'join = ')
sed -i "s|join = 1|$line|" n2.cfg
follows_advice "$line" 2 consens-data/n2 with_file

# A node that lists a member joins without a URL, so it cannot know beforehand that it will.
kill_nine 1
rm -r consens-data/n1
cp -r ../moved/data/old consens-data
sed /join/d n2.cfg | sed /^server/d >n1.cfg
named 1 n1 --config n1.cfg --join
is "a node that joins beside unused data gets the cluster's" v "$(ready 1 && get_until 1 k)"
until_true 10 test ! -e consens-data/n1/founded-beside
is "and never warns of it" "0 0" "$? $(grep -c founded_beside "$work/node-1.log")"
