#!/usr/bin/env bash
# The static program keeps 0.95 of the speed of build/consens, in operations for each second of its nodes' CPU time.
# A cluster of each takes the same load at the same time on the last core. Keep other work off that core: it can move the
# result by a tenth.
# shellcheck source=tests/deploy/lib_dist.sh
. "$(dirname "$0")/lib_dist.sh"
rounds=${ROUNDS:-15}
programs=("$usual" "$consens")
taskset -pc "$(taskset -pc $$ | grep -oE '[0-9]+$')" $$ >/dev/null
free_ports 6 # nodes 0 to 2 run the usual program
with_etcd

start_clusters() { # plain|secure
    local side i own
    for side in 0 1; do
        own=("${ports[@]:side*3:3}")
        rm -rf "${work:?}/$side" && mkdir "$work/$side" && cd "$work/$side" || exit 1
        "$consens" init "${own[@]/#/127.0.0.1:}" >/dev/null 2>&1
        "$consens" token root --config consens.cfg >root.token
        [ "$1" = secure ] || sed -i '/secret =/d' consens.cfg
        for i in 0 1 2; do
            log_name=$side-$i CONSENS_ETCD=$(etcd_address $((side * 3 + i))) \
                spawn_with_new_log $((side * 3 + i)) "${programs[side]}" server --config consens.cfg --node n$((i + 1))
        done
        [ "$1" = plain ] || passes 'it is founded' "$consens" bootstrap --config consens.cfg
        passes "a $1 cluster starts, and n1 leads" until_true 30 first_leads "$1" "${own[0]}"
    done
}

first_leads() { # plain|secure, port
    local request=("http://127.0.0.1:$2/-/leader?to=n1")
    [ "$1" = plain ] || request=("${request[0]/http/https}" --cacert ca.pem --oauth2-bearer "$(cat root.token)")
    [ "$(code -XPOST "${request[@]}")" = 200 ]
}

cpu_ns() { # side
    local pid
    for pid in "${pids[@]:$1*3:3}"; do cat /proc/"$pid"/task/*/schedstat; done | awk '{ sum += $1 } END { printf "%.0f", sum }'
}

load() { # SIDE SCHEME OPTION...: writes the nanoseconds for an operation to the side's file `cost`
    local endpoint=$2://127.0.0.1:${ports[$1 * 3]} before count
    [ "$2" != tcp ] || endpoint=tcp://127.0.0.1:$((ports[$1 * 3] + 20000))
    [ "$2" != grpc ] || endpoint=http://$(etcd_address $(($1 * 3)))
    cd "$work/$1" && rm -f cost || exit 1
    before=$(cpu_ns "$1")
    count=$("$project/build/loadtest" --endpoints "$endpoint" --mix put,get --warmup 0s --duration 1s --seed 1 --quiet --json - \
        "${@:3}" 2>>"$work/node-load.log" | jq .latency.all.count)
    echo $((($(cpu_ns "$1") - before) / count)) >cost
}

compare() { # WHAT SCHEME OPTION...
    local round ratios
    mapfile -t ratios < <(for ((round = 0; round < rounds; round++)); do
        load $((round % 2)) "${@:2}" &
        load $((1 - round % 2)) "${@:2}"
        wait $!
        echo $((1000 * $(cat "$work/0/cost") / $(cat "$work/1/cost")))
    done | sort -n)
    passes "$1: the median is ${ratios[rounds / 2]:-} thousandths of the usual speed (${ratios[*]})" \
        test "${ratios[rounds / 2]:-0}" -ge 950
}

start_clusters plain
compare 'ZeroMQ, one client' tcp
compare 'ZeroMQ, batches' tcp --clients 16 --batch 64
compare HTTP http --clients 64
compare gRPC grpc --protocol grpc --clients 64
for i in "${!pids[@]}"; do kill_nine "$i"; done
start_clusters secure
compare HTTPS https --clients 16 --token-file root.token --ca ca.pem
compare 'CURVE, values of 7 kB' tcp --clients 16 --value-size 7000 --token-file root.token
