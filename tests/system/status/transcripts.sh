#!/usr/bin/env bash
# needs: more time
# The commonest events as an operator reads them: the status on a terminal of 80 columns, and the log's
# warnings. transcripts/ has the texts, which RECORD=1 rewrites. tests/ui/test_events.mjs reads the web page.
# shellcheck source=tests/system/advice/lib.sh
. "$(dirname "$0")/../advice/lib.sh"
export CONSENS_CONFIG=c.cfg

# Ports and times differ between runs, and so do the widths of the columns.
mask() {
    local i script='s/\r//; s/ [0-9.]+ (ms|s)( |$)/ TIME\2/; s/ {2,}/  /g; s/^[0-9TZ:.-]{24} //; s/ busiest="[^"]*"//'
    for i in 0 1 2; do script+="; s/:${ports[i]}\\b/:$((i + 3))000/; s/:$((ports[i] + 10000))\\b/:1$((i + 3))000/"; done
    sed -E "$script"
}

# The footer has figures, and commands/terminal.sh tests it. Peers are lost in any order.
transcript() { # NODE
    echo '$ consens status'
    ln -sf "$consens" consens
    PATH=$work:$PATH /usr/bin/python3 "$here/terminal.py" show consens status --node "${names[$1]}" |
        mask | sed '/^[Nn]ode n[0-9], /,$d'
    echo "--- warnings in the log of ${names[$1]}"
    tail -c "+$((log_starts[$1] + 1))" "node-$1.log" | mask | grep -E '^(warn|error) ' |
        grep -vE ' event=(slow_|warning_begins name=slow_)' | sort -u
}
matches() { transcript "$2" >seen && cmp -s seen "$here/status/transcripts/$1.txt"; }
reads() { # EVENT NODE [SECONDS]: the transcript appears within that time
    [ -z "${RECORD:-}" ] || { nap "${3:-8}" && transcript "$2" >"$here/status/transcripts/$1.txt"; }
    until_true $((${3:-0} + 40)) matches "$1" "$2"
    is "$1" '' "$(diff "$here/status/transcripts/$1.txt" seen)"
}

is_calm() { [[ $(field "$1" summary) == 'All 3 nodes are healthy'* ]] && ! is_warning_logged "$1"; }
is_warning_logged() { [ "$(grep -c warning_begins "node-$1.log")" != "$(grep -c warning_ends "node-$1.log")" ]; }
lead_by_n2() { await consens leader n2 >/dev/null; }
forget_log() { log_starts[1]=$(stat -c %s node-1.log); }
settle() { ready 0 1 2 && lead_by_n2 && await is_calm 1 && forget_log; }

case_outages() {
    names=(n{1..3})
    list 0 1 2
    begin 1
    reads new-cluster 1
    begin 0 2
    ack 0 first
    settle
    reads healthy 1

    kill "${pids[0]}"
    reads restart 1 4
    await has_ended 0
    begin 0
    settle

    lose 2
    reads down-for-good 1 32
    ack 0 later
    begin 2
    exits 2 'If the data is lost, or the node is new, start n3 with'
    begin 2 --join
    has_all 0 1 2
    settle

    end 0 2
    await grep -q event=survivor node-1.log
    reads lost-majority 1
    like 'the command for a recovery is a field' 'consens bootstrap --from-node n2 ' "$(field 1 recovery)"
    begin 0 2
    has_all 0 1 2
}

fill() { local i; for i; do insist -XPUT "$(url 0)/large/$i" --data-binary @value >/dev/null; done; }
has_kinds() { [ "$(body_of 1 /-/members | grep -oF "\"warnings\":[$1]" | wc -l)" = 3 ]; }

case_full_store() {
    names=(n{1..3})
    list 0 1 2
    CONSENS_LIMITS_MEMORY=32M begin 0 1 2
    settle
    head -c 1048576 /dev/zero >value
    fill {1..29}
    reads nearly-full 1
    forget_log
    fill 30 31
    reads out-of-space 1
    await has_kinds '"quota","nospace"'
    consens clear large/ &>/dev/null
    await is_calm 1
}

case_same_warning() {
    names=(n{1..3})
    list 0 1 2
    CONSENS_LOG_DURABILITY=none begin 0 1 2
    ready 0 1 2
    lead_by_n2
    reads same-warning 1
    await has_kinds '"durability"'
}

run_cases "$@"
