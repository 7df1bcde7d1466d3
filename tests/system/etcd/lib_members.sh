# shellcheck shell=bash disable=SC2154,SC2034 # lib.sh sets variables, and the tests read `ended`
# lib_members.sh: nodes that start as etcd, for the tests of `etcdctl member`. Source it after lib.sh.
# Node i has the name mi, the client port ports[i], and the peer port 10000 above it.
export ETCDCTL_API=3 no_proxy='*'

peer() { echo "http://127.0.0.1:$((ports[$1] + 10000))"; }
spare() { echo "http://127.0.0.1:$((ports[$1] + 20000))"; }
list_of() { # NODE...
    local i list=
    for i; do list+="${list:+,}m$i=$(peer "$i")"; done
    echo "$list"
}

run() { # NODE STATE LIST [FLAG...]
    spawn_with_new_log "$1" "$consens" etcd --name "m$1" --data-dir "$work/d$1" --initial-cluster-state "$2" \
        --initial-cluster "$3" --{listen,advertise}-client-urls="$(url "$1")" \
        --{listen,initial-advertise}-peer-urls="$(peer "$1")" "${@:4}"
}
wipe() { rm -rf "$work/d$1"; }
has_ended() { ! kill -0 "${pids[$1]}" 2>/dev/null; }
ending() { # NODE: sets `ended` to its exit status and its log
    until_true 30 has_ended "$1" || kill -KILL "${pids[$1]}"
    wait "${pids[$1]}"
    ended="exit $? $(paste -sd ' ' "$work/node-$1.log")"
    pids[$1]=
}

ctl() { timeout 15 "${ETCDCTL:-etcdctl}" --endpoints "$(url "$1")" --command-timeout 10s "${@:2}" 2>&1; }
quietly() { ctl "$@" >/dev/null; }
post() { curl -sS -m 20 "$(url "$1")/v3/$2" -d "$3" 2>&1; }
id_of() { ctl "$1" member list | grep -F "$(peer "$2")" | cut -d, -f1; } # ASKED NODE
is_listed() { ctl "$1" member list | grep -qF ", started, m$2, $(peer "$2"), $(url "$2"), ${3:-false}"; }
is_up() { curl -sf -m 2 -o /dev/null "$(url "$1")/health"; }
add() { # ASKED NODE [FLAG]: prints the initial cluster
    ctl "$1" member add "m$2" --peer-urls "$(peer "$2")" "${@:3}" | sed -n 's/^ETCD_INITIAL_CLUSTER="\(.*\)"/\1/p'
}
