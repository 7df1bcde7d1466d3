#!/usr/bin/env bash
# An empty store never stands in for the data in etcd's directory.
# needs: more time; quicker: test_node_nearby_data.c
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
free_ports 1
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
