# lib.sh: two Kubernetes API servers, and the writers and informers of load.py. Source it after system/lib.sh, in the
# root of the source tree and before the nodes get their ports. The servers connect to $etcd_urls.
# shellcheck shell=bash disable=SC2154 # work, here and ports are those of system/lib.sh
export no_proxy='*'

PATH=$PATH:$PWD/build/kubernetes/bin
tests/deploy/kubernetes/tools.sh kube-apiserver || exit 1
kube-apiserver --version

DIRECT=0 CACHED=1
api_options=() # further ones, for both
free_ports 2
kube_ports=("${ports[@]}")
token=$(openssl rand -hex 16)
echo "$token,tester,1,system:masters" >"$work/users.csv"
openssl req -x509 -newkey rsa:2048 -noenc -days 1 -subj /CN=kubernetes \
    -addext subjectAltName=IP:127.0.0.1 -keyout "$work/api.key" -out "$work/api.pem" 2>/dev/null

start_api() { # server, options
    env -C "$work" kube-apiserver --etcd-servers="$etcd_urls" --secure-port="${kube_ports[$1]}" \
        --bind-address=127.0.0.1 --advertise-address=127.0.0.1 --external-hostname=127.0.0.1 \
        --tls-cert-file=api.pem --tls-private-key-file=api.key --token-auth-file=users.csv \
        --service-account-issuer=test --service-account-key-file=api.pem \
        --service-account-signing-key-file=api.key --service-cluster-ip-range=192.0.2.0/24 \
        --endpoint-reconciler-type=none --event-ttl=2s --lease-reuse-duration-seconds=1 \
        "${api_options[@]}" "${@:2}" \
        >"$work/node-api$1.log" 2>&1 &
    helpers+=($!)
}
ask() { # server, path, curl's options
    curl -s -m 60 --cacert "$work/api.pem" --oauth2-bearer "$token" -H 'Content-Type: application/json' \
        "https://127.0.0.1:${kube_ports[$1]}$2" "${@:3}"
}
status() { ask "$@" -o /dev/null -w '%{http_code}'; }
has_status() { [ "$(status "${@:2}")" = "$1" ] || ! sleep 0.5; }

# This server passes every list and watch on to the store.
start_direct() {
    start_api $DIRECT --watch-cache=false --etcd-compaction-interval=0
    until_true 180 has_status 200 $DIRECT /readyz &&
        until_true 30 has_status 200 $DIRECT /api/v1/namespaces/default
    is 'the API server without a cache is ready' 0 $?
}

# This one has its watch cache, and compacts.
start_cached() {
    start_api $CACHED --etcd-compaction-interval=10s
    until_true 180 has_status 200 $CACHED /readyz
    is 'the API server with a cache is ready' 0 $?
}

start_load() {
    : >"$work/acknowledged"
    TOKEN=$token "$here/../deploy/kubernetes/load.py" "$work"/{api.pem,acknowledged,stop} "${kube_ports[@]}" >"$work/verdict" 2>&1 &
    loader=$!
    helpers+=($!)
    until_true 20 test -s "$work/acknowledged"
}
count() { wc -l <"$work/acknowledged"; }
has_written() { [ "$(count)" -ge "$1" ]; }
goes_on() { # WHAT
    until_true 60 has_written $(($(count) + 10))
    is "$1: writes are acknowledged" 0 $?
}
finish_load() {
    touch "$work/stop"
    wait "$loader"
    is 'no acknowledged object is lost, and no informer differs' 0 $?
    cat "$work/verdict"
}
