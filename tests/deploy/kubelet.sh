#!/usr/bin/env bash
# One pass of the chart under a real kubelet, for what containers/kubelet.py only imitates: fsGroup, probes, preStop and limits.
# shellcheck disable=SC2016 # the guest's shell expands these
# shellcheck source=tests/deploy/lib.sh
. tests/deploy/lib.sh
manual=config/docs/containers.md
tests/deploy/kubernetes/tools.sh kube-apiserver kubectl kubelet helm || abort 'Kubernetes is installed'
mapfile -t programs < <(PATH=build/kubernetes/bin:$PATH type -P helm kube{ctl,let,-{apiserver,controller-manager,scheduler,proxy}})
mkdir "$work/bin" && cp -L "${programs[@]}" "$work/bin"
prepare_image
block $manual antiAffinity | grep -v antiAffinity >"$work/tree/values.yaml"
block $manual 'docker push' | grep -v 'docker push' >"$work/build-image"
gcc -static -s -o "$work/pause" -x c - <<<'int pause(void); int main(void) { return pause(); }'
MEMORY=5120 boot "$work"/{bin,tree,build-image,pause} tests/deploy/kubernetes.sh
must 'Kubernetes starts' 'bash kubernetes.sh'

before='cd tree; ask() { curl -fsS --cacert ca.pem --oauth2-bearer "$(<token)" https://consens:3000/app/greeting "$@"; }'
follow $manual 'create configmap'
must 'the declared token writes through the service' "$before"'
    kubectl get secret consens-token-app -o jsonpath={.data.token} | base64 -d >token
    echo "$(<../names/consens) consens" >>/etc/hosts; ask -XPUT -d hello'
is 'a node has no warning, and the memory limit as its budget' '[[],1024]' \
    "$(inside 'kubectl exec consens-1 -- consens status --json' | jq -c '[.warnings, (.memory.budget_bytes / 1048576 | round)]')"
is "fsGroup has opened root's volumes to the nodes" '65532 65532 65532' "$(inside 'find /srv -name superblock -printf "%U\n"' | xargs)"
must 'they run under seccomp' 'grep "^Seccomp:.2" /proc/$(pgrep -of "consens server")/status'

# The watch may end in the middle of an object.
must 'a pod is deleted' 'kubectl get pod consens-0 --watch -o json >watched & soon test -s watched
    kubectl delete pod consens-0 >/dev/null; kill $!; tac watched | sed -n "/^}/,\$p" | tac'
is 'its node exits with 0, after the pause of preStop' '[0,true]' "$(jq -sc '
    first(.[].status.containerStatuses[0].state.terminated | values) as $exit |
    first(.[].metadata | select(.deletionTimestamp) | (.deletionTimestamp | fromdate) - .deletionGracePeriodSeconds) as $began |
    [$exit.exitCode, ($exit.finishedAt | fromdate) - $began >= 2]' <<<"$output")"
must 'its successor becomes ready' 'kubectl wait pod/consens-0 --for=create; kubectl wait pod/consens-0 --for=condition=Ready --timeout=3m'
is 'and has the key' hello "$(inside 'kubectl exec consens-0 -- consens get app/greeting')"
is 'no probe has restarted a node' '0 0 0' "$(inside 'kubectl get pod consens-{0,1,2} -o jsonpath={..restartCount}')"
is_unharmed
