# lib_cluster.sh: starts nodes and clusters. lib.sh sources it. ../support/nodes.py does the same for Python.
# shellcheck shell=bash disable=SC2154,SC2034 # lib.sh sets work, via and consens, and uses pids

# spawn_node NODE COMMAND...: runs consens or etcd in the background. At the script's end lib.sh kills
# the process, and searches its log for reports of sanitizers. The log is $work/node-NODE.log, where
# `log_name` may replace NODE.
spawn_node() {
    "${@:2}" >>"$work/node-${log_name:-$1}.log" 2>&1 &
    pids[$1]=$!
}

# spawn_with_new_log NODE COMMAND...: the log is emptied before this returns, so that a wait for a
# line cannot find that of an earlier process.
spawn_with_new_log() {
    : >"$work/node-${log_name:-$1}.log"
    spawn_node "$@"
}

# start_cluster COUNT [SECONDS]: starts so many nodes on new ports, and waits until all are ready.
start_cluster() { free_ports "$1" && start_all && until_true "${2:-30}" all_ready; }

# bootstrap_cluster [OPTION...]: founds the cluster of nodes with a secret or `insecure`, which wait for
# that after their first start. It runs in $work, by default with consens.cfg, and through ${via[@]}.
bootstrap_cluster() {
    [ $# -gt 0 ] || set -- --config consens.cfg
    (cd "$work" && "${via[@]}" "$consens" bootstrap "$@") >"$work/bootstrap.log" 2>&1 && return
    is 'consens bootstrap founds the cluster' 0 "$? $(<"$work/bootstrap.log")"
    return 1
}

# mark_bootstrap DIRECTORY: gives that order by a file in the first node's server/data, before it starts.
mark_bootstrap() { (umask 077 && mkdir -p "$1" && touch "$1/bootstrap"); }

has_stored_log() { body_of "$1" /-/status | grep -qE '"length":([1-9][0-9]*),"durable":\1,'; }

# await_disks NODE...: waits until each has a log, and all of it is on its disk. A node is ready and
# acknowledges writes once a quorum has stored them, which need not include that node.
await_disks() {
    local i
    for i; do until_true 60 has_stored_log "$i"; done
}

# node_entry NAME PORT [SETTING VALUE]...: prints a node for the section cluster/node of a file.
node_entry() {
    printf '        %s\n' "$1"
    printf '            %s = "%s"\n' http "127.0.0.1:$2" "${@:3}"
}
