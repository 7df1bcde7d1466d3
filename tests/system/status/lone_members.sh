#!/usr/bin/env bash
# needs: tools
# Nodes that have run alone warn of settings that name others, unless they are the rest of a larger cluster.
# All have a hard limit of 1,024 open files.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
with_threads 4
cd "$work" || exit 1
export no_proxy='*' ETCDCTL_API=3 CONSENS_LOG_SEGMENT=40M
ulimit -n 1024
free_ports 2
words='is a cluster of its own'

peer() { echo "http://127.0.0.1:$((ports[$1] + 10000))"; }
ctl() { etcdctl --endpoints "$(url "$1")" "${@:2}" 2>&1; }
status() { "$consens" status --endpoints "$(url "$1")" 2>&1; }
serves() { is_ready "$1" || [[ $(body_of "$1" /health) == *'"true"'* ]]; }
warns() { status "$1" | grep -q -- "${2:-$words}" && serves "$1"; }
soon() { until_true 30 "${@:2}"; is "$1" 0 $?; }
is_quiet() { # WHAT NODE
    until_true 30 serves "$2"
    is "$1" summary: "$(status "$2" | grep -oE "^summary:|$words")"
}
# The file is written in the background. A node that is killed before that refuses a longer list instead.
has_members() { find "$1" -name members | grep -q .; } # DIRECTORY
restart() { # NODE COMMAND...
    [ -z "${pids[$1]:-}" ] || kill_nine "$1"
    spawn_with_new_log "$@"
}

# ---- etcd's flags ----
program=("$consens" etcd)
both="m0=$(peer 0),m1=$(peer 1)"
member() { # NODE LIST [FLAG...]
    restart "$1" "${program[@]}" --name "m$1" --{listen,advertise}-client-urls="$(url "$1")" \
        --{listen,initial-advertise}-peer-urls="$(peer "$1")" --initial-cluster "$2" "${@:3}"
}
member 0 "m0=$(peer 0),m0=http://127.0.0.2:${ports[0]}"
member 1 "m1=$(peer 1)"
for i in 0 1; do
    is_quiet "m$i runs alone" $i
    soon 'and stores its members' has_members m$i.etcd
    ctl $i put "of-m$i" v >/dev/null
    member $i "$both" --quota-backend-bytes 100000
done
for i in 0 1; do soon "m$i warns of a list of two, and serves" warns $i "$words, although initial-cluster"; done
soon 'the log has the warning' grep -q "warn .*name=alone .*$words" node-0.log

"$consens" snapshot save saved --endpoints "$(url 1)" &>/dev/null
kill_nine 1
mv m1.etcd aside
ctl 0 member add m1 --peer-urls "$(peer 1)" >/dev/null
member 1 "$both" --initial-cluster-state existing --quota-backend-bytes 100000
for i in 1 0; do is_quiet "after the advice, m$i does not warn" $i; done
is 'the merged cluster and the backup have all writes' 'of-m0 of-m1' \
    "$({ ctl 1 get --prefix of- && "$consens" export --from saved; } 2>&1 | grep -o 'of-m.' | xargs)"

head -c 92000 /dev/zero | tr '\0' x | ctl 0 put large >/dev/null
for i in 0 1; do soon "near the quota, m$i names the flag" warns $i 'that --quota-backend-bytes allows'; done
is 'and no command that needs a ZeroMQ port' '' "$(status 0 | grep 'consens ls')"

remove_second() { ctl 0 member remove "$(ctl 0 member list | awk -F', ' '$3 == "m1" { print $1 }')" >/dev/null; }
soon 'a member is removed' remove_second
member 0 "$both"
is_quiet 'the shrunk cluster does not warn' 0

# ---- etcd's own data: m0 is the rest of two founders, and m1 was founded alone ----
program=(etcd --heartbeat-interval 20 --election-timeout 200)
member 1 "m1=$(peer 1)" --data-dir lone
soon 'etcd runs alone' serves 1
member 0 "m0=$(peer 0),lost=http://127.0.0.1:$((ports[0] + 20000))" --data-dir rest
soon 'another etcd lacks its peer' grep -q 'starting a new election' node-0.log
member 0 "$both" --data-dir rest --force-new-cluster
soon 'and is recovered' serves 0
ctl 0 put k v >/dev/null
program=("$consens" etcd)
member 0 "$both" --data-dir rest
member 1 "$both" --data-dir lone
is_quiet 'a cluster that etcd has recovered does not warn' 0
soon 'one that etcd has founded alone does' warns 1

# ---- native settings ----
node() { restart "$1" "$consens" server --node "n$1" --data "native/$1/data" "${@:2}"; }
alone() { node "$1" --http "127.0.0.1:${ports[$1]}" "${@:2}"; }
mkdir -p native/{0,1}
alone 0
alone 1
for i in 0 1; do is_quiet "n$i runs alone" $i; done
for i in 0 1; do soon "n$i stores its members" has_members native/$i; done
kill_nine 0
alone 1 --join="$(url 0)"
is_quiet 'a URL to join that is down proves nothing' 1
{ printf 'cluster\n    node\n' && node_entry n0 "${ports[0]}" && node_entry n1 "${ports[1]}"; } >both.cfg
node 0 --config both.cfg
soon 'a file with two nodes causes the warning' warns 0
soon 'and so does a URL that leads to another cluster' warns 1

kill_nine 0
"$consens" recover --force --node n0 --data native/0/data --config both.cfg &>recover.log
is 'the node is recovered' 0 $?
node 0 --config both.cfg
is_quiet 'and no longer warns' 0

kill_nine 1
rm -r "$XDG_STATE_HOME/consens" # it names the directory that this address had
start 1 CLUSTER=
is_quiet 'a node without settings runs alone' 1
soon 'and stores its members' has_members "consens-data-${ports[1]}"
kill_nine 1
start 1
soon 'CLUSTER causes the warning' warns 1
