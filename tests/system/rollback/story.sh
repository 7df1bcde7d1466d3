#!/usr/bin/env bash
# A deployment spoils a prefix in the evening. Next morning an operator, who does not know when, types
# one command and copies two. Three nodes have the settings of `consens init`, and the backups are the unit's.
# The cases run side by side: `standard`, `small` with too little memory for a day's history, and `swapped` from etcd.
# SHOW=1 prints what the operator sees.
# needs: root
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
if [ $# = 0 ]; then
    cases=(standard small swapped)
    for name in "${cases[@]}"; do
        unshare -mnpf --mount-proc --kill-child bash "$0" "$name" &>"$work/$name" &
        helpers+=($!)
    done
    for i in "${!cases[@]}"; do
        wait "${helpers[$i]}"
        is "the story: ${cases[$i]}" 0 $?
        sed 's/^/    | /' "$work/${cases[$i]}"
    done
    exit
fi
[ $$ = 1 ] && ip link set lo up && mount -t tmpfs none /var/backups && cd "$work" || exit 1
case=$1 unit=$here/../../config/systemd/consens-backup.service preload=$here/../../build/release/chaos-preload.so
mkdir bin /var/backups/consens && ln -s "$consens" bin/consens && touch backup.env
export PATH=$work/bin:$PATH TZ=CET-1 TMPDIR=$work no_proxy='*' ETCDCTL_API=3
must() { "$@" &>out || { is "$*" '' "failed: $(cat out)" && exit 1; }; }

# ---- the clock. For the nodes the monotonic one jumps too, so that the hours count against the retention.
truncate -s 64 nodes.clock commands.clock
midnight=$(date -d 'tomorrow 00:00' +%s)
set_clock() { # HOUR MINUTE: of the first day
    local ahead=$((midnight + $1 * 3600 + $2 * 60 - EPOCHSECONDS))
    /usr/bin/python3 -S -c 'import os, struct, sys
ahead = int(sys.argv[1]) * 10**9
os.pwrite(os.open("nodes.clock", os.O_WRONLY), struct.pack("q24xq", ahead, ahead), 16)
os.pwrite(os.open("commands.clock", os.O_WRONLY), struct.pack("q", ahead), 16)' $ahead
}
timed() { LD_PRELOAD=$preload CHAOS_CONTROL=$work/commands.clock "$@"; }
admin() { timed env ${root:+"CONSENS_USER=$root"} consens "$@" --timeout 60s; }
is_recording() { admin ls app/ --at 0s; }

# ---- the cluster
start() { # NODE
    local command=(consens server --config consens.cfg --node "n$1") client=http://127.0.0.1:237$1 peer=http://127.0.0.1:238
    [ "$case" != small ] || command=(CONSENS_LIMITS_MEMORY=300M "${command[@]}")
    [ "$case" != swapped ] || command=("${etcd[@]}" --name "n$1" --bcrypt-cost 4
        --listen-client-urls "$client" --advertise-client-urls "$client" --listen-peer-urls "$peer$1"
        --initial-advertise-peer-urls "$peer$1" --initial-cluster "n1=${peer}1,n2=${peer}2,n3=${peer}3")
    [ "${etcd[0]}" = etcd ] || command=("LD_PRELOAD=$preload" "CHAOS_CONTROL=$work/nodes.clock" "${command[@]}")
    spawn_node "$1" env "${command[@]}"
}
start_nodes() { start 1 && start 2 && start 3; }
crash() { kill -KILL "${pids[@]}" && wait "${pids[@]}"; } 2>out
ctl() { etcdctl --endpoints 127.0.0.1:2371 --command-timeout 60s "$@"; }
set_clock 14 0
if [ "$case" = swapped ]; then
    etcd=(etcd) root=root:secret
    start_nodes
    must until_true 60 ctl put load/0 0
    must ctl user add $root && must ctl user add operator:secret && must ctl role add apps
    must ctl role grant-permission apps readwrite app/ --prefix && must ctl role grant-permission apps readwrite web/ --prefix
    must ctl user grant-role operator apps && must ctl auth enable
    crash
    printf '%s\n' CONSENS_ENDPOINTS=http://127.0.0.1:2371 CONSENS_USER=$root >backup.env
    export CONSENS_ENDPOINTS=http://127.0.0.1:2371 CONSENS_USER=operator CONSENS_PASSWORD=secret
else
    must consens init 127.0.0.1:300{1,2,3}
    export CONSENS_CONFIG=$work/consens.cfg
fi
etcd=(consens etcd)
start_nodes
[ "$case" = swapped ] || must consens bootstrap
must until_true 60 admin put load/0 0

back_up() {
    timed env -u CONSENS_ENDPOINTS -u CONSENS_USER bash -ac "$(sed -n "s,/etc/consens,$work,; s/^Environment=//p" "$unit")
        . ./backup.env; $(sed -n 's,^ExecStart=/usr/bin/,,p' "$unit")"
}
# The night's writes exceed the 16 MiB of a standard node without a retention, and the small node's 64 MiB.
declare -A hourly_writes=([standard]=2 [small]=6 [swapped]=1)
head -c 1000000 /dev/zero >megabyte
pass_hours() { # FIRST LAST
    local hour
    for hour in $(seq "$1" "$2"); do
        set_clock "$hour" 15
        for _ in $(seq $((hour > 18 ? ${hourly_writes[$case]} : 1))); do must admin put load/0 --file megabyte; done
        must back_up
    done
}

# ---- the day. web/ gets the same writes as app/, and is repaired after the crash.
yaml() { seq -f 'option_%g: true' 100 && echo "pool: $1" && seq -f 'limit_%g: 10' 100; }
json() { echo "{$(seq -f '"flag_%g":true,' -s '' 200)\"checkout\":\"$1\"}"; }
write() { must admin "$1" "app/$2" "${@:3}" && must admin "$1" "web/$2" "${@:3}"; } # COMMAND NAME [VALUE]
state() { admin export "$1" | jq -c '[.key[4:], .value]' | cksum; }
write put db.yaml "$(yaml 10)"
write put flags.json "$(json old)"
write put routes.yaml "$(yaml 1)"
must until_true 60 is_recording
since=$(grep -oP 'T\K[\d:]+(?=\S* is revision)' out)
pass_hours 14 17
write put db.yaml "$(yaml 20)"
pass_hours 18 18
backed_up=$(state app/)
write put flags.json "$(json good)"
good=$(state app/)
set_clock 18 40 && must until_true 60 is_recording
write put db.yaml "$(yaml 0)"
write del routes.yaml
write put flags.json "$(json broken)"
write put stray.json "$(json stray)"
nap 1 && must until_true 60 is_recording # a write keeps its time once its second has ended
pass_hours 19 32
[ "$case" != swapped ] || must ctl --user "$root" compact "$(admin put load/0 0 --json | jq .revision)"

# ---- the morning, under a steady load on other keys
for i in {1..1000}; do admin put "load/$((i % 10))" "$(yaml "$i")"; sleep 0.2; done &>/dev/null &
helpers+=($!)
enter() { # COMMAND: on a terminal that wraps no message, whose content is then in $screen
    screen=$(timed timeout 120 script -qec "stty cols 500; $1" /dev/null </dev/null)
    is "$1" 0 $?
    screen=${screen//$'\r'/}
    [ -z "${SHOW:-}" ] || echo "$screen"
}
go_back() { # WHAT PREFIX STATE
    enter "consens history --prefix $2 --since 'yesterday $since'"
    like "$1: the list has what changed and when" "18:4.:..\+01:00 .* put +[a-z-]+ +$2db.yaml" "$screen"
    list=$screen
    enter "$(grep -m 1 -A 1 'a rollback to' <<<"$screen" | tail -n 1)"
    like "$1: the preview has the difference" 'pool: 0.*pool: 20.*broken' "${screen//$'\n'/ }"
    preview=$screen
    enter "$(tail -n 1 <<<"$screen")"
    is "$1: the keys are back" "$3" "$(state "$2")"
}
go_back_to_backup() { # WHAT PREFIX
    go_back "$@" "$backed_up"
    like "$1: the list says that it is incomplete" 'history begins at .* no deletions' "$list"
    like "$1: the preview says how far it goes" 'backup of .*18:1.* 2[0-9]m.* further back' "$preview"
}
if [ "$case" = small ]; then
    go_back_to_backup 'beyond the history' app/
    exit
fi
kill_nine 1
start 1
must until_true 60 admin get load/0
go_back 'within the history' app/ "$good"
crash
start_nodes
must until_true 60 admin get load/0
go_back 'after a crash' web/ "$good"
