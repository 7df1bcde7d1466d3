# lib_takeover.sh: members that run as etcd or as consens, with the same flags. Source lib.sh first.
# ETCD_BIN names a directory with another release of etcd.
# shellcheck shell=bash disable=SC2154 # lib.sh sets work, consens, ports and pids
export ETCDCTL_API=3 no_proxy='*'
[ -z "${ETCD_BIN:-}" ] || { PATH=$ETCD_BIN:$PATH && unset ETCD_BIN; }
cd "$work" || exit 1
free_ports 4
declare -a flags=() wrapper=()

peer() { echo "http://127.0.0.1:$((ports[$1] + 10000))"; }
ctl() { etcdctl --endpoints "$(url "$1")" "${@:2}"; } # member, arguments
use_members() { # COUNT: those of --initial-cluster
    members=$(seq 0 $(($1 - 1)))
    initial=$(for i in $members; do echo "m$i=$(peer "$i")"; done | paste -sd,)
}

run_as() { # etcd or consens, member, further flags
    local program=(etcd)
    [ "$1" = etcd ] || program=("${wrapper[@]}" "$consens" etcd)
    spawn_with_new_log "$2" "${program[@]}" --name "m$2" --data-dir "d$2" --initial-cluster "$initial" \
        --{listen,advertise}-client-urls="$(url "$2")" --{listen,initial-advertise}-peer-urls="$(peer "$2")" \
        --heartbeat-interval 20 --election-timeout 200 "${flags[@]}" "${@:3}"
}
serves() { ctl "$1" --dial-timeout 1s --command-timeout 1s get a &>/dev/null; }
answers() { [ "$(code "$(url "$1")/v3/kv/range" -d '{"key": "YQ=="}')" = 200 ]; }
all_as() { # etcd or consens, further flags
    local i
    for i in $members; do run_as "$1" "$i" "${@:2}"; done
    for i in $members; do until_true 30 answers "$i" || return 1; done
}
# shellcheck disable=SC2120 # the scripts name members
stop() { # members; all if none is named
    local i list=${*:-${!pids[*]}}
    for i in $list; do # in turn, or etcd's leader would wait for a successor
        kill "${pids[i]}"
        wait "${pids[i]}"
        unset 'pids[i]'
    done
} 2>/dev/null
begin() { # COUNT, further flags: a new cluster of etcd with a key
    stop
    rm -rf d? wal
    use_members "$1"
    all_as etcd "${@:2}" && ctl 0 put a 1 >/dev/null
}
has_ended() { ! kill -0 "${pids[$1]}" 2>/dev/null; }
says() { grep -qE -- "$2" "node-$1.log"; }
dump() { ctl "$1" get --prefix '' -w json | jq -c '[.header.revision, .kvs]'; }
settle() { for i in $members; do ctl "$i" get a >/dev/null; done; } # all have applied the last write
fingerprint() { find "d$1/member/snap" "d$1/member/wal" -type f -printf '%p %i %s %T@\n' 2>&1 | sort; }

refusal() { # etcd or consens, member, further flags: prints the exit code and the output
    run_as "$@"
    until_true 20 has_ended "$2" || kill -KILL "${pids[$2]}"
    wait "${pids[$2]}"
    echo "$? $(tr '\n\0' '  ' <"node-$2.log")"
}

restore() { # FILE, member, further flags: into the directory `restored`
    rm -rf restored
    "$(command -v etcdutl || echo etcdctl)" snapshot restore "$1" --data-dir restored --name "m$2" \
        --initial-cluster "$initial" --initial-advertise-peer-urls "$(peer "$2")" "${@:3}" &>/dev/null
}
