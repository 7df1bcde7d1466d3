#!/usr/bin/env bash
# The files of the Dockerfile's target `etcd`, in a chroot: the health checks, backups and restores that people run inside
# etcd's container. IMAGE names a directory with those files; by default they are assembled from this machine's and Debian 13's.
# needs: more time, and root
if [ -z "${IS_ISOLATED:-}" ]; then
    [ -n "${IMAGE:-}" ] || TOOLS=$("$(dirname "$0")/../../deploy/containers/etcd_tools.sh") || exit 1
    TOOLS=${TOOLS:-} IS_ISOLATED=1 exec unshare -mnpf --mount-proc --kill-child timeout 200 bash "$0"
fi
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
config=$(realpath "$here/../../config")
cd "$work" || exit 1
ip link set lo up

if [ -n "${IMAGE:-}" ]; then cp -a "$IMAGE" image; else "$config/image.sh" "$consens" image && cp -aTn "$TOOLS" image; fi
is "it has etcd's programs at their paths" 'etcd etcdctl etcdutl' "$(cd image/usr/local/bin && echo *)"
is 'and no file that raises privileges' '' "$(find image -type f -perm /6000)"
packages=image/var/lib/dpkg/status.d
is 'scanners find their packages' 3 "$(cat $packages/{etcd-client,etcd-server,dash} | grep -cx 'Status: install ok installed')"
modules=$(sed -n 's/^Static-Built-Using: //p' $packages/etcd-* | sed 's/ ([^)]*),\?//g')
like 'which name the Go modules in the programs' golang-google-grpc "$modules"
is 'each package and each module has a license' '' \
    "$(for name in $(ls $packages) $modules; do [ -s "image/usr/share/doc/$name/copyright" ] || echo "$name"; done)"

pki=/etc/kubernetes/pki/etcd
mkdir -p image/{proc,dev,var/lib/etcd} image$pki
mount -t proc proc image/proc
for device in null urandom; do touch image/dev/$device && mount --bind /dev/$device image/dev/$device; done
instruction() { sed -n "/^FROM .* AS etcd\$/,/^\$/s/^$1 //p" "$config/Dockerfile"; }
in_image=(env -i "$(instruction ENV)" "$(command -v unshare)" --root="$work/image" --wd="$(instruction WORKDIR)")
inside() { timeout 60 "${in_image[@]}" "$@" 2>>node-commands.log; }
quietly() { inside "$@" >>node-commands.log; }
succeeds() { # WHAT COMMAND...
    "${@:2}"
    is "$1" 0 $?
}
stop() { kill "${pids[0]}" && wait "${pids[0]}"; }

# ---- a compose file: plain text, and etcdctl's default endpoint ----
spawn_node 0 "${in_image[@]}" etcd -advertise-client-urls=http://127.0.0.1:2379 -listen-client-urls http://0.0.0.0:2379
succeeds 'a health check passes' until_true 30 quietly etcdctl endpoint health
succeeds 'also through the shell' quietly /bin/sh -c 'ETCDCTL_API=3 etcdctl endpoint health || exit 1'
succeeds "without --data-dir, the data is where etcd's image has it" test -d image/var/lib/etcd/default.etcd/member
stop
rm -r image/var/lib/etcd/default.etcd
quietly etcdctl endpoint health --command-timeout 300ms
is 'it fails without the node' 1 $?

# ---- kubeadm: TLS with client certificates ----
certify() { # NAME, arguments of openssl
    openssl req -x509 -newkey rsa:2048 -noenc -days 1 -subj "/CN=$1" -keyout "image$pki/$1.key" -out "image$pki/$1.crt" "${@:2}" 2>/dev/null
}
certify ca
signed=(-CA "image$pki/ca.crt" -CAkey "image$pki/ca.key" -addext basicConstraints=CA:FALSE)
certify server "${signed[@]}" -addext subjectAltName=IP:127.0.0.1
certify healthcheck-client "${signed[@]}" -addext extendedKeyUsage=clientAuth
member=(--name=cp1 --initial-cluster=cp1=https://127.0.0.1:2380 --initial-advertise-peer-urls=https://127.0.0.1:2380)
tls=(--endpoints=https://127.0.0.1:2379 "--cacert=$pki/ca.crt" "--cert=$pki/healthcheck-client.crt" "--key=$pki/healthcheck-client.key")
serve() { # DIRECTORY
    spawn_node 0 "${in_image[@]}" etcd "${member[@]}" --data-dir="$1" --listen-peer-urls=https://127.0.0.1:2380 \
        --{listen,advertise}-client-urls=https://127.0.0.1:2379 --client-cert-auth=true --{,peer-}trusted-ca-file=$pki/ca.crt \
        --{,peer-}cert-file=$pki/server.crt --{,peer-}key-file=$pki/server.key
    until_true 30 quietly etcdctl "${tls[@]}" endpoint health
}
succeeds 'a health check passes with TLS' serve /var/lib/etcd
quietly etcdctl "${tls[@]:0:2}" endpoint health --command-timeout 300ms
is 'but not without a certificate' 1 $?
quietly etcdctl "${tls[@]}" put /registry/a saved
saved=$(inside etcdctl "${tls[@]}" get --prefix / -w json | jq -c .kvs)
like 'there is a key to save' '"value":"c2F2ZWQ="' "$saved"
succeeds 'etcdctl saves a snapshot' quietly etcdctl "${tls[@]}" snapshot save /var/lib/etcd/snapshot.db
quietly sh -c "ETCDCTL_API=3 etcdctl ${tls[*]} snapshot save relative.db"
succeeds 'also through the shell, where a relative path is on the volume' test -s image/var/lib/etcd/relative.db
is 'etcdutl reads its revision' "$(jq '.[0].mod_revision' <<<"$saved")" \
    "$(inside etcdutl snapshot status /var/lib/etcd/snapshot.db -w json | jq .revision)"
quietly etcdctl "${tls[@]}" put /registry/b later
stop
succeeds 'etcdutl restores it' quietly etcdutl snapshot restore /var/lib/etcd/snapshot.db "${member[@]}" --data-dir /var/lib/restored
succeeds 'a node starts on the result' serve /var/lib/restored
is 'and has the keys of the snapshot' "$saved" "$(inside etcdctl "${tls[@]}" get --prefix / -w json | jq -c .kvs)"
stop
umount image/{proc,dev/*}
