#!/usr/bin/env bash
# needs: tools
# etcd's users, passwords and rights move to consens and back, in snapshots (U7).
# ETCD=DIRECTORY names the programs of another release. USERS=N adds that many with long names.
# long accounts-newer-etcd: ETCD=$(tests/tools/etcd.sh) USERS=1000
PATH=${ETCD:+$ETCD:}$PATH
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
export no_proxy='*'
cd "$work" || exit 1
utl=etcdctl
[ -x "${ETCD:-}/etcdutl" ] && utl=etcdutl
free_ports 2
at=http://127.0.0.1:${ports[1]} peer=http://127.0.0.1:$((ports[1] + 10000))
member=(--data-dir etcd --initial-advertise-peer-urls "$peer" --initial-cluster "default=$peer")
call() { curl -s -m 20 "$at/v3/$1" -d "$2" ${3:+-H "Authorization: $3"}; } # PATH, JSON [TOKEN]
log_in() { call auth/authenticate "{\"name\": \"$1\", \"password\": \"$2\"}" | sed -n 's/.*"token":"\([^"]*\)".*/\1/p'; }
root() { etcdctl --endpoints "$at" --user root:secret "$@" 2>&1; }
is_up() { curl -s -m 1 "$at/v3/kv/range" -d '{"key": "eA=="}' | grep -qE 'revision|user name is empty'; }
serve_etcd() {
    log_name=etcd spawn_node 0 etcd "${member[@]}" --listen-client-urls "$at" --advertise-client-urls "$at" \
        --listen-peer-urls "$peer" --bcrypt-cost 4 --heartbeat-interval 10 --election-timeout 50
    until_true 30 is_up
}
describe() { # prints the users and roles, and the outcome of each login and of requests under it
    local login token key
    token=$(log_in root secret)
    {
        call auth/user/list '{}' "$token" && call auth/role/list '{}' "$token"
        call auth/user/get '{"name": "app"}' "$token" && call auth/role/get '{"role": "app"}' "$token"
    } | jq -cS 'del(.header)' | cksum
    for login in app:first app:wrong 'ü /:a b' blank: certified: late:third; do
        token=$(log_in "${login%:*}" "${login#*:}")
        printf '\n%s %s' "$login" "${token:+in}"
        for key in ${token:+YXBwL3g= ZmxhZw== ZmxhZ3M= ZHJvcA==}; do # app/x, flag, flags, drop
            call kv/range "{\"key\": \"$key\"}" "$token" | grep -q revision && printf ' r' || printf ' -'
            call kv/put "{\"key\": \"$key\"}" "$token" | grep -q revision && printf w || printf -
        done
    done
}

serve_etcd
{
    for user in '"root", "password": "secret"' '"app", "password": "first"' '"ü /", "password": "a b"' '"blank"' \
        '"certified", "options": {"no_password": true}'; do
        call auth/user/add "{\"name\": $user}"
    done
    for ((i = 0; i < ${USERS:-0}; i++)); do call auth/user/add "{\"name\": \"$(printf %0256d $i)\", \"password\": \"x\"}"; done
    call auth/role/add '{"name": "app"}'
    for right in '"READWRITE", "key": "YXBwLw==", "range_end": "YXBwMA=="' '"READ", "key": "ZmxhZw=="' '"WRITE", "key": "ZHJvcA=="'; do
        call auth/role/grant "{\"name\": \"app\", \"perm\": {\"permType\": $right}}"
    done
    call auth/user/grant '{"user": "root", "role": "root"}' && call auth/user/grant '{"user": "app", "role": "app"}'
    call lease/grant '{"ID": 1, "TTL": 900}' && call kv/put '{"key": "YXBwL2hlbGQ=", "lease": 1}'
    call lease/grant '{"ID": 2, "TTL": 900}' && call kv/put '{"key": "b3RoZXI=", "lease": 2}'
    call auth/enable '{}'
    root snapshot save etcd.db
} >out
before=$(describe)
like 'etcd has the rights' '^app:first in rw r- -- -w$' "$before"
kill_nine 0

# ---- to consens
like 'verify names the users and roles' 'authentication: enabled.users: [0-9]+ \(.*roles: 1 \(app\).*obstacles: 0' \
    "$("$consens" snapshot verify etcd.db | paste -s)"
PORT=${ports[0]} "$consens" snapshot restore etcd.db --data ours >out 2>&1
is 'a node without a secret restores them' 0 $?
PORT=${ports[0]} spawn_node 0 "$consens" server --data ours --etcd "${at#*//}"
until_true 30 is_up
is 'the same passwords log in, with the same rights' "$before" "$(describe)"
is 'the native port refuses strangers' 401 "$(code "$(url 0)/app/x")"
token=$(log_in app first)
like "a lease of etcd's with a foreign key is not the user's" 'permission denied' "$(call lease/revoke '{"ID": 2}' "$token")"
like 'one with its own keys is' '"revision"' "$(call lease/revoke '{"ID": 1}' "$token")"
root user add late:third >out && root user grant-role late app >out
before=$(describe)
root snapshot save back.db >out
kill_nine 0
is 'the saved file has them too' "true $((${USERS:-0} + 6)) 1" \
    "$("$consens" snapshot verify back.db --json | jq -j '"\(.authentication) \(.users.count) \(.roles.count)"')"

# ---- and back
rm -r etcd
"$utl" snapshot restore back.db "${member[@]}" >>node-etcd.log 2>&1
serve_etcd
like 'etcd refuses strangers' 'user name is empty' "$(call kv/range '{"key": "eA=="}')"
is 'and has the same passwords and rights, also the new ones' "$before" "$(describe)"
like 'it changes them' 'User blank deleted' "$(root user delete blank)"
kill_nine 0
