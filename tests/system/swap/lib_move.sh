# lib_move.sh: three machines, on which config/docs/move-from-etcd.md moves by snapshot and back as it is written. Source it
# after lib.sh. A machine is the directory $work/mN, and functions stand in for systemd and for the users of the services.
# Both stores use the same client ports and certificates, and admit only clients with a certificate.
# shellcheck shell=bash disable=SC2154,SC2034 # work, here, consens and ports are those of lib.sh
export no_proxy='*'
certificates=$work/certificates
MACHINES=(1 2 3)

issue() { # CN, openssl's options
    openssl req -x509 -newkey ec -pkeyopt group:P-256 -noenc -days 1 -subj "/CN=$1" \
        -keyout "$certificates/$1.key" -out "$certificates/$1.pem" "${@:2}" 2>/dev/null
    chmod 644 "$certificates/$1.key" # Patroni may run as another user
}

write_settings() { # machine
    local peer=http://127.0.0.1:${etcd_peer_ports[$1 - 1]} client=https://127.0.0.1:${etcd_ports[$1 - 1]}
    mkdir -p "$work/m$1"/{etc/{consens,default},var/{backups/consens,lib/{consens,etcd}}}
    cp "$work/secret" "$work/m$1/etc/consens"
    sed "s,/var/lib/,$work/m$1&," "$work/consens.cfg" >"$work/m$1/etc/consens/consens.cfg"
    cat >"$work/m$1/etc/default/etcd" <<SETTINGS
ETCD_NAME=e$1
ETCD_DATA_DIR=$work/m$1/var/lib/etcd/default
ETCD_INITIAL_CLUSTER=$etcd_members
ETCD_INITIAL_ADVERTISE_PEER_URLS=$peer
ETCD_LISTEN_PEER_URLS=$peer
ETCD_ADVERTISE_CLIENT_URLS=$client
ETCD_LISTEN_CLIENT_URLS=$client
ETCD_CERT_FILE=$certificates/store.pem
ETCD_KEY_FILE=$certificates/store.key
ETCD_TRUSTED_CA_FILE=$certificates/ca.pem
ETCD_CLIENT_CERT_AUTH=true
SETTINGS
}

# Sets $etcd_urls, and the variables with which etcdctl is the API server's user on the first machine.
prepare_machines() {
    local name machine
    mkdir "$certificates"
    issue ca
    for name in store kube-apiserver-etcd-client patroni; do
        issue $name -CA "$certificates/ca.pem" -CAkey "$certificates/ca.key" -addext basicConstraints=CA:FALSE \
            -addext subjectAltName=IP:127.0.0.1
    done
    free_ports 3
    etcd_peer_ports=("${ports[@]}")
    etcd_members=e1=http://127.0.0.1:${ports[0]},e2=http://127.0.0.1:${ports[1]},e3=http://127.0.0.1:${ports[2]}
    free_ports 3
    with_etcd
    etcd_urls=https://$(etcd_address 0),https://$(etcd_address 1),https://$(etcd_address 2)
    env -C "$work" "$consens" init "${ports[@]/#/127.0.0.1:}" --etcd --data /var/lib/consens >/dev/null 2>&1
    sed -i "s/:2379\"/:${etcd_ports[0]}\"/; s/:2479\"/:${etcd_ports[1]}\"/; s/:2579\"/:${etcd_ports[2]}\"/" "$work/consens.cfg"
    printf '    tls\n        certificate = "%s"\n        key = "%s"\n        client-ca = "%s"\n' \
        "$certificates"/{store.pem,store.key,ca.pem} >>"$work/consens.cfg"
    for machine in "${MACHINES[@]}"; do write_settings "$machine"; done
    export ETCDCTL_ENDPOINTS=${etcd_urls%%,*} ETCDCTL_CACERT=$certificates/ca.pem ETCDCTL_COMMAND_TIMEOUT=60s \
        ETCDCTL_CERT=$certificates/kube-apiserver-etcd-client.pem ETCDCTL_KEY=$certificates/kube-apiserver-etcd-client.key
}

# ---- the stand-ins, for machine $machine; a service holds a lock on its pid file while it runs ----

start_service() {
    local root=$work/m$machine settings=() command
    case $1 in
    etcd) mapfile -t settings <"$root/etc/default/etcd" && command=(etcd) ;;
    consens) command=("$consens" server --config "$root/etc/consens/consens.cfg" --node "n$machine") ;;
    esac
    env -i PATH="$PATH" "${settings[@]}" flock -F "$root/$1.pid" "${command[@]}" >>"$work/node-$1$machine.log" 2>&1 &
    echo $! >"$root/$1.pid"
}
stop_service() { # service [signal]
    local file=$work/m$machine/$1.pid
    [ -s "$file" ] || return 0
    is_own "$(<"$file")" && kill "-${2:-TERM}" "$(<"$file")"
    flock -w 60 "$file" rm "$file"
}
systemctl() { # the last argument is the service
    case $1:$2 in
    enable:--now) [ -s "$work/m$machine/${!#}.pid" ] || start_service "${!#}" ;;
    disable:--now) stop_service "${!#}" ;;
    restart:*) stop_service "$2" && start_service "$2" ;;
    esac
}
chown() { test -e "${!#}"; }
runuser() { "${@:4}"; }
consens() { "$consens" "$@"; }
command -v etcdutl >/dev/null || etcdutl() { etcdctl "$@"; }
end_machines() { for machine in "${MACHINES[@]}"; do stop_service etcd KILL && stop_service consens KILL; done; }
trap 'end_machines; finish; exit $?' EXIT

# ---- the manual ----

mkdir "$work/blocks"
sed -n '/^## Move by snapshot/,/^## /p; /^## Move back to etcd/,/^## /p' "$here/../../config/docs/move-from-etcd.md" |
    awk -v to="$work/blocks/" '/^ *```/ { inside = !inside; count += inside; next } inside { print > (to count) }'

run_block() { # its number, machine
    local machine=$2 commands
    commands=$(sed -E "s, /(etc|var)/, $work/m$machine/\1/,g; s/--node n1/--node n$machine/" "$work/blocks/$1")
    (set -e; export CONSENS_CONFIG=$work/m$machine/etc/consens/consens.cfg; eval "$commands") >>"$work/node-commands.log" 2>&1
}
follow() { # the number of a block, machines
    local index code
    for index in "${@:2}"; do
        run_block "$1" "$index"
        code=$?
        is "the manual's block $1 succeeds on machine $index" 0 $code
        [ $code = 0 ] || exit 1
    done
}
copy_snapshot() {
    for machine in 2 3; do cp "$work/m1/var/backups/consens/$1" "$work/m$machine/var/backups/consens"; done
}
is_healthy() { ETCDCTL_ENDPOINTS=$etcd_urls ETCDCTL_COMMAND_TIMEOUT=1s etcdctl endpoint health >/dev/null 2>&1; }
await_store() { # WHAT
    until_true 60 is_healthy
    is "$1" 0 $?
}

start_etcd() {
    for machine in "${MACHINES[@]}"; do (start_service etcd); done
    await_store "three members of $(etcd --version | head -n 1) are healthy"
}
move_in() {
    local began_ms
    began_ms=$(now_ms)
    follow 1 1
    copy_snapshot etcd.db
    follow 2 "${MACHINES[@]}"
    follow 3 1
    await_store 'three nodes of consens are healthy'
    echo "moving in took $(($(now_ms) - began_ms)) ms"
}
move_back() {
    local began_ms
    began_ms=$(now_ms)
    follow 4 1
    copy_snapshot back.db
    follow 5 "${MACHINES[@]}"
    await_store 'three members of etcd are healthy again'
    echo "moving back took $(($(now_ms) - began_ms)) ms"
    is 'the manual has no other block' 5 "$(find "$work/blocks" -type f | wc -l)"
}

# The keys below a prefix with their values, revisions, versions and leases. jq would round the leases.
dump() { etcdctl get --prefix "$1" -w fields | grep -vE '^"(ClusterID|MemberID|RaftTerm|Revision)"'; }
revision() { etcdctl get none -w fields | sed -n 's/^"Revision" : //p'; }
