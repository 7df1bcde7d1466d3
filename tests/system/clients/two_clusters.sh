#!/usr/bin/env bash
# Three nodes were each set up as a cluster of one. No command that is given two of them acts on either.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
with_threads 4
cd "$work" || exit 1
free_ports 3 && with_etcd
for i in 0 1 2; do start $i CLUSTER=; done
until_true 30 all_ready
for i in 0 1 2; do put_until $i k "n$i"; done >out

run() { # endpoints, command: prints the exit code, stdout and stderr
    CONSENS_ENDPOINTS=$1 "$consens" "${@:2}" </dev/null >out 2>err
    echo "$? $(paste -s out) $(paste -s err)"
}
client_port() { echo "tcp://127.0.0.1:$((ports[$1] + 20000))"; }
etcd_url() { echo "http://$(etcd_address "$1")"; }
urls=$(url 0),$(url 1),$(url 2)

for command in 'lock job -- touch ran' 'get k' 'put k x' 'del k' 'watch k' export 'snapshot save backup' 'env k --wait 100ms -- touch ran'; do
    # shellcheck disable=SC2086 # several words
    like "$command is refused" '^4  .*lead to different clusters' "$(run "$urls" $command)"
done
like 'the error names two endpoints' "^4  .*two_clusters.*$(client_port 1) is in [0-9a-f]{16}, and $(client_port 0) in" \
    "$(run "$(client_port 1),$(client_port 0)" lock job -- touch ran)"
like 'status shows a node, and the conflict' '^4 .*summary: .*two_clusters' "$(run "$urls" status)"
like "so it does at etcd's ports" '^4 .*summary: .*two_clusters' "$(run "$(etcd_url 0),$(etcd_url 1)" status)"
like '... where other commands are refused too' '^4  .*two_clusters' "$(run "$(etcd_url 0),$(etcd_url 1)" snapshot save backup)"
is 'nothing has run or was saved' '' "$(ls ran backup 2>/dev/null)"
is 'nothing was written' 'n0 n1 n2' "$(get 0 k) $(get 1 k) $(get 2 k)"

like 'one node under two addresses is one cluster' '^0 n0' "$(run "$(url 0),tcp://localhost:$((ports[0] + 20000))" get k)"
kill_nine 2
like 'a node that is down hides no conflict' '^4  .*two_clusters' "$(run "$(url 2),$(url 1),$(url 0)" get k)"
like '... and is none' '^0 n0' "$(run "$(url 0),$(url 2)" get k)"
kill -STOP "${pids[1]}"
like 'nor is one that hangs' '^0 n0' "$(run "$(client_port 0),$(client_port 1)" get k)"
