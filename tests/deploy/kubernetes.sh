#!/usr/bin/env bash
# Runs in the guest of kubelet.sh: makes it a Kubernetes cluster of one machine, with containerd, kube-proxy and local volumes.
# dnsmasq stands in for the cluster's DNS.
set -eux
ADDRESS=198.18.0.1 SERVICES=192.0.2.0/24
launch() { systemd-run -q -d -u "$1" -E HOME -E GOGC=400 "$@"; }

mv bin/* /usr/local/bin
cp tree/image/usr/bin/consens /usr/local/bin
ip link add cni0 type bridge
ip address add $ADDRESS/24 dev cni0
ip link set cni0 up
ip route add $SERVICES dev cni0
modprobe br_netfilter
mkdir -p /etc/cni/net.d names
cat >/etc/cni/net.d/pods.conf <<END
{"cniVersion": "0.4.0", "name": "pods", "type": "bridge", "isGateway": true, "hairpinMode": true,
 "ipam": {"type": "host-local", "subnet": "198.18.0.0/24", "routes": [{"dst": "$SERVICES"}]}}
END
cat >/etc/containerd/config.toml <<END
version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/pause:1"
cni.bin_dir = "/usr/lib/cni"
containerd.runtimes.runc = {runtime_type = "io.containerd.runc.v2", options = {SystemdCgroup = true}}
END

systemctl start docker
(cd tree && bash ../build-image)
tar -c pause | docker import -c 'ENTRYPOINT ["/pause"]' - localhost/pause:1
docker save registry.example.org/consens localhost/pause | ctr -n k8s.io images import -
systemctl stop docker.socket docker
iptables -P FORWARD ACCEPT

mkdir .kube
token=$(openssl rand -hex 16)
echo "$token,tester,1,system:masters" >users.csv
openssl req -x509 -newkey ec -pkeyopt group:P-256 -noenc -subj /CN=api -addext subjectAltName=IP:127.0.0.1 -keyout api.key -out api.pem
cat >.kube/config <<END
clusters: [{name: test, cluster: {server: "https://127.0.0.1:6443", certificate-authority: /root/api.pem}}]
users: [{name: test, user: {token: "$token"}}]
contexts: [{name: test, context: {cluster: test, user: test}}]
current-context: test
END
launch consens etcd
launch kube-apiserver --etcd-servers=http://127.0.0.1:2379 --advertise-address=$ADDRESS --service-cluster-ip-range=$SERVICES \
    --tls-cert-file=api.pem --tls-private-key-file=api.key --token-auth-file=users.csv --service-account-issuer=test \
    --service-account-key-file=api.pem --service-account-signing-key-file=api.key --kubelet-preferred-address-types=InternalIP
curl -fs --cacert api.pem --oauth2-bearer "$token" --retry 60 --retry-delay 3 --retry-all-errors https://127.0.0.1:6443/readyz
launch kube-controller-manager --kubeconfig=.kube/config --leader-elect=false --secure-port=0
launch kube-scheduler --kubeconfig=.kube/config --leader-elect=false --secure-port=0
launch kubelet --kubeconfig=.kube/config --node-ip=$ADDRESS --cgroup-driver=systemd --cluster-dns=$ADDRESS --cluster-domain=cluster.local
launch kube-proxy --kubeconfig=.kube/config --conntrack-max-per-core=0

launch dnsmasq -k -u root --no-resolv --local=/#/ --hostsdir=/root/names
publish() { # RESOURCE, TEMPLATE of a name and its address
    kubectl get "$1" --watch -o jsonpath="$2"'{"\n"}' | while read -r name address; do
        [ -z "$address" ] || echo "$address $name.default.svc.cluster.local" >"names/$name"
    done
}
publish services '{.metadata.name} {.spec.clusterIP}' &>/dev/null &
publish pods '{.metadata.name}.{.spec.subdomain} {.status.podIP}' &>/dev/null &

kubectl label namespace default pod-security.kubernetes.io/enforce=restricted
for volume in v{1..3}; do
    install -d -m 700 "/srv/$volume"
    cat <<END
---
{apiVersion: v1, kind: PersistentVolume, metadata: {name: $volume}, spec: {
  capacity: {storage: 8Gi}, accessModes: [ReadWriteOnce], local: {path: /srv/$volume},
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: Exists}]}]}}}}
END
done | kubectl create --validate=false -f -
kubectl wait node/guest --for=create --timeout=3m
kubectl wait node/guest --for=condition=Ready --timeout=3m
