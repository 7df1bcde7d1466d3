# lib.sh: the clients of streams.sh, which run through all procedures on one cluster. Source it after ../lib.sh.
#
# A writer adds keys under app/log/. Watchers print them, holders keep their locks and leases, and waiters queue behind those.
# The caller sets the commands, each with its credential:
#   ctl_admin, own_admin      etcdctl and the options of consens, for an administrator
#   ctl_reader, own_reader    the same for the watchers; ctl_named has only a certificate, and curl_reader is for curl
#   ctl_holder, own_holder    the same for holders and waiters
# shellcheck shell=bash disable=SC2154 # ../lib.sh and the caller set the variables
TTL_S=15
PATIENCE_S=60
declare -A clients=()

launch() { # NAME COMMAND...: its output is in NAME.out
    "${@:2}" >"$1.out" 2>"$1.err" &
    clients[$1]=$!
    helpers+=($!)
}
admin() { "$consens" "$@" "${own_admin[@]}" --timeout 30s; }
has_line() { grep -qsE -- "$2" "$1"; }
has_keys() { [ "$(admin ls "$1" | wc -l)" = "$2" ]; } # PREFIX COUNT

write_keys() {
    local count
    for ((count = 0; count < 3000; count++)); do
        [ ! -e enough ] || return 0
        admin put "app/log/$count" x >/dev/null
        nap 0.2
    done
}

# As the manual says: it resumes on the next node, unless an error is not retryable.
watch_http() {
    local tries since=$1
    for ((tries = 0; tries < 3000; tries++)); do
        "${curl_reader[@]}" -sN -m 600 -H 'Accept: application/json' \
            "https://127.0.0.1:${ports[tries % ${#ports[@]}]}/app/log/?watch&every&since=$since" &
        echo $! >curl.pid
        wait $!
        ! has_line http_watch.out '"retryable": ?false' || return 1
        since=$(grep -oP '^\{"(revision|sync)":\K\d+' http_watch.out | tail -n 1 | grep . || echo "$since")
        nap 0.1
    done
}

# Likewise, a long poll.
await_http() {
    local tries
    for ((tries = 0; tries < 3000; tries++)); do
        "${curl_reader[@]}" -s -m 60 -H 'Accept: application/json' \
            "https://127.0.0.1:${ports[tries % ${#ports[@]}]}/app/awaited?wait=50s" >poll.last &
        echo $! >poll.pid
        wait $!
        if has_line poll.last '^arrived|"status": ?40[13]'; then
            cat poll.last
            return
        fi
        nap 0.1
    done
}

start_clients() {
    local since
    admin put app/quiet before >/dev/null
    since=$("${ctl_admin[@]}" get app/quiet -w json 2>/dev/null | jq .header.revision)
    launch ctl_watch "${ctl_reader[@]}" watch --prefix app/log/ --rev $((since + 1))
    launch named_watch "${ctl_named[@]}" watch --prefix app/log/ --rev $((since + 1))
    launch quiet_watch "${ctl_reader[@]}" watch app/quiet --rev "$since"
    launch own_watch "$consens" watch app/log/ --every --since "$since" "${own_reader[@]}" --timeout 10s
    launch admin_watch "$consens" watch app/log/ --every --since "$since" "${own_admin[@]}" --timeout 10s
    launch http_watch watch_http "$since"
    launch http_poll await_http
    launch sync "$consens" sync app/step/ synced "${own_reader[@]}"
    lease=$("${ctl_holder[@]}" lease grant $TTL_S 2>/dev/null | cut -d ' ' -f 2)
    launch keeper "${ctl_holder[@]}" lease keep-alive "$lease"
    launch ctl_holder "${ctl_holder[@]}" lock --ttl $TTL_S app/mutex
    launch leader "${ctl_holder[@]}" elect app/election first
    launch own_holder "$consens" lock app/lock --ttl ${TTL_S}s "${own_holder[@]}" -- sh -c 'echo held; exec sleep 600'
    until_true $PATIENCE_S test -s ctl_holder.out -a -s leader.out -a -s own_holder.out
    launch observer "${ctl_holder[@]}" elect --listen app/election
    launch candidate "${ctl_holder[@]}" elect app/election second
    launch ctl_waiter "${ctl_holder[@]}" lock --ttl $TTL_S app/mutex
    launch own_waiter "$consens" lock app/lock "${own_holder[@]}" -- echo acquired
    launch writer write_keys
    until_true $PATIENCE_S has_keys app/mutex/ 2 && until_true $PATIENCE_S has_keys app/election/ 2 &&
        until_true $PATIENCE_S has_line observer.out first
    survive 'the start' $?
}

list_ended() {
    local name
    for name in "${!clients[@]}"; do
        kill -0 "${clients[$name]}" 2>/dev/null || echo "$name has ended: $(tail -qn 1 "$name.out" "$name.err" | cut -c -300)"
    done
}
list_behind() { # STEP
    grep -LF "app/log/step-$1." {ctl,named,own,admin,http}_watch.out
    [ -e "synced/$1" ] || echo sync
}
is_settled() { [ -z "$(list_behind "$1")" ] || [ -n "$(list_ended)" ]; }

# survive PROCEDURE STATUS: it has succeeded, all clients still run, and the watchers get a new key. Otherwise the test ends.
survive() {
    local before=$failed
    step=$((${step:-0} + 1))
    admin put "app/log/step-$step." x >/dev/null && admin put "app/step/$step" x >/dev/null
    until_true $PATIENCE_S is_settled $step
    is "$cluster: all clients go on after $1" "0" "$2$(list_ended && list_behind $step)"
    [ "$failed" = "$before" ] || exit 1
}

# The time that a lease has left rises only by a renewal.
is_renewed() { # LEASE
    local earlier=${left_s[$1]:-$TTL_S}
    left_s[$1]=$("${ctl_admin[@]}" lease timetolive "$1" -w json | jq .ttl)
    [ "${left_s[$1]}" -gt "$earlier" ] && renewed[$1]=yes
    [ -n "${renewed[$1]:-}" ]
}
are_renewed() {
    local id status=0
    for id; do is_renewed "$id" || status=1; done
    nap 0.3
    return $status
}

finish_clients() {
    local name written leases
    local -A left_s=() renewed=()
    mapfile -t leases < <(admin ls app/mutex/ | cut -d / -f 3)
    until_true $PATIENCE_S are_renewed "$lease" "${leases[@]}"
    is "$cluster: the leases of the keeper, the holder and the waiter are still renewed" '0 2' "$? ${#leases[@]}"
    touch enough
    wait "${clients[writer]}"
    unset 'clients[writer]'
    survive 'the last write' 0
    written=$("${ctl_admin[@]}" get --prefix app/log/ --keys-only --sort-by MODIFY | grep .)
    for name in {ctl,named,own,admin,http}_watch; do
        is "$cluster: $name has each of the $(wc -l <<<"$written") changes once, in order" "$written" \
            "$(grep -oE 'app/log/[a-z0-9.-]+' "$name.out")"
    done
    is "$cluster: no waiter has passed its holder" '' "$(cat ctl_waiter.out candidate.out own_waiter.out)"
    admin put app/quiet after >/dev/null && admin put app/awaited arrived >/dev/null
    kill -TERM "${clients[ctl_holder]}" "${clients[leader]}" "${clients[own_holder]}"
    for name in quiet_watch:after http_poll:arrived ctl_waiter:app/mutex/ candidate:second observer:second own_waiter:acquired; do
        until_true $PATIENCE_S has_line "${name%:*}.out" "^${name#*:}"
        is "$cluster: ${name%:*} gets its turn" 0 $?
    done
    stop_clients
}

stop_clients() {
    local pid
    for pid in "${clients[@]}" $(cat curl.pid poll.pid); do is_own "$pid" && kill -KILL "$pid"; done 2>/dev/null
    wait "${clients[@]}" 2>/dev/null
    clients=()
}
