#!/usr/bin/env bash
# Watchers, lock waiters and lease holders run through the routine procedures of the manuals, on nodes that start as etcd
# and on a secure cluster. etcdctl is that of Debian 13, because 3.4 never logs in again. CLUSTERS chooses one of the two.
# With FAULTS=all, every member leads and is replaced in turn, the nodes restart after each procedure, and the secure
# cluster gets new certificates too.
# needs: tools
# long maintenance: FAULTS=all
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/maintenance/lib.sh
. "$here/maintenance/lib.sh"
PATH=$("$here/../tools/etcd.sh" trixie):$PATH || exit 1
earlier=$("$here/../released/last.sh" program) || exit 1
export no_proxy='*' ETCDCTL_DIAL_TIMEOUT=30s ETCDCTL_COMMAND_TIMEOUT=30s
like 'etcdctl is 3.5 or later' 'version: 3\.[5-9]' "$(etcdctl version)"
replaced_count=1
[ "${FAULTS:-}" != all ] || replaced_count=3
BRIEF_S=10 # the life of a certificate that expires during the test

# ---- certificates

request() { openssl req -newkey ec -pkeyopt group:P-256 -noenc -subj "/CN=$1" -keyout "$1.key" "${@:2}" 2>/dev/null; }
sign() { # NAME CA [SECONDS]
    openssl ca -batch -notext -config ca.cnf -cert "$2.pem" -keyfile "$2.key" -in "$1.csr" -out "$1.new" \
        -enddate "$(date -ud "${3:-90000} seconds" +%Y%m%d%H%M%SZ)" 2>/dev/null && mv "$1.new" "$1.pem"
}
trust() { cat "$@" >trusted.new && mv trusted.new trusted.pem; }
make_certificates() {
    local name
    printf '%s\n' '[ca]' default_ca=own '[own]' database=index new_certs_dir=. rand_serial=yes default_md=sha256 \
        policy=names unique_subject=no copy_extensions=copy '[names]' commonName=supplied >ca.cnf
    touch index
    for name in servers old new; do request $name -x509 -days 9 -out $name.pem; done
    for name in node root client reader; do request $name -addext subjectAltName=IP:127.0.0.1 -out $name.csr; done
    sign node servers && sign root old && sign client old && sign reader old && trust old.pem
}

# ---- nodes: node i has the name ni and its own copy of the secret. `members` lists those that run.

url() { echo "https://127.0.0.1:${ports[$1]}"; }
curl() { command curl --cacert servers.pem "$@"; }
is_ready() { [ "$(code --cert root.pem --key root.key "$(url "$1")/-/ready")" = 200 ]; }
on_all() { # COMMAND...: waits until it succeeds with each member as its last argument
    local i
    for i in "${members[@]}"; do until_true $PATIENCE_S "$@" "$i" || return 1; done
}
logs() { has_line "$work/node-$cluster-$2.log" "$1"; }
run_node() { # NODE ARGUMENT...
    log_name=$cluster-$1 CONSENS_SECRET=$PWD/secret-$1 spawn_node "$1" "$program" "${@:2}"
}
stop_node() { kill -TERM "${pids[$1]}" && wait "${pids[$1]}"; }
has_exited() { ! kill -0 "${pids[$1]}" 2>/dev/null; }

prepare() { # CLUSTER
    local i
    cluster=$1 members=(0 1 2) program=$earlier step=0 etcd_urls='' all_endpoints=''
    mkdir "$work/$cluster" && cd "$work/$cluster" || exit 1
    free_ports $((3 + replaced_count))
    with_etcd
    make_certificates
    (umask 077 && openssl rand -hex 32 >secret)
    for i in "${!ports[@]}"; do
        cp -p secret "secret-$i"
        etcd_urls+=${etcd_urls:+,}https://$(etcd_address "$i")
        all_endpoints+=${all_endpoints:+,}tcp://127.0.0.1:$((ports[i] + 20000))
    done
    endpoints=$(cut -d , -f -3 <<<"$all_endpoints") # running commands discover the later members
    ctl=(etcdctl --endpoints "$etcd_urls" --cacert servers.pem)
    ctl_named=("${ctl[@]}" --cert reader.pem --key reader.key)
}

# ---- the procedures of both clusters

restart_all() {
    local i
    for i in "${members[@]}"; do
        stop_node "$i" && "start_$cluster" "$i" && on_all is_ready || return 1
    done
}

perform() { # DESCRIPTION COMMAND...
    "${@:2}" >procedure.out 2>&1 || { cat procedure.out && false; }
    survive "$1" $?
}
follow() { # likewise
    perform "$@"
    if [ "${FAULTS:-}" = all ]; then
        perform 'a rolling restart' restart_all
    fi
}

upgrade() {
    program=$consens
    restart_all
}

move_leader() {
    local i
    for i in "${members[@]:0:replaced_count+1}"; do admin leader "n$i" || return 1; done
}

back_up() {
    admin snapshot save own.snapshot &&
        "${ctl_admin[@]/#$etcd_urls/https://$(etcd_address "${members[0]}")}" snapshot save etcd.snapshot
}

is_voter() { admin member ls | grep -qE "^n$1 .*voter"; }
# Go's client dials an endpoint that has long been down only every two minutes. It must not lose its last node before.
is_dialed() { # NODE: by every etcdctl
    local pid connections
    connections=$(ss -Htnp state established dst "$(etcd_address "$1")")
    for pid in "${clients[@]}"; do
        [[ $(<"/proc/$pid/comm") != etcdctl || $connections == *"pid=$pid,"* ]] || return 1
    done
}
replace_members() { # each old one leads when it is removed
    local old new
    for ((old = 0, new = 3; old < replaced_count; old++, new++)); do
        "add_to_$cluster" $new && members+=("$new") && on_all is_ready && until_true $PATIENCE_S is_voter $new &&
            { [ $old -lt 2 ] || until_true 150 is_dialed $new; } &&
            admin leader "n$old" && admin member rm "n$old" && until_true $PATIENCE_S has_exited $old || return 1
        members=("${members[@]:1}")
    done
}

has_reloaded() { # COUNT NODE: the node has loaded its secrets more often
    [ "$(grep -c secrets_loaded "$work/node-$cluster-$2.log")" -gt "$1" ]
}
load_secrets() { # NODE FILE...
    local count
    count=$(grep -c secrets_loaded "$work/node-$cluster-$1.log")
    (umask 077 && cat "${@:2}" >"secret-$1.new") && mv "secret-$1.new" "secret-$1" && until_true $PATIENCE_S has_reloaded "$count" "$1"
}
spread_secrets() { # FILE...: to the administrator's machine, and to all nodes at once
    local i job jobs=()
    (umask 077 && cat "$@" >secret.next) && mv secret.next secret
    for i in "${members[@]}"; do
        load_secrets "$i" "$@" &
        jobs+=($!)
    done
    for job in "${jobs[@]}"; do wait "$job" || return 1; done
}
rotate_secret() {
    local i
    cp secret old-secret && openssl rand -hex 32 >new-secret && spread_secrets old-secret new-secret && "publish_$cluster" || return 1
    for i in "${members[@]}"; do load_secrets "$i" new-secret old-secret && on_all is_ready || return 1; done
    spread_secrets new-secret && "publish_$cluster"
}

serves_certificate() { # NODE
    [ "$(openssl s_client -connect "$(etcd_address "$1")" -cert root.pem -key root.key </dev/null 2>/dev/null |
        openssl x509 2>/dev/null)" = "$(cat node.pem)" ]
}
renew_node_certificate() { sign node servers && on_all serves_certificate; }

admits() { [ "$(code --cert "$1.pem" --key "$1.key" "$(url "$2")/-/live")" = 200 ]; } # NAME NODE
refuses() { ! admits "$@"; }
# The clients come back with brief certificates, which are renewed before they expire.
rotate_client_ca() {
    cp root.pem former.pem && cp root.key former.key && cp root.key next.key && cp root.csr next.csr && sign next new &&
        trust old.pem new.pem && on_all admits next && mv next.pem root.pem || return 1
    sign client new $BRIEF_S && sign reader new $BRIEF_S && trust new.pem || return 1
    { nap $((BRIEF_S - 2)) && sign client new && sign reader new; } &
    renewal=$!
    on_all refuses former
}
has_ended_expired() { grep -qs 'grpc_goaway.*has expired' "$work/node-$cluster"-*.log; }
await_expiry() { wait "$renewal" && until_true $PATIENCE_S has_ended_expired; }

# A restart would replace the connections that have the brief certificates.
renew_certificates() {
    perform "a rotation of the clients' CA" rotate_client_ca
    perform 'a new certificate of the nodes' renew_node_certificate
    perform 'a backup' back_up
    perform 'changes of the leader' move_leader
    follow 'the expiry of a certificate that was renewed' await_expiry
}

stop_all() {
    local i
    for i in "${members[@]}"; do kill_nine "$i"; done
}

# ---- nodes that start as etcd: client certificates, and passwords that count from `auth enable` on

peer() { echo "https://127.0.0.1:$((ports[$1] + 10000))"; }
start_etcd() { # NODE [STATE]
    local i list=
    for i in $(printf '%s\n' "${members[@]}" "$1" | sort -u); do list+=${list:+,}n$i=$(peer "$i"); done
    CONSENS_HTTP=127.0.0.1:${ports[$1]} CONSENS_CLIENT=tcp://127.0.0.1:$((ports[$1] + 20000)) run_node "$1" etcd --name "n$1" \
        --data-dir "d$1" --initial-cluster "$list" --initial-cluster-state "${2:-new}" \
        --{listen,advertise}-client-urls="https://$(etcd_address "$1")" --{listen,initial-advertise}-peer-urls="$(peer "$1")" \
        --cert-file node.pem --key-file node.key --client-cert-auth --trusted-ca-file trusted.pem --bcrypt-cost 4 --auth-token-ttl 5
}
add_to_etcd() { "${ctl_admin[@]}" member add "n$1" --peer-urls "$(peer "$1")" && start_etcd "$1" existing; }
publish_etcd() { :; } # its commands read the secret itself

add_user() { # NAME PERMISSION
    "${ctl_admin[@]}" user add "$1:password" && "${ctl_admin[@]}" role add "$1" &&
        "${ctl_admin[@]}" role grant-permission "$1" --prefix "$2" app/ && "${ctl_admin[@]}" user grant-role "$1" "$1"
}
set_passwords_again() {
    local name
    for name in reader holder; do "${ctl_admin[@]}" user passwd $name --interactive=false <<<password || return 1; done
}
post() { curl -sN -m 60 --cert client.pem --key client.key "https://$(etcd_address "${members[0]}")/v3/$1" -d "$2" "${@:3}"; }
void_login_key() { # also ends a watch that has only a token of that key
    local token
    token=$(post auth/authenticate '{"name":"reader","password":"password"}' | jq -r .token)
    post watch "{\"create_request\":{\"key\":\"$(printf app/quiet | base64)\"}}" -H "Authorization: $token" >leaked.out &
    until_true $PATIENCE_S has_line leaked.out '"created":true' && "${ctl_admin[@]}" auth disable && "${ctl_admin[@]}" auth enable &&
        until_true $PATIENCE_S has_line leaked.out 'log in again'
}

test_etcd() {
    local i
    prepare etcd
    ctl_admin=("${ctl[@]}" --cert root.pem --key root.key)
    ctl_reader=("${ctl[@]}" --cert client.pem --key client.key --user reader:password)
    ctl_holder=("${ctl[@]}" --cert client.pem --key client.key --user holder:password)
    curl_reader=(env curl --cacert servers.pem --cert client.pem --key client.key --user reader:password)
    own_admin=(--endpoints "$all_endpoints" --secret secret --user root:password)
    own_reader=(--endpoints "$endpoints" --secret secret --user reader:password)
    own_holder=(--endpoints "$endpoints" --secret secret --user holder:password)
    for i in 0 1 2; do start_etcd $i; done
    on_all is_ready && { add_user root readwrite && add_user reader read && add_user holder readwrite; } >/dev/null
    is 'etcd: three nodes of the last release have users, but auth is off' 0 $?
    start_clients
    follow 'a rolling upgrade from the last release' upgrade
    follow 'auth enable' "${ctl_admin[@]}" auth enable
    renew_certificates
    follow 'the replacement of members' replace_members
    follow 'setting the same passwords again' set_passwords_again
    follow 'the remedy for a leaked login key' void_login_key
    follow 'a rotation of the secret' rotate_secret
    follow 'a rolling restart with expired login tokens' restart_all
    finish_clients
    stop_all
}

# ---- a secure cluster: tokens, with the operator's certificates

write_settings() { # NODE...
    local i
    printf '%s\n' server '    tls' '        certificate = "node.pem"' '        key = "node.key"' '        client-ca = "trusted.pem"' \
        cluster '    secret = "secret"' '    node'
    for i; do
        printf '        %s\n' "n$i" "    http = \"127.0.0.1:${ports[i]}\"" "    etcd = \"$(etcd_address "$i")\""
    done
}
start_secure() { run_node "$1" server --config consens.cfg --node "n$1" --data "d$1" "${@:2}"; }
add_to_secure() { write_settings "${members[@]}" "$1" >settings.new && mv settings.new consens.cfg && start_secure "$1" --join; }
publish_secure() { "$consens" ca --config consens.cfg >ca.new && mv ca.new ca.pem; }
declare_token() { admin token add "$1" --from "$1.token" "${@:2}"; } # NAME RIGHT...

test_secure() {
    local i name
    prepare secure
    write_settings 0 1 2 >consens.cfg
    publish_secure
    for name in admin reader holder; do (umask 077 && "$consens" token new >$name.token); done
    ctl_admin=("${ctl[@]}" --user "admin:$(cat admin.token)")
    ctl_reader=("${ctl[@]}" --cert client.pem --key client.key --user "reader:$(cat reader.token)")
    ctl_holder=("${ctl[@]}" --cert client.pem --key client.key --user "holder:$(cat holder.token)")
    curl_reader=(env curl --cacert servers.pem --cert reader.pem --key reader.key)
    own_admin=(--config consens.cfg)
    own_reader=(--endpoints "$endpoints" --ca ca.pem --token-file reader.token)
    own_holder=(--endpoints "$endpoints" --ca ca.pem --token-file holder.token)
    for i in 0 1 2; do start_secure $i; done
    consens=$earlier bootstrap_cluster --config "$PWD/consens.cfg"
    on_all is_ready && { declare_token admin --admin && declare_token reader --read app/ && declare_token holder --write app/; } >/dev/null
    is 'secure: three nodes of the last release have tokens' 0 $?
    start_clients
    follow 'a rolling upgrade from the last release' upgrade
    [ "${FAULTS:-}" != all ] || renew_certificates
    follow 'the replacement of members' replace_members
    follow 'a token gets a further right' declare_token reader --read app/ --monitor --replace
    follow 'a rotation of the secret' rotate_secret
    finish_clients
    stop_all
}

for name in ${CLUSTERS:-etcd secure}; do "test_$name"; done
