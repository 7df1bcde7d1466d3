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
for unrelated in ETCD=1 PEER=other INSECURE=maybe MAX_LEVEL=debug CLIENT=/usr/bin/consens; do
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
is 'the default node is untouched' default "$(get 0 k)"
