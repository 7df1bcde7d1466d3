#!/usr/bin/env bash
# kubeadm.sh [PART...]: real kubeadm makes the certificates and manifests of three machines, and adds and removes their
# members. The test stands in for the kubelet: it runs a manifest's command unchanged, in our image with the manifest's
# volumes. In the part `new`, `etcd` is consens from the start.
# In `swap`, real etcd is replaced under a running API server. It needs root.
# ETCD_DIRECTORY has etcd's programs; by default they are those of tools/etcd.sh.
if [ -z "${IS_ISOLATED:-}" ]; then
    cd "$(dirname "$0")/../../.." && tests/deploy/kubernetes/tools.sh kube-apiserver kubeadm kubectl || exit 1
    ETCD_DIRECTORY=${ETCD_DIRECTORY:-$(tests/tools/etcd.sh)} || exit 1
    export ETCD_DIRECTORY IS_ISOLATED=1
    [ $# -gt 0 ] || set -- new swap
    exec unshare -mnpf --mount-proc --kill-child timeout 1100 bash tests/deploy/kubernetes/kubeadm.sh "$@"
fi
# shellcheck source=tests/system/lib.sh
. tests/system/lib.sh
PATH=$ETCD_DIRECTORY:$PATH:$PWD/build/kubernetes/bin
export no_proxy='*' HOME=$work
ip link set lo up
ip link add lan type bridge
ip address add 192.0.2.100/24 dev lan
ip link set lan up
config/image.sh "$consens" "$work/image" || exit 1
image_path=$(sed -n '/^FROM .* AS etcd$/,/^$/s/^ENV //p' config/Dockerfile)
version=$(kubeadm version -o short)
etcd_version=$(etcd --version | sed -n 's/^etcd Version: //p') # kubeadm chooses the flags by it
declare -a machines=() stores=()

# ---- machines: cpN has the address 192.0.2.N, and its own /etc and /var/lib

on() { nsenter -t "${machines[$1]}" -m -n -u env KUBECONFIG=/etc/kubernetes/super-admin.conf "${@:2}"; }
file_of() { echo "/proc/${machines[$1]}/root$2"; }
is_sleeping() { [ "$(<"/proc/$1/comm")" = sleep ]; }
make_machine() {
    local root
    root=$(mktemp -dp "$work")
    mkdir "$root"/{etc,overlay,lib}
    unshare -mnu sleep 1100 &
    machines[$1]=$!
    helpers+=($!)
    until_true 10 is_sleeping "${machines[$1]}"
    ip link add "cp${machines[$1]}" master lan up type veth peer name eth0 netns "${machines[$1]}"
    on "$1" sh -ec "hostname cp$1; ip link set lo up; ip address add 192.0.2.$1/24 dev eth0; ip link set eth0 up
        ip route add default via 192.0.2.100; mount --bind $root/lib /var/lib
        mount -t overlay overlay -o lowerdir=/etc,upperdir=$root/etc,workdir=$root/overlay /etc
        rm -rf /etc/kubernetes; mkdir -p /etc/kubernetes/pki/etcd"
}
must() { # WHAT COMMAND...
    "${@:2}" >>"$work/node-commands.log" 2>&1
    local code=$?
    is "$part: $1" 0 $code
    [ $code = 0 ] || exit 1
}
kubeadm_does() { must "$1" on "$2" timeout 200 kubeadm "${@:3}"; } # WHAT machine arguments

# ---- the kubelet

manifest() { # machine, pod, a filter of jq
    /usr/bin/python3 -c 'import json, sys, yaml; print(json.dumps(yaml.safe_load(sys.stdin)))' \
        <"$(file_of "$1" "/etc/kubernetes/manifests/$2.yaml")" | jq -r "$3"
}
run_pod() { # machine, pod, the command's prefix
    local command
    mapfile -t command < <(manifest "$1" "$2" '.spec.containers[0].command[]')
    nsenter -t "${machines[$1]}" -m -n -u "${@:3}" "${command[@]}" >>"$work/node-$2-$1.log" 2>&1 &
    helpers+=($!)
}
start_store() {
    local runtime=() volumes
    volumes=$(manifest "$1" etcd '[.spec.volumes[].hostPath.path] | join(" ")')
    [ "$store" = etcd ] || runtime=(unshare -m sh -ec "for path in /proc /dev $volumes; do
            mkdir -p \$path $work/image\$path; mount --rbind \$path $work/image\$path; done
        exec env -i $image_path /usr/sbin/chroot $work/image \"\$@\"" -)
    run_pod "$1" etcd "${runtime[@]}"
    stores[$1]=$!
}
stop_stores() {
    local machine
    for machine; do is_own "${stores[machine]}" && kill "${stores[machine]}"; done
    for machine; do wait "${stores[machine]}"; done
}
passes_probes() { # machine
    local url
    # shellcheck disable=SC2016 # a variable of jq
    for url in $(manifest "$1" etcd '.spec.containers[0] | .ports[0].containerPort as $port |
        (.startupProbe, .livenessProbe, .readinessProbe).httpGet | "http://\(.host):\($port)\(.path)"'); do
        on "$1" curl -sf -m 2 -o /dev/null "$url" || return 1
    done
    [ -n "${url:-}" ]
}
# kubeadm finds the members by the annotations of these pods.
mirror_pod() { manifest "$1" etcd ".metadata.name = \"etcd-cp$1\"" | on 1 kubectl apply -f - >/dev/null; }

# ---- the operator

ctl() { # machine, arguments
    local pki=/etc/kubernetes/pki/etcd
    on "$1" etcdctl --endpoints https://127.0.0.1:2379 --cacert $pki/ca.crt --cert $pki/healthcheck-client.crt \
        --key $pki/healthcheck-client.key "${@:2}"
}
members() { ctl "$1" member list | cut -d ' ' -f 2- | sort; }
has_members() { # WHAT machines
    local machine expected
    expected=$(for machine in "${@:2}"; do
        echo "started, cp$machine, https://192.0.2.$machine:2380, https://192.0.2.$machine:2379, false"
    done)
    for machine in "${@:2}"; do
        until_true 60 passes_probes "$machine"
        is "$part, $1: cp$machine passes the probes of its manifest" 0 $?
        is "$part, $1: cp$machine lists the members" "$expected" "$(members "$machine")"
    done
}
ports_of() { on "$1" ss -Hltnp | awk "/pid=${stores[$1]},/ { print \$4 }" | sort | paste -sd ' '; }
api_is_ready() { on 1 kubectl --request-timeout=2s get --raw /readyz >/dev/null 2>&1 || ! sleep 1; }
create() { on 1 kubectl create configmap "$1" >/dev/null; is "$part: the API server stores the object $1" 0 $?; }
objects() { on 1 kubectl get configmaps,clusterroles,pods,priorityclasses -A -o json | jq -cS '.items[]'; }
make_secret() { on 1 "$consens" init --secret /etc/kubernetes/pki/etcd/consens.secret >/dev/null; }
copy() { # machine, files below /etc/kubernetes
    on 1 tar -cC /etc/kubernetes --ignore-failed-read "${@:2}" 2>/dev/null | on "$1" tar -xC /etc/kubernetes
}

init() {
    local phase
    make_machine 1
    cat >"$work/init.yaml" <<SETTINGS
apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
localAPIEndpoint: {advertiseAddress: 192.0.2.1}
nodeRegistration: {criSocket: "unix:///run/none.sock"}
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: $version
$([ "$store" != etcd ] || echo "etcd: {local: {imageTag: $etcd_version-0}}")
controlPlaneEndpoint: 192.0.2.1:6443
encryptionAlgorithm: $1
SETTINGS
    for phase in 'certs all' 'kubeconfig all' 'etcd local' 'control-plane apiserver'; do
        # shellcheck disable=SC2086 # two words
        kubeadm_does "kubeadm init phase $phase" 1 init phase $phase --config "$work/init.yaml"
    done
    start_store 1
    run_pod 1 kube-apiserver
    api=$!
    must 'kube-apiserver is ready' until_true 180 api_is_ready
    kubeadm_does 'kubeadm stores its settings' 1 init phase upload-config kubeadm --config "$work/init.yaml"
    kubeadm_does 'kubeadm publishes the cluster' 1 init phase bootstrap-token --config "$work/init.yaml"
    on 1 kubectl -n kube-system create configmap kubelet-config \
        --from-literal=kubelet=$'apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration' >/dev/null
    on 1 kubectl -n kube-system create serviceaccount default >/dev/null
    mirror_pod 1
}
join() { # machine
    local options=(--config "$work/join.yaml") joining
    make_machine "$1"
    copy "$1" {,super-}admin.conf pki/{,front-proxy-,etcd/}ca.{crt,key} pki/sa.{key,pub} pki/etcd/consens.secret
    cat >"$work/join.yaml" <<SETTINGS
apiVersion: kubeadm.k8s.io/v1beta4
kind: JoinConfiguration
nodeRegistration: {criSocket: "unix:///run/none.sock"}
discovery: {file: {kubeConfigPath: /etc/kubernetes/admin.conf}}
controlPlane: {localAPIEndpoint: {advertiseAddress: 192.0.2.$1}}
SETTINGS
    kubeadm_does "kubeadm makes the certificates of cp$1" "$1" join phase control-plane-prepare certs "${options[@]}"
    on "$1" timeout 200 kubeadm join phase etcd-join "${options[@]}" -v2 >>"$work/node-commands.log" 2>&1 &
    joining=$!
    must "kubeadm writes the manifest of cp$1" until_true 30 test -s "$(file_of "$1" /etc/kubernetes/manifests/etcd.yaml)"
    create "before-cp$1-starts-$SECONDS"
    start_store "$1"
    must "kubeadm adds cp$1 as a learner, and promotes it" wait $joining
    mirror_pod "$1"
}
reset() { # machine
    local id
    id=$(ctl "$1" member list | awk -F ', ' "/ cp$1,/ { print \$1 }")
    ctl "$1" --endpoints https://192.0.2.1:2379,https://192.0.2.2:2379 move-leader "$id" >/dev/null
    is "$part: cp$1 leads" 0 $?
    # kubeadm reads the name from the kubelet's credential, and the address from the pod of its API server.
    on "$1" sh -c "kubeadm init phase kubeconfig kubelet --apiserver-advertise-address 192.0.2.1 \
        --kubernetes-version $version" >/dev/null 2>&1
    jq -n "{apiVersion: \"v1\", kind: \"Node\", metadata: {name: \"cp$1\",
            annotations: {\"kubeadm.alpha.kubernetes.io/cri-socket\": \"unix:///run/none.sock\"}}}" |
        on 1 kubectl apply -f - >/dev/null
    manifest 1 kube-apiserver ".metadata.name = \"kube-apiserver-cp$1\" | .spec.nodeName = \"cp$1\" |
        .metadata.annotations[] = \"192.0.2.$1:6443\"" | on 1 kubectl apply -f - >/dev/null
    kubeadm_does "kubeadm resets cp$1" "$1" reset phase remove-etcd-member
    stop_stores "$1"
    on 1 kubectl -n kube-system delete pod "etcd-cp$1" >/dev/null
    kill "${machines[$1]}"
}
end_cluster() {
    kill -KILL "$api"
    stop_stores 1 2 3
    kill "${machines[@]}"
    wait
} 2>/dev/null

replace_member() {
    reset 3
    has_members 'after the reset' 1 2
    join 3
    has_members 'after the return' 1 2 3
}

part_new() {
    store=consens
    init RSA-2048
    has_members 'without a secret' 1
    like 'new: member add names the command that makes the secret' 'init --secret' \
        "$(ctl 1 member add cp2 --peer-urls https://192.0.2.2:2380 2>&1)"
    make_secret
    stop_stores 1
    start_store 1
    has_members 'with the secret' 1
    is 'new: only the ports of the manifest are open' '127.0.0.1:2379 127.0.0.1:2381 192.0.2.1:2379 192.0.2.1:2380' \
        "$(ports_of 1)"
    on 1 curl -s -m 5 --cacert /etc/kubernetes/pki/etcd/ca.crt https://127.0.0.1:2379/version
    like 'new: a client without a certificate is refused' '^(35|55|56|16)$' $?
    join 2
    join 3
    has_members grown 1 2 3
    replace_member
    kill -KILL "${stores[2]}"
    create without-cp2
    start_store 2
    has_members 'after a crash' 1 2 3
}

part_swap() {
    local before began_ms machine
    store=etcd
    init ECDSA-P256
    join 2
    join 3
    create on-etcd
    before=$(objects && ctl 1 member list)
    below 'swap: there are objects to compare' "$(wc -l <<<"$before")" 50
    make_secret
    copy 2 pki/etcd/consens.secret
    copy 3 pki/etcd/consens.secret
    store=consens
    for machine in 3 2 1; do
        stop_stores $machine
        start_store $machine
        [ $machine = 3 ] || continue
        create beside-a-swapped-member
        before=$(objects && ctl 1 member list)
        began_ms=$(now_ms)
    done
    until_true 60 passes_probes 1
    must 'the same API server is ready again' until_true 180 api_is_ready
    echo "the outage took $(($(now_ms) - began_ms)) ms"
    like 'swap: consens serves it' '/consens$' "$(readlink "/proc/${stores[1]}/exe")"
    is 'swap: no object, resource version or member id differs' "$before" "$(objects && ctl 1 member list)"
    has_members swapped 1 2 3
    create on-consens
    replace_member
}

for part; do
    "part_$part"
    end_cluster
done
