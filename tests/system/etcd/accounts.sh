#!/usr/bin/env bash
# The commands of config/docs/etcd-auth.md on three nodes: passwords, rights on all ports, and login tokens.
# needs: tools
. "$(dirname "$0")/../lib.sh"
with_threads 4
export ETCDCTL_API=3 no_proxy='*'
cd "$work" || exit 1

etcd_cluster 3
is 'three nodes are ready' 0 $?
ctl() { timeout 20 etcdctl --command-timeout 15s --dial-timeout 15s --endpoints "$(etcd_address "$1")" "${@:2}" 2>&1 | paste -sd ' '; }
root() { ctl "$1" --user 'root:first password' "${@:2}"; }
call() { curl -sS -m 20 "http://$(etcd_address "$1")/v3/$2" -d "$3" -H "Authorization: ${token:-}"; }
has_text() { grep -qs "$2" "$1"; }

curl -sN -m 60 "$(url 1)/service/?watch" >anonymous &
helpers+=($!)
until_true 10 has_text anonymous .
example=$(awk '/^```/ { fences++; next } fences == 1' "$here/../../config/docs/etcd-auth.md")
like 'the example of the manual runs' 'Authentication Enabled.OK$' \
    "$(ETCDCTL_ENDPOINTS=$(etcd_address 0) ETCDCTL_COMMAND_TIMEOUT=15s timeout 60 bash -ec "$example" 2>&1 | xargs)"
until_true 10 has_text anonymous unauthorized
is 'it ends a watch without a credential' 0 $?
like 'a stranger is refused' 'user name is empty' "$(ctl 1 get /service/leader)"
like 'also on the native port' 'name and password' "$(get 2 /service/leader)"
like 'but sees the members' '(started, [^,]+, [a-z]+://.*){3}' "$(ctl 2 member list)"
like 'and the metrics' 'etcd_server_has_leader 1' "$(curl -sS -m 20 "http://$(etcd_address 1)/metrics")"
like 'a wrong password is refused' 'authentication failed' "$(ctl 1 --user patroni:guess get /service/leader)"

token=$(call 0 auth/authenticate '{"name":"patroni","password":"second password"}' | jq -r .token)
key=$(printf /service/leader | base64)
kill_nine 2 && start 2 && until_true 30 all_ready
like 'a login token is valid on another node, after its restart' '"count":"1"' "$(call 2 kv/range "{\"key\":\"$key\"}")"
like 'for its own keys only' 'permission denied' "$(call 2 kv/range '{"key":"YQ=="}')"

curl -sN -m 60 "http://$(etcd_address 2)/v3/watch" -H "Authorization: $token" -d "{\"create_request\":{\"key\":\"$key\"}}" >watched &
helpers+=($!)
until_true 10 has_text watched created
root 0 user revoke-role patroni patroni >/dev/null
root 0 put /service/leader n2 >/dev/null
until_true 10 has_text watched 'canceled.*permission denied'
is 'a revoked role ends a watch before the next change' '0 0' "$? $(grep -c events watched)"
root 0 user add admin:same >/dev/null && root 0 user grant-role admin root >/dev/null
etcdctl --endpoints "$(etcd_address 1)" --user admin:same watch /service/leader --rev 1 >resumed 2>&1 &
helpers+=($!)
until_true 20 has_text resumed n2
root 0 user passwd admin --interactive=false <<<same >/dev/null
root 0 put /service/leader n3 >/dev/null
until_true 20 has_text resumed n3
is 'a watcher that knows the new password resumes' 'n1 n2 n3' "$(grep -x 'n.' resumed | xargs)"
root 0 user passwd patroni --interactive=false <<<third >/dev/null
like 'a new password voids the token' 'invalid auth token' "$(call 1 kv/range "{\"key\":\"$key\"}")"
member=$(url 0) own_ports=("${ports[@]}")
free_ports 1
joining=(env PORT="${ports[0]}" timeout 60 "$consens" server --join="$member")
ports=("${own_ports[@]}")
like 'a node cannot join without a password' 'CONSENS_USER' "$("${joining[@]}" 2>&1)"
CONSENS_USER=root CONSENS_PASSWORD='first password' "${joining[@]}" >node-3.log 2>&1 &
joiner=$!
has_joined() { [ "$(ctl 0 member list | grep -o started | wc -l)" = 4 ]; }
until_true 30 has_joined
is 'but with one it can' 0 $?
kill $joiner
root 0 auth disable >/dev/null
like 'while auth is off, it is ignored' '"count":"1"' "$(call 1 kv/range "{\"key\":\"$key\"}")"
is 'no log has a password or a hash' 0 "$(cat node-*.log | grep -c 'first password\|second password\|third\|guess\|[$]2a')"
