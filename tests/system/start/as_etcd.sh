#!/usr/bin/env bash
# Nodes that start as etcd: a move with the data, a repeated recovery, and a data-dir that is one level off.
# needs: more time; quicker: test_as_etcd.c and start/evidence.sh
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
with_threads 4
cd "$work" || exit 1
free_ports 10 # three each of HTTP, etcd's API and peers; and a new peer port
peers=("$(url 6)" "$(url 7)" "$(url 8)")
initial="m0=${peers[0]},m1=${peers[1]},m2=${peers[2]}"
launch() { # node [DATA-DIR]
    CONSENS_HTTP=127.0.0.1:${ports[$1]} spawn_node "$1" "$consens" etcd --name "m$1" --data-dir "${2:-v$1/d}" \
        --initial-cluster "$initial" --{listen,advertise}-client-urls="$(url $(($1 + 3)))" \
        --{listen,initial-advertise}-peer-urls="${peers[$1]}"
}
is_whole() { is_ready 0 && is_ready 1 && is_ready 2 && [ "$(field 0 failures_tolerated)" = 1 ]; }
heals() { until_true 60 is_whole; is "$1" '0 value' "$? $(get_until 2 key)"; }
end() { for i in "$@"; do kill_nine "$i"; done; }

for i in 0 1 2; do launch $i; done
until_true 60 is_whole
put_until 0 key value >/dev/null

id_of_m2() { curl -s "$(url 3)/v3/cluster/member/list" -d '{}' | grep -oP '"ID":"\K\d+(?=","name":"m2")'; }
update_m2() { insist "$(url 3)/v3/cluster/member/update" -d "{\"ID\":\"$member\",\"peerURLs\":[\"${peers[2]}\"]}" >/dev/null; }
member=$(until_true 30 id_of_m2)
kill "${pids[2]}" && wait "${pids[2]}"
cp -a v2/d v2/moved
peers[2]=$(url 9)
update_m2
launch 2 v2/moved
heals 'a member moves with its data'
kill "${pids[@]}" && wait "${pids[@]}"
rm -r v2/d && mv v2/moved v2/d
peers=("${peers[@]/127.0.0.1/127.0.0.2}")
initial="m0=${peers[0]},m1=${peers[1]},m2=${peers[2]}"
for i in 0 1 2; do launch $i; done
until_true 60 is_ready 0
update_m2
heals 'all members get new addresses at once'
end 0 1 2

for _ in 1 2; do "$consens" recover --force --data-dir v1/d >out 2>&1; done
like 'a repeated recovery keeps the name' '^m1: revision' "$(cat out)"
launch 0 v1/d
until_true 30 is_ready 0
is '... also against another --name' 'value m1' "$(get_until 0 key) $(field 0 node)"
end 0

initial=m0=${peers[0]}
launch 0 v0/d/member
wait "${pids[0]}"
like 'the folder member is refused' '^65 .*the directory above' "$? $(tail -n 1 node-0.log)"
