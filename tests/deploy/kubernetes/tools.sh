#!/usr/bin/env bash
# tools.sh PROGRAM...: installs those that are not on the PATH into build/kubernetes/bin, from conda-forge.
set -eu
declare -A packages=([kube-apiserver]=kubernetes-server=1.34 [kubeadm]=kubernetes-server=1.34
    [kube-controller-manager]=kubernetes-server=1.34 [kube-scheduler]=kubernetes-server=1.34
    [kubectl]=kubernetes-client=1.34 [kubelet]=kubernetes-node=1.34
    [helm]=kubernetes-helm=4.2 [docker-compose]=docker-compose [traefik]=traefik=3 [gcovr]=gcovr=8)
prefix=$PWD/build/kubernetes
for program; do
    PATH=$PATH:$prefix/bin command -v "$program" >/dev/null && continue
    if ! command -v micromamba >/dev/null; then
        echo "FAIL $program is not on the PATH. Install it, for example from the conda-forge" \
            "package ${packages[$program]%=*}, or install micromamba, which this test then uses."
        exit 1
    fi
    [ -d "$prefix" ] && verb=install || verb=create
    micromamba "$verb" -qy -p "$prefix" -c conda-forge "${packages[$program]}"
done
