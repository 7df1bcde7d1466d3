#!/usr/bin/env bash
# The commands of config/docs/tour.md run as written, and a terminal of 80 columns shows what the page shows.
# SHOW=1 also prints each screen, to update the page.
# needs: root
[ -n "${IS_ISOLATED:-}" ] || IS_ISOLATED=1 exec unshare --net --uts bash "$0"
ip link set lo up && hostname pc
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
page=$here/../../config/docs/tour.md
cd "$work" || exit 1
ln -s "$consens" consens
unset VISUAL NO_COLOR COLUMNS
export PATH=$work:$PATH TMPDIR=$work TERM=xterm TZ=UTC EDITOR='sed -i s/large/huge/'

# The page's command N goes to the file N.command, and its output to N.expected.
awk '/^```/ { inside = !inside; next }
    inside && /^\$ / { print substr($0, 3) >(++count ".command"); printf "" >(count ".expected"); next }
    inside { print >(count ".expected") }' "$page"
count=$(grep -c '^\$ ' "$page")

# screen FILE: what stays on the screen, without colors and erased lines.
screen() { sed -E 's/\x1b\[[0-9;]*m//g; s/\r$//; s/.*\r//; s/\x1b\[K//g' "$1"; }
# steady FILE: the same without what differs from run to run, which can also widen a column.
steady() {
    screen "$1" | sed -E 's/[0-9]{4}-[0-9-]{5}[T ][0-9:]{8}Z?/TIME/g; s/id [0-9a-f]{16}/id ID/; s/process [0-9]+/process PID/' |
        sed -E '/^app/! s/\b[0-9.]+ ?m?s\b/AGE/g; s/[0-9.]+ ([KMGT]i)?B\b/SIZE/g; s/ +/ /g'
}
shows() { [ "$(steady "$1.out")" = "$(steady "$1.expected")" ]; }
check() { is "$(<"$1.command")" "$(steady "$1.expected")" "$(steady "$1.out")"; }

# begin N: types the command into a new terminal. The shell writes its number to N.pid.
begin() {
    : >"$1.out"
    env --default-signal=INT /usr/bin/python3 -u "$here/terminal.py" show \
        bash -c "stty cols 80; echo \$\$ >$1.pid; $(<"$1.command")" >"$1.out" 2>&1 &
    helpers+=($!)
    terminals[$1]=$!
}
run() { begin "$1" && wait "${terminals[$1]}"; }
ctrl_c() {
    kill -INT -- "-$(<"$1.pid")" && wait "${terminals[$1]}"
    like 'Ctrl-C ends the command' '^(0|130|254)$' $? # terminal.py passes a signal on as its negative
}
settles() { run "$1"; shows "$1"; }

bash -c "exec $(grep -oP 'consens dev 3[^\x60]*' "$page")" >dev.out 2>node-dev.log </dev/null &
dev=$!
helpers+=("$dev")
until_true 30 grep -qs 'nodes are ready' dev.out
is 'the cluster starts' 0 $?
consens leader n1 >leader.out
is 'it has the leader that the page shows' 0 $?

for ((n = 1; n <= count; n++)); do
    case $(<$n.command) in
    'consens watch '*)
        begin $n && until_true 19 shows $n
        ctrl_c $n
        ;;
    'consens lock '*sleep*)
        begin $n && until_true 10 shows $n
        holder=$n
        ;;
    'consens lock '*)
        begin $n && until_true 10 grep -q waiting $n.out
        ctrl_c "$holder"
        wait "${terminals[n]}"
        check "$holder"
        ;;
    'consens status') until_true 20 settles $n ;; # the members' reports take a moment
    *) run $n ;;
    esac
    check $n
    [ -z "${SHOW:-}" ] || { echo "\$ $(<$n.command)" && screen $n.out; } | sed 's/^/| /'
done
like 'the first terminal says how to restart n3' 'restart it: .*--node n3' "$(cat dev.out node-dev.log)"
kill "$dev" && wait "$dev"
