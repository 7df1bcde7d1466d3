#!/usr/bin/env bash
# A script may export, for its own use, variables that have the name of a setting.
# needs: time; quicker: test_config_variables.c and start/variables.sh
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
unset CONSENS_USER CONSENS_PASSWORD CONSENS_ENDPOINTS
free_ports 3
with_etcd

run() { # NAME=VALUE, command
    env "$1" "$consens" "${@:2}" --config consens.cfg </dev/null 2>&1
    echo " exit $?"
}
auth() { curl -fs "${credential[@]}" "$scheme://$(etcd_address "$i")/v3/auth/$1" -d "$2" >/dev/null; }

for i in 0 1; do
    mkdir "$work/$i" && cd "$work/$i" || exit 1
    "$consens" init "127.0.0.1:${ports[i]}" >/dev/null 2>&1
    token=$("$consens" token root --config consens.cfg)
    scheme=https credential=(--cacert ca.pem --oauth2-bearer "$token")
    if [ $i = 0 ]; then
        sed -i '/^ *secret *=/d' consens.cfg
        scheme=http credential=()
    fi
    spawn_node "$i" "$consens" server --config consens.cfg --node n1 --etcd "$(etcd_address $i)"
    [ $i = 0 ] || bootstrap_cluster --config "$i/consens.cfg"
    "$consens" put k v --config consens.cfg --timeout 30s >/dev/null
    for variable in USER=backup PASSWORD=x HTTP=http://store.invalid:3000/ NODES='a b c' NODES=3 CLIENT=/usr/bin/consens \
        PEER=other INSECURE=maybe LOG_LEVEL=9; do
        is "$scheme: a command works with CONSENS_$variable" 'v exit 0' "$(run "CONSENS_$variable" get k)"
    done
    like "$scheme: so does a backup" 'exit 0' "$(run CONSENS_USER=backup snapshot save backup)"
    is "$scheme: a job keeps the variable" backup \
        "$(CONSENS_USER=backup "$consens" lock l --config consens.cfg -- printenv CONSENS_USER)"
    like "$scheme: an unusable secret is never ignored" 'exit 6' "$(run CONSENS_SECRET=missing get k)"
    if [ $i = 0 ]; then
        CONSENS_USER=backup PORT=${ports[2]} spawn_node 2 "$consens" server --join="$(url 0)" --replica
        until_true 30 is_ready 2
        is 'a node joins with CONSENS_USER' 0 $?
    else
        is 'a token goes before a name without a password' 'v exit 0' "$(CONSENS_TOKEN=$token run CONSENS_USER=backup get k)"
    fi

    auth user/add '{"name": "root", "password": "first"}' && auth user/grant '{"user": "root", "role": "root"}' && auth enable {}
    like "$scheme: once users are enabled, the name needs its password" 'no password.*exit 2' \
        "$(run CONSENS_USER=backup get k | paste -s)"
done
kill_nine 1
like 'without a response, the name does not become root' 'unset CONSENS_USER to act as root' "$(run CONSENS_USER=backup get k)"
