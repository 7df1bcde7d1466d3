#!/usr/bin/env bash
# helm.sh [PART...]: the chart under real Helm and Kubernetes' real control plane, with kubelet.py for the rest. The parts are
# `files` (the chart and the compose file are valid), `guard` (upgrades while a pod is down), `life` (upgrades, resizing and faults
# under a checked load) and `rescue` (a rollback, one node, recovery, the loss of all volumes, a restore).
# `released` runs alone: it begins with the last release's chart. The commands are those of config/docs/containers.md. It needs root.
if [ -z "${IS_ISOLATED:-}" ]; then
    cd "$(dirname "$0")/../../.." && tests/deploy/kubernetes/tools.sh kube-apiserver kubectl helm docker-compose || exit 1
    IS_ISOLATED=1 exec unshare -mnpf --mount-proc --kill-child timeout 1800 bash tests/deploy/containers/helm.sh "$@"
fi
# shellcheck source=tests/system/lib.sh
. tests/system/lib.sh
ip link set lo up
# shellcheck source=tests/deploy/kubernetes/lib.sh
. tests/deploy/kubernetes/lib.sh
# shellcheck source=tests/deploy/containers/lib.sh
. tests/deploy/containers/lib.sh
cd "$work" || exit 1
export KUBECONFIG=$work/kubeconfig HOME=$work
ln -s "$source_root/config" config
{ block antiAffinity && block claimName; } >values.yaml

# ---- Kubernetes, which stores its objects in a node of its own

start_kubernetes() {
    etcd_cluster 1
    etcd_urls=http://$(etcd_address 0)
    start_api "$CACHED" --disable-admission-plugins=TaintNodesByCondition
    until_true 180 has_status 200 "$CACHED" /readyz
    {
        kubectl config set-cluster test --server="https://127.0.0.1:${kube_ports[CACHED]}" --certificate-authority=api.pem
        kubectl config set-credentials test --token="$token"
        kubectl config set-context test --cluster=test --user=test --namespace=store
        kubectl config use-context test
        kubectl create namespace store
        kubectl label namespace store pod-security.kubernetes.io/{enforce,warn}=restricted
    } >/dev/null
    local common=(--kubeconfig="$KUBECONFIG" --leader-elect=false --secure-port=0)
    kube-controller-manager "${common[@]}" --controllers='*,-nodelifecycle,-taint-eviction-controller,-attachdetach' \
        --flex-volume-plugin-dir="$work/plugins" --pvclaimbinder-sync-period=1s >controllers.log 2>&1 &
    helpers+=($!)
    kube-scheduler "${common[@]}" >scheduler.log 2>&1 &
    helpers+=($!)
    mkdir images
    assemble "images/$("$consens" version | awk '{ print $2; exit }')"
    cp -a images/* images/next
    echo 3 >dns-delay
    : >exits
    TOKEN=$token "$containers/kubelet.py" "$work" "${kube_ports[CACHED]}" >node-kubelet.log 2>&1 &
    helpers+=($!)
    for pod in 0 1 2 3 4; do ln -s "pods/store.consens-$pod.log" "node-pod-$pod.log"; done
    echo 'nameserver 198.18.0.1' >resolv.conf
    mount --bind resolv.conf /etc/resolv.conf
    kubectl create -f - >/dev/null <<<'{"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "backups"},
        "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}}'
}

uids() { command kubectl get pod --ignore-not-found --no-headers -o custom-columns=:.metadata.uid "$@"; }
are_gone() { ! uids | grep -qxF "$1" || ! sleep 0.5; } # UIDS
# kubectl's own wait can hang when a pod is recreated under the same name (Kubernetes issue 135562).
delete_pods() {
    local doomed
    doomed=$(uids "$@")
    command kubectl delete pod --wait=false "$@" && until_true 120 are_gone "$doomed" && return
    is 'the deleted pods go away' 0 1 >&2
}
kubectl() {
    case "$1 ${2:-}" in
    'exec -it') kubectl exec "${@:3}" ;;
    exec\ *) bash "$work/pods/store.$2" "${@:4}" ;;
    logs\ *) cat "$work/pods/store.$2.log" ;;
    'delete pod') delete_pods "${@:3}" ;;
    *) command kubectl "$@" ;;
    esac
}
inside() { kubectl exec "consens-$1" -- consens "${@:2}"; } # POD, ARGUMENT...
upgrade() { helm upgrade consens config/chart -f values.yaml --force-conflicts --wait "$@" >/dev/null; }
pods() { kubectl get pods -l app.kubernetes.io/component=node -o json | jq -r "[.items[] | $1] | join(\" \")"; }
members() { inside 0 member ls --json 2>/dev/null | jq -r '[.members[] | .name + "=" + .membership] | sort | join(" ")'; }
state() { echo "$(members) / $(pods '.status.conditions[]? | select(.type == "Ready").status')"; }
has_state() { [ "$(state)" = "$1" ] || ! sleep 1; }
settles() { # WHAT, COUNT: that many pods are ready, and they are the members, and all vote
    local wanted
    wanted="$(seq -f consens-%g=voter -s ' ' 0 $(($2 - 1))) /$(printf ' True%.0s' $(seq "$2"))"
    until_true 120 has_state "$wanted"
    is "$1 (at $SECONDS s)" "$wanted" "$(state)"
    [ "$failed" = 0 ] || { tail -n 5 exits pods/*-{bootstrap,settle,shrink,needs}-*.log; exit 1; }
}
# The service notices a stopped pod late, and the load gives up on a connection after 2 s.
serves_throughout() { counts_on "$1" && below "$1: no outage, in ms" 5000 "$longest_ms"; }
lose_volume() { # POD...
    kubectl delete pvc "${@/#/data-consens-}" --wait=false >/dev/null
    kubectl delete pod "${@/#/consens-}" >/dev/null
}
client() { insist --cacert ca.pem --oauth2-bearer "$(cat app.token)" "https://consens.store.svc.cluster.local:3000/$1" "${@:2}"; }

install_chart() {
    start_kubernetes
    follow 'create configmap' || { tail pods/*.log; exit 1; }
    settles 'helm install gives three voters under the restricted policy' 3
    is 'on three machines' 3 "$(pods .spec.nodeName | tr ' ' '\n' | sort -u | wc -l)"
    is 'with one command line and environment' 1 "$(kubectl get pods -l app.kubernetes.io/component=node -o json | jq '[.items[].spec.containers[0] | [.args, .env]] | unique | length')"
    is 'and no warning' '[]' "$(inside 1 status --json | jq -c .warnings)"
    kubectl get secret consens-token-app -o jsonpath='{.data.token}' | base64 -d >app.token
    is 'the declared token writes through the service' created "$(client app/greeting -XPUT -d hello)"
    is 'also with the command line' hello "$("$consens" get app/greeting --token-file app.token --ca ca.pem \
        --endpoints https://consens.store.svc.cluster.local:3000)"
    like 'and only where it may' 'lacks the right write' "$(client other -XPUT -d hello)"
    start_counting https://consens.store.svc.cluster.local:3000 app.token
    counts_on 'after the install'
}

# ---- the parts

render() { helm template consens config/chart --kube-version 1.34.0 "$@" 2>&1; }
part_files() {
    is 'the compose file is valid' '' "$(docker-compose -f config/compose.yaml config -q 2>&1)"
    like 'the manual pushes the image that the chart names' "image: \"?$(block 'docker push' | sed -n 's/^docker push //p')" "$(render -f values.yaml)"
    like 'the chart is valid' '0 chart.s. failed' "$(helm lint --strict config/chart -f values.yaml --set serviceMonitor.enabled=true 2>&1)"
    is 'its version is that of the program' "$("$consens" version | awk '{ print $2; exit }')" \
        "$(awk '/^(appV|v)ersion:/ { print $2 }' config/chart/Chart.yaml | uniq)"
    local wrong
    for wrong in replica=3 replicas=2 replicas=9 antiAffinity=hard tokens.root.admin=true 'tokens.app.writes={a}' \
        env.CONSENS_INSECURE=1 env.CONSENS_TRIAL=1 persistence.size=8; do
        like "the schema refuses $wrong" "don't meet the specifications" "$(render --set "$wrong")"
    done
    like 'a backup needs a volume' 'needs backup.volume' "$(render --set backup.enabled=true)"
    like 'a restore by a value names the command' 'consens bootstrap --from' "$(render --set restore=keys.snapshot)"
    orders() { render "$@" | grep -c 'args: .bootstrap'; }
    is 'only an installation with a new secret founds a cluster' '1 0 0 0' \
        "$(orders) $(orders --set existingSecret=own) $(orders --set insecure=true) $(
            orders --is-upgrade --set bootstrap=true)"
    like 'the value bootstrap names the command' 'consens-0 -- consens bootstrap' "$(render --set existingSecret=own,bootstrap=true)"
    like 'backups are pruned by age' 'keep, "3", --keep-days, "3", --keep-hours, "24"' "$(render -f values.yaml --set backup.keep=3)"
    like 'tokens need a secret' 'would protect nothing' "$(render -f values.yaml --set insecure=true)"
    like "etcd's port listens on both families" '"\[::\]:2379"' "$(render --set etcd=true)"
    like 'a ServiceMonitor declares its token' '"token","add","prometheus".*"--monitor","--https-only"' "$(render --set serviceMonitor.enabled=true)"
}

cut_off() { touch "power-cut-consens-$1" && kubectl wait "pod/consens-$1" --for=condition=Ready=false >/dev/null; }
part_guard() {
    local before
    upgrade --set env.CONSENS_LOG_AUDIT=1
    settles 'an upgrade replaces the pods' 3
    cut_off 0
    before=$(pods .metadata.uid)
    like 'with the first pod down, an upgrade fails' upgrade-needs-pods "$(upgrade 2>&1)"
    like 'and so does a rollback' rollback-needs-pods "$(helm rollback consens 1 2>&1)"
    is 'neither has stopped a pod' "$before" "$(pods .metadata.uid)"
    rm power-cut-consens-0
    settles 'the pod returns' 3
    helm rollback consens 1 --wait >/dev/null
    is 'and the rollback succeeds' 0 $?
    settles 'with three voters' 3
    serves_throughout 'these changes'

    helm upgrade consens config/chart -f values.yaml --set env.CONSENS_LOG_LEVEL=loud >/dev/null
    until_true 60 grep -q loud node-pod-2.log
    is 'an invalid setting stops the last pod' 0 $?
    upgrade
    settles 'which does not hold back its repair' 3
    serves_throughout 'the repair'
    : >exits
}

part_life() {
    local before
    echo 30 >dns-delay # as long as CoreDNS caches by default
    before=$(pods .status.podIP)
    printf '%s\n' 'etcd: true' >>values.yaml
    sed -i 's/^image:$/&\n  tag: next/' values.yaml
    upgrade
    settles 'an upgrade replaces all pods, behind a DNS cache' 3
    is 'each has a new address' '' "$(tr ' ' '\n' <<<"$before $(pods .status.podIP)" | sort | uniq -d)"
    serves_throughout 'the upgrade'
    is "etcd's member list has the names of the pods" "$(seq -f https://consens-%g.consens-peers.store.svc:2379 -s ' ' 0 2)" \
        "$(curl -sS -m 5 --cacert ca.pem https://consens.store.svc.cluster.local:2379/v3/cluster/member/list -d '{}' |
            jq -r '[.members[].clientURLs[0]] | sort | join(" ")')"
    echo 3 >dns-delay

    before=$(pods .metadata.uid)
    kubectl scale statefulset consens --replicas=4 >/dev/null
    kubectl scale statefulset consens --replicas=3 >/dev/null
    follow 'replicas=5'
    settles 'it grows to five, although kubectl has scaled it' 5
    inside 0 leader consens-4 >/dev/null
    upgrade
    settles 'shrinks to three, without its leader' 3
    is 'which restarted no other pod' "$before" "$(pods .metadata.uid)"
    kubectl delete pod consens-1 >/dev/null
    settles 'and bears a restart' 3
    helm rollback consens --wait >/dev/null
    settles 'grows again on the old volumes, by a rollback' 5
    serves_throughout '3 -> 5 -> 3 -> 5'

    lose_volume 1
    settles 'a lost volume is replaced' 5
    serves_throughout 'the lost volume'

    evict() { status "$CACHED" "/api/v1/namespaces/store/pods/$1/eviction" -d '{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "'"$1"'"}}'; }
    kubectl wait pdb/consens --for=jsonpath='{.status.disruptionsAllowed}'=1 >/dev/null
    is 'a drain may evict one pod, but not two' '201 429' "$(evict consens-2) $(evict consens-3)"
    kubectl wait pod/consens-2 --for=delete >/dev/null 2>&1
    settles 'that one returns' 5
    serves_throughout 'the eviction'

    kubectl delete pod -l app.kubernetes.io/component=node >/dev/null
    settles 'all pods return at new addresses after a stop' 5
    counts_on 'the stop'
    touch power-cut
    kubectl wait pod -l app.kubernetes.io/component=node --for=condition=Ready=false >/dev/null
    rm power-cut
    settles 'and after a crash' 5
    counts_on 'the crash'
    upgrade
    settles 'three again' 3
    finish_counting
    is 'no container has failed or was restarted' '' "$(cat exits)"
}

go_back() {
    client app/greeting -XPUT -d spoiled >/dev/null
    seq -f "{\"key\":\"large/%g\",\"value\":\"$(printf %0100000d 0)\"}" 200 | inside 0 import &>output
    inside 0 undo "$(inside 0 clear large/ --json | jq .revision)" large/ --yes &>output
    is 'a deletion of 20 MB is undone' 200 "$(inside 0 ls large/ --count)"
    inside 0 clear large/ >output
    TIME=$(date -u +%FT%TZ) eval "$(block 'with_backups()')" >output
    eval "with_backups $(grep -o 'rollback .*--yes.*' output | tail -n 1)" >/dev/null
    is 'a copy of the backup job rolls back' hello "$(client app/greeting)"
}

probes() { # PATH: the status of each pod's response
    local address
    for address in $(pods .status.podIP); do curl -sk -m 2 -o /dev/null -w '%{http_code} ' "https://$address:3000/-/$1"; done
}
are_live() { [ "$(probes live)" = '200 200 200 ' ] || ! sleep 1; }
all_wait() { # WHAT
    until_true 120 are_live
    like "$1, the pods wait" 'is not ready' "$(inside 0 ready --wait 15s 2>&1)"
    is 'they are live, and none is ready' '200 200 200 503 503 503 ' "$(probes live)$(probes ready)"
}

part_rescue() {
    [ -e stop ] || {
        upgrade --set replicas=5
        settles 'five nodes' 5
        helm rollback consens --wait >/dev/null
        settles 'a rollback shrinks too' 3
        upgrade --set replicas=1
        settles 'three become one' 1
        upgrade
        settles 'and three again' 3
        is 'without a warning' '[]' "$(inside 0 status --json | jq -c .warnings)"
        counts_on '3 -> 5 -> 3 -> 1 -> 3'
        finish_counting
    }
    kubectl create job backup --from=cronjob/consens-backup >/dev/null
    kubectl wait job/backup --for=condition=Complete --timeout=60s >/dev/null
    is 'the backup job completes' 0 $?
    kubectl delete job backup >/dev/null
    FILE=$(find "volumes/$(kubectl get pvc backups -o jsonpath='{.spec.volumeName}')" -type f -printf %f)
    like 'and leaves one file' '^consens-[^.]*.snapshot$' "$FILE"

    go_back
    client app/greeting -XPUT -d newer >/dev/null
    lose_volume 0 2
    until_true 120 are_live
    follow '--from-node consens-1'
    settles 'after the loss of two volumes, a recovery gives three voters' 3
    is 'with the last write' newer "$(client app/greeting)"
    upgrade --set "recover=consens-1:0:,joinOnly=true,tokens.app.read={other},tokens.app.partial=true"
    is 'values of earlier releases fail no upgrade, and the rights of a token can change' 'not found' "$(client other)"
    upgrade --set podSecurityContext.runAsUser=1234
    settles 'the user ID can change' 3

    lose_volume 0 1 2
    all_wait 'without all volumes'
    helm rollback consens 1 --no-hooks >/dev/null
    kubectl wait job/consens-bootstrap --for=condition=Complete --timeout=60s >/dev/null
    is "a rollback to the installation runs its job again" 0 $?
    kubectl delete pod -l app.kubernetes.io/component=node >/dev/null
    all_wait 'even so'
    follow 'with_backups bootstrap'
    settles 'a restore gives three voters' 3
    is 'with the backup, the same secret and the same token' hello "$(client app/greeting)"
    is 'and no warning' '[]' "$(inside 0 status --json | jq -c .warnings)"

    helm uninstall consens --wait >/dev/null
    kubectl delete pvc -l app.kubernetes.io/instance=consens >/dev/null
    helm install consens config/chart -f values.yaml --no-hooks >/dev/null
    all_wait 'in a new installation with the old secret'
    is 'which has no order' '' "$(kubectl get jobs -o name)"
    inside 0 bootstrap >/dev/null
    upgrade
    settles 'the command founds a cluster' 3
    is 'which is empty' 'not found' "$(client app/greeting)"
}

part_released() {
    start_kubernetes
    assemble_earlier images/next images/"$("$here/../released/last.sh" version)"
    helm install consens earlier/config/chart -f values.yaml --wait >/dev/null
    settles 'the last release has three voters' 3
    inside 0 ca >ca.pem
    kubectl get secret consens-token-app -o jsonpath='{.data.token}' | base64 -d >app.token
    start_counting https://consens.store.svc.cluster.local:3000 app.token
    counts_on 'before the upgrade'
    helm upgrade consens config/chart -f values.yaml --wait >/dev/null
    is 'the upgrade needs no further step' 0 $?
    settles 'and keeps three voters' 3
    is 'of this release' "$("$consens" version)" "$(for pod in 0 1 2; do inside $pod version; done | sort -u)"
    is 'without an order' '' "$(kubectl get jobs -o name)"
    serves_throughout 'the upgrade'
    finish_counting
}

[ $# -gt 0 ] || set -- files guard life rescue
[[ $* =~ ^(files|released)$ ]] || install_chart
for part; do "part_$part"; done
