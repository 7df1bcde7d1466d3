#!/usr/bin/env bash
# control_plane.sh test [secrets|all] | measure consens|etcd: two API servers, the controller manager, the scheduler and imitated
# kubelets work on three members, with kubeadm's certificates. It needs root.
#
# `test` follows kubernetes.md under faults, with these resources encrypted. `measure` prints the members' costs as JSON.
# PODS (100) and NODES (10) set the size. CONSENS names another program, and ETCD_DIRECTORY has etcd's programs.
set -eu
cd "$(dirname "$0")/../../.."
if [ -z "${IS_ISOLATED:-}" ]; then
    tests/deploy/kubernetes/tools.sh kube-apiserver kube-controller-manager kube-scheduler kubeadm >&2
    ETCD_DIRECTORY=${ETCD_DIRECTORY:-$(tests/tools/etcd.sh)}
    export ETCD_DIRECTORY IS_ISOLATED=1
    work=$(mktemp -d /var/tmp/consens-plane.XXXXXX)
    unshare -mnpf --mount-proc --kill-child timeout 1500 env PLANE="$work" bash tests/deploy/kubernetes/control_plane.sh "$@" ||
        { echo "logs: $work" >&2 && exit 1; }
    rm -r "$work"
    exit
fi
tree=$PWD
mkdir "$PLANE"/{bin,etc,overlay,backups}
ln -s "$(realpath "${CONSENS:-build/consens}")" "$PLANE/bin/consens"
ln -s "$tree/config/consens-undelete" "$PLANE/bin"
export PATH=$PLANE/bin:$ETCD_DIRECTORY:$PATH:$tree/build/kubernetes/bin HOME=$PLANE no_proxy='*'
unset "${!CONSENS_@}" "${!ETCDCTL_@}" ETCD_DIRECTORY
cd "$PLANE"

ip link set lo up
for host in 1 2 3 10 11; do ip address add 192.0.2.$host/32 dev lo; done
mount -t overlay overlay -o lowerdir=/etc,upperdir=etc,workdir=overlay /etc
mount --bind backups /var/backups
rm -rf /etc/kubernetes
cat >kubeadm.yaml <<END
apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
localAPIEndpoint: {advertiseAddress: 192.0.2.10}
nodeRegistration: {criSocket: "unix:///run/none.sock"}
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: $(kubeadm version -o short)
encryptionAlgorithm: ECDSA-P256
apiServer: {certSANs: [192.0.2.11]}
etcd: {local: {serverCertSANs: &all [192.0.2.1, 192.0.2.2, 192.0.2.3], peerCertSANs: *all}}
END
kubeadm init phase certs all --config kubeadm.yaml &>kubeadm.log
exec /usr/bin/python3 -B "$tree/tests/deploy/kubernetes/control_plane.py" "$@"
