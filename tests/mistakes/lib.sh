# lib.sh: three nodes n0, n1, n2 of one configuration file, sourced by the scripts of this folder.
# Node i keeps its data in $work/d/ni. Nodes 3, 4 and 5 are processes that carry the same names, n0 to n2,
# at ports of their own. Whatever happens to one machine: no acknowledged write is lost, no node gives
# a wrong answer, and in the end all three serve and vote.
. "$(dirname "${BASH_SOURCE[0]}")/../system/lib.sh"

tries=$(seq "${1:-${TRIES:-1}}")
declare -A acknowledged=() # value by key
failed_before=0

# config FILE NODE NODE NODE: a file in which n0, n1 and n2 have the ports of these nodes.
config() {
    local i
    {
        printf 'cluster\n    node\n'
        for i in "${@:2}"; do
            printf '        n%d\n            http = "127.0.0.1:%d"\n' $((i % 3)) "${ports[$i]}"
        done
        printf 'server\n    log\n        segment = 40M\n'
    } >"$work/$1"
}

# run NODE FILE DATA [OPTION...]: with its data in DATA/NAME.
run() {
    (cd "$work" && exec "$consens" server --node n$(($1 % 3)) --config "$2" --data "$3" "${@:4}") \
        >>"$work/node-$1.log" 2>&1 &
    pids[$1]=$!
}
serve() { run "$1" c.cfg d "${@:2}"; }
has_ended() { ! kill -0 "${pids[$1]}" 2>/dev/null; }
stop() {
    kill "${pids[$1]}"
    wait "${pids[$1]}"
    pids[$1]=
}
pause() { kill -STOP "${pids[$1]}" 2>/dev/null; } # it may have ended by itself
go_on() { kill -CONT "${pids[$1]}" 2>/dev/null; }

# supervise: starts again what has ended by itself, as Restart=always does.
supervise() {
    local i
    for i in 0 1 2; do
        [ -z "${pids[$i]}" ] || ! has_ended $i || serve $i
    done
}
all_ready() { is_ready 0 && is_ready 1 && is_ready 2; }
all_serve() { supervise && all_ready; }

clean_up() {
    local i
    if [ "$failed" -gt $failed_before ]; then
        tail -n 15 "$work"/node-*.log
        failed_before=$failed
    fi
    for i in "${!pids[@]}"; do [ -z "${pids[$i]}" ] || kill_nine "$i"; done
    rm -rf "${work:?}"/*
    acknowledged=()
    free_ports 6
}

# form: a new cluster for each try, with nothing in it.
form() {
    local i
    clean_up
    config c.cfg 0 1 2
    for i in 0 1 2; do serve $i; done
    until_true 20 all_ready
    is "try $try: a new cluster serves" 0 $?
}

# found: n0 as a cluster of one, from a file that lists only itself. grow: n1 and n2 join it.
found() {
    clean_up
    config c.cfg 0 1 2
    config alone.cfg 0
    run 0 alone.cfg d
    put_acknowledged 0 first 1
}
has_three_voters() { [ "$(curl -s -m 2 "$(url 0)/-/members" | grep -o '"membership":"voter"' | wc -l)" = 3 ]; }
grow() {
    serve 1 --join
    serve 2 --join
    until_true 20 has_three_voters
    is "try $try: three vote" 0 $?
}

# is_called REASON: n0 halts, also at its next start. It then joins again with an empty directory.
is_called() {
    local start
    for start in first next; do
        [ $start = first ] || run 0 alone.cfg d
        until_true 20 has_ended 0 && wait "${pids[0]}"
        is "n0 halts at its $start start" 65 $?
    done
    like "it says why" "$1" "$(cat "$work/node-0.log")"
    rm -rf "$work/d/n0"
    run 0 alone.cfg d --join="$(url 1)"
}

takes() { [[ $(code "$(url "$1")/$2" -XPUT -d "$3") == 20[01] ]]; }
put_acknowledged() { # NODE KEY VALUE
    until_true 20 takes "$@"
    is "n$1 acknowledges $2" 0 $?
    acknowledged[$2]=$3
}

# fill_log NODE NODE: writes through the first until the second has begun another log file (of 40 MiB).
fill_log() {
    local i
    head -c 1000000 /dev/urandom >"$work/large"
    for i in {1..60}; do
        compgen -G "$work/d/n$2/log-0000000002" >/dev/null && break
        curl -sS -m 10 -o /dev/null -XPUT --data-binary "@$work/large" "$(url "$1")/large-$((i % 10))"
    done
    is "n$2 has a second log file" log-0000000002 "$(cd "$work/d/n$2" && ls log-0000000002)"
}

hears() { # NODE PEER
    curl -sS -m 2 "$(url "$1")/-/status" 2>/dev/null | grep -q "\"name\":\"n$2\",\"heard\":true"
}

# never_lies SECONDS NODE...: asked again and again, they answer each acknowledged key right, or refuse.
never_lies() {
    local end_ms=$(($(now_ms) + $1 * 1000)) i key answer
    while [ "$(now_ms)" -lt $end_ms ]; do
        supervise
        for i in "${@:2}"; do
            for key in "${!acknowledged[@]}"; do
                answer=$(curl -sS -m 2 -w ' %{http_code}' "$(url "$i")/$key" 2>/dev/null)
                case $answer in
                "${acknowledged[$key]} 200" | *' 000' | *' 429' | *' 503' | *' 504') ;;
                *)
                    is "node $i says of $key" "${acknowledged[$key]} 200" "${answer//$'\n'/}"
                    return
                    ;;
                esac
            done
        done
    done
    is "no wrong answer of node ${*:2}" 0 0
}

# votes NODE: while another one sleeps, writes need this one's vote.
votes() {
    local asleep=$((($1 + 1) % 3)) other=$((($1 + 2) % 3))
    pause $asleep
    until_true 20 takes $other vote "n$1"
    is "n$1 votes" 0 $?
    go_on $asleep
}

missing() { # NODE: the first acknowledged key that it does not have
    local key answer
    for key in "${!acknowledged[@]}"; do
        answer=$(get_until "$1" "$key")
        [ "$answer" = "${acknowledged[$key]}" ] || { echo "$key: $answer" && return; }
    done
}
nothing_is_lost() {
    local i
    for i in 0 1 2; do is "n$i has all that was acknowledged" "" "$(missing $i)"; done
}

nothing_set_aside() { ! compgen -G "$work/d/*.set-aside-*" >/dev/null; }

# all_is_well NODE...: all three serve, nothing is lost, and these vote.
all_is_well() {
    local i failed_to_serve
    until_true 30 all_serve
    failed_to_serve=$?
    is "all three serve" 0 $failed_to_serve
    nothing_is_lost
    [ $failed_to_serve = 0 ] || return
    for i in "$@"; do votes "$i"; done
    until_true 10 nothing_set_aside
    is "no old directory is left" 0 $?
}

# clone_into DATA NODE...: copies that cannot tell that they are copies, like those of a volume snapshot. One start with
# --adopt, out of everybody's reach, has that effect.
clone_into() {
    local i
    for i in 0 1 2; do pause $i; done
    cp -a "$work/d" "$work/$1"
    for i in 0 1 2; do go_on $i; done
    config clones.cfg 3 4 5
    for i in "${@:2}"; do
        rm -f "$work/node-$((i + 3)).log"
        run $((i + 3)) clones.cfg "$1" --adopt
        until_true 20 grep -qs event=recovered "$work/node-$((i + 3)).log"
        kill_nine $((i + 3))
        rm "$work/node-$((i + 3)).log"
    done
}

# elsewhere NODE DATA [OPTION...]: node 3, 4 or 5, with a file in which only its own address is new.
elsewhere() {
    local nodes=(0 1 2)
    nodes[$1 % 3]=$1
    config "elsewhere-$1.cfg" "${nodes[@]}"
    run "$1" "elsewhere-$1.cfg" "${@:2}"
}

warns() { field "$1" warnings | grep -q -- "$2"; }
halts_as_clone() {
    until_true 20 has_ended "$1" && wait "${pids[$1]}"
    is "node $1 halts" 65 $?
    like "it says why" "is a clone: the member n$(($1 % 3))" "$(cat "$work/node-$1.log")"
}

# no_trace_of_clones: no member has stored the peer address of node 3, 4 or 5.
is_free_of_clones() {
    ! grep -qaE ":($((ports[3] + 10000))|$((ports[4] + 10000))|$((ports[5] + 10000)))" "$work"/d/n?/members
}
no_trace_of_clones() {
    until_true 10 is_free_of_clones
    is "no address of a clone is stored" 0 $?
}
