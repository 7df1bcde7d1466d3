#!/usr/bin/env bash
# A command never turns to the node on the default port while a variable names another cluster.
# needs: root
[ -n "${is_inside:-}" ] || exec unshare --net env is_inside=1 bash "$0"
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
ip link set lo up && cd "$work" || exit 1
unset "${!CONSENS_@}"
ports=(3000 4000)
for i in 0 1; do start $i CLUSTER=; done
until_true 30 all_ready
{ put_until 0 k default && put_until 1 k named; } >out

run() { # VARIABLES, command: prints the exit code, stdout and stderr
    local variables
    read -ra variables <<<"$1"
    env "${variables[@]/#/CONSENS_}" "$consens" "${@:2}" </dev/null >out 2>err
    echo "$? $(cat out) $(paste -s err)"
}

for named in NODES=http://127.0.0.1:4000 NODES=127.0.0.1:4000 NODES=a=127.0.0.1:4000,a=127.0.0.1:5000 \
    HTTP=http://127.0.0.1:4000 HTTP=4000 HTTP=127.0.0.1:60000 CLIENT=127.0.0.1:24000 CLIENT_SECURE=127.0.0.1:24000; do
    like "CONSENS_$named is refused" "^2  .*CONSENS_${named%%=*}" "$(run "$named" get k)"
    is '... but not if an option names the cluster' '0 named ' "$(run "$named" get k --endpoints "$(url 1)")"
done
for command in 'clear k' 'put k x' 'snapshot save backup' export import status 'member list' 'sync k d --once' 'env k -- true' \
    'lock l -- true'; do
    # shellcheck disable=SC2086 # several words
    like "$command refuses too" '^2  .*CONSENS_NODES' "$(run NODES=http://127.0.0.1:4000 $command)"
done
for unrelated in ETCD=1 PEER=other INSECURE=maybe CLIENT=/usr/bin/consens; do
    warning="consens: ignoring .*CONSENS_${unrelated%=*}"
    like "CONSENS_$unrelated is only a warning" "^0 default $warning" "$(run "$unrelated" get k)"
    for named in NODES=n1=127.0.0.1:4000 HTTP=127.0.0.1:4000; do
        like "... and leaves CONSENS_$named in force" "^0 named $warning" "$(run "$unrelated $named" get k)"
    done
done
like 'likewise CONSENS_CLIENT' '^0 named ' "$(run 'ETCD=1 CLIENT=tcp://127.0.0.1:24000' get k)"
"$consens" init --secret secret >out 2>&1
like 'a command that needs no node ignores the list' '^0 cs1_' "$(run NODES=127.0.0.1:4000 token root --secret secret)"
like 'an invalid secret is never skipped' '^2  .*CONSENS_SECRET' "$(run "SECRET=$(tail -n 1 secret)" get k)"
for mistake in CONSENS_{ENDPOINTS,CONFIG,NODES,HTTP,CLIENT,SECRET}= 'CONSENS_ENDPOINTS=" "' \
    {CONSENS_ENDPOINT,consens_endpoints,CONSENS_CONFIG_FILE,CONSENS_PORT,ETCDCTL_ENDPOINTS}=4000; do
    env "$mistake" "$consens" del k 2>err
    code=$?
    like "$mistake takes no default" "^2 .*${mistake%%=*}" "$code $(cat err)"
    [ "$mistake" != CONSENS_SECRET= ] || continue
    is '... and does not matter beside an option' named "$(env "$mistake" "$consens" get k --endpoints "$(url 1)")"
done
for command in ready top 'snapshot save backup'; do
    # shellcheck disable=SC2086 # several words
    like "$command refuses an empty variable too" '^[12]  .*CONSENS_ENDPOINTS is set but empty' "$(run ENDPOINTS= $command)"
done
is 'other empty and unknown variables are harmless' '0 default ' "$(run 'ETCD= DATA= COLOR=red' get k)"
like 'an empty CONSENS_FENCE writes nothing' '^2  .*CONSENS_FENCE is set but empty' "$(run FENCE= put k unfenced)"
like '... and takes no lock' '^2  .*CONSENS_FENCE is set but empty' "$(run FENCE= lock l -- true)"
is '... and does not hinder a read' '0 default ' "$(run FENCE= get k)"
is 'the default node is untouched' default "$(get 0 k)"

# ---- the default node is down, and a file in the usual place names another cluster
kill_nine 0
advice='--endpoints or CONSENS_ENDPOINTS.*--config'
for command in status 'put k x' 'snapshot save backup'; do
    # shellcheck disable=SC2086 # several words
    like "$command names the options" "^4  .*$advice" "$(run '' $command --timeout 300ms)"
done
like 'so does ready' "^1  .*$advice" "$(run '' ready)"
is 'a named endpoint needs no such advice' 0 "$(run '' get k --endpoints tcp://127.0.0.1:23000 --timeout 300ms | grep -c -e --config)"
mkdir consens-dev && { printf 'cluster\n    node\n' && node_entry n1 4000; } >consens-dev/consens.cfg
like 'the file is suggested, not used' '^4  .*try --config ./consens-dev/consens.cfg' "$(run '' get k --timeout 300ms)"
is 'and leads to its node' '0 named ' "$(run '' get k --config ./consens-dev/consens.cfg)"

# ---- the machine's file names a cluster, and a trial node has the default port
mv consens-dev etc && start 0 CLUSTER= && until_true 30 all_ready
install -m 755 "$consens" program && chmod 755 .
with_etc() { unshare --mount sh -c 'mount -t tmpfs none /etc && cp -a etc /etc/consens && cd / && exec "$@"' - "$@" 2>&1; }
is 'commands read /etc/consens' named "$(with_etc "$work/program" get k)"
chmod 700 etc
like '... and a user who cannot gets no other node' '^consens get: cannot read /etc/consens/consens.cfg.*Try sudo' \
    "$(with_etc setpriv --reuid 65534 --regid 65534 --clear-groups "$work/program" get k)"
kill_nine 0
like 'an empty list names its sources' '^2  .*--endpoints or CONSENS_ENDPOINTS' "$(run '' get k --endpoints ,)"
like 'a URL without a port says which one it means' '^4  .*means 80.*3000' "$(run '' get k --endpoints http://localhost --timeout 1s)"
