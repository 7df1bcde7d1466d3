#!/usr/bin/env bash
# m2 refuses a swap for some cause, while the other members are in some state. The operator does what its message says.
# The cluster must then serve with all members and the last acknowledged write (C12).
# FAULTS=all tries each cause in each state; CAUSES and STATES then choose a part.
# needs: tools
# long swap-refusals: FAULTS=all
# shellcheck disable=SC2119,SC2317 # stop often takes no argument; step calls functions by name
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/swap/lib_takeover.sh
. "$here/swap/lib_takeover.sh"

put() { until_true 30 ctl 0 put a "$1" &>/dev/null && last=$1; }
id_of() { ctl 0 member list | grep -F -- "$1" | cut -d, -f1; } # a part of its line
change() { until_true 30 ctl 0 member "$@" &>/dev/null; }
is_listed() { ctl 0 member list | grep -qF "$(peer 2)"; }
has_no_leader() { curl -sS -m 5 "$(url "$1")/metrics" | grep -x 'etcd_server_has_leader 0' >/dev/null; }
others() { grep -vx 2 <<<"$members"; }
start_others() { for i in $(others); do run_as "$1" "$i"; done; }
has_any_finished() { [ -n "$(find d?/member/snap -maxdepth 0 -type f)" ]; }
join_as() { # etcd or consens
    [ -z "${pids[2]:-}" ] || stop 2
    rm -rf aside && mv d2 aside
    until_true 60 answers 0
    is_listed || change add m2 --peer-urls "$(peer 2)"
    run_as "$1" 2 --initial-cluster-state existing
    until_true 60 answers 2
}
replace() { change remove "$(id_of "$(peer 2)")" && join_as etcd; }

# ---- the causes ----
# CAUSE_first prepares it. CAUSE_in_etcd gives it to a running etcd, CAUSE_on_disk to the files of m2,
# and CAUSE_at_start to its process. CAUSE_remedy is what the message advises in etcd.

declare -A SAYS=(
    [removed]='was removed from etcd' [joining]='do not show etcd.s members|has not finished joining'
    [crowd]='etcd has 8 members' [url]='URLs of etcd.s member .* are invalid' [alarm]='alarm CORRUPT'
    [wal]='WAL segment .* is damaged' [secret]='WAL segment .* is damaged' [no_wal]='has no WAL'
    [database]='snap/db (is|has|ends) ' [no_database]='is missing, but its WAL' [snapshot]='is a snapshot'
    [limit]='consens snapshot verify' [names]='lack the name of a member' [running]='etcd is still running'
    [scheme]='members cannot be used'
)

removed_in_etcd() { change remove "$(id_of m2,)" && until_true 30 has_ended 2; }
removed_remedy() { join_as etcd; }
joining_in_etcd() { # a learner that has never heard a leader
    change remove "$(id_of m2,)" && stop 2
    rm -r d2 && change add m2 --learner --peer-urls "$(peer 2)"
    stop 1 && until_true 30 has_no_leader 0
    run_as etcd 2 --initial-cluster-state existing
    until_true 30 says 2 'became follower' && stop 2
    run_as etcd 1
}
joining_remedy() { until_true 60 says 2 'published|ready to serve'; }
crowd_in_etcd() {
    change add m7 --learner --peer-urls http://127.0.0.1:7
    for i in 4 5 6; do change add "m$i" --peer-urls "http://127.0.0.1:$i"; done
}
crowd_remedy() { for id in $(id_of unstarted); do change remove "$id"; done; }
url_in_etcd() { change add m3 --learner --peer-urls "$(peer 0 | sed s/http/https/)"; }
url_remedy() { change update "$(id_of unstarted)" --peer-urls "$(peer 3)"; }
scheme_in_etcd() { change update "$(id_of m1,)" --peer-urls "$(peer 1 | sed s/http/https/)" && settle; }
scheme_remedy() { change update "$(id_of m1,)" --peer-urls "$(peer 1)"; }
alarm_in_etcd() {
    curl -sS -m 10 "$(url 0)/v3/maintenance/alarm" >/dev/null \
        -d "{\"action\": \"ACTIVATE\", \"alarm\": \"CORRUPT\", \"memberID\": \"$(printf %u "0x$(id_of m2,)")\"}"
    until_true 30 says 2 'alarm.*(CORRUPT|raised)'
}
alarm_remedy() {
    until_true 30 ctl 0 member list &>/dev/null
    change remove "$(id_of m2,)" && until_true 30 ctl 0 alarm disarm &>/dev/null && join_as etcd
}
wal_on_disk() { truncate -s 0 d2/member/wal/*.wal; }
secret_on_disk() { wal_on_disk; } # among peers that encrypt
no_wal_on_disk() { rm -r d2/member/wal; }
database_on_disk() { truncate -s 4096 d2/member/snap/db; }
no_database_on_disk() { rm d2/member/snap/db; }
snapshot_first() { # one that consens has written
    stop && rm -rf d? own.db && use_members 1 && all_as consens && ctl 0 snapshot save own.db &>/dev/null
}
snapshot_on_disk() { cp own.db d2/member/snap/db; }
names_first() { PATH=$("$here/../tools/etcd.sh" trixie):$PATH; } # its database lacks the names of added members
names_in_etcd() { # after a restart the leader sends a snapshot, so the WAL of m2 lacks the name of m1
    change remove "$(id_of m1,)" && stop 1
    rm -r d1 && change add m1 --peer-urls "$(peer 1)"
    run_as etcd 1 --initial-cluster-state existing && until_true 60 answers 1
    stop && all_as etcd --snapshot-count 2
    for i in 1 2 3 4; do put "$i"; done
    stop && all_as etcd && replace && put replaced && settle
}
names_on_disk() { rm d2/member/snap/*.snap; }
limit_in_etcd() { head -c 2000 /dev/zero | tr '\0' x | ctl 0 put large >/dev/null && settle; }
limit_at_start() { export CONSENS_LIMITS_VALUE=1024; }
running_at_start() { wrapper=(flock d2/member/snap/db); }

has_step() { declare -F "${cause}_$1" >/dev/null; }
step() { ! has_step "$1" || "${cause}_$1"; }

# ---- the other members ----

# A founder's refusal makes all others wait. So they finish first, and then m2 gets its earlier files back.
finish_others() {
    if [[ $cause =~ ^(removed|joining)$ ]]; then
        start_others consens && put swapped
        return
    fi
    rm -rf earlier && cp -a d2 earlier
    if has_step remedy; then
        for i in $members; do run_as etcd "$i"; done
        until_true 30 ctl 0 member list &>/dev/null
        step remedy && put mended && settle && stop
    fi
    all_as consens && put swapped && stop 2 && rm -r d2 && mv earlier d2
}

has_read() { says "$1" 'etcd_imported|files are unchanged'; }
arrange() { # STATE
    case $1 in
    etcd) start_others etcd ;;
    waiting) start_others consens && for i in $(others); do until_true 30 has_read "$i"; done ;;
    serving) finish_others ;;
    finished) finish_others && stop ;;
    esac
}

# ---- the operator ----

follow() { # MESSAGE
    if [[ $1 == *'do not start etcd'* ]] && has_any_finished; then
        for i in $(others); do [ -n "${pids[i]:-}" ] || run_as consens "$i"; done
        join_as consens
    elif [[ $1 == *'start etcd again on all'* ]]; then
        stop && start_others etcd && until_true 30 ctl 0 member list &>/dev/null
        if has_step remedy; then
            run_as etcd 2
            until_true 30 ctl 0 member list &>/dev/null
            step remedy
        else
            replace
        fi
        put mended && settle && stop && all_as consens
    else # the cause ends with the process
        stop
        for i in $members; do run_as consens "$i"; done
        [ "$state" != finished ] || { until_true 30 says 2 'belong to a cluster of consens' && replace_swapped; }
    fi
}
replace_swapped() { stop 2 && until_true 60 answers 0 && change remove "$(id_of m2,)" && join_as consens; }

outcome() {
    local i
    for i in $members; do ctl "$i" get a --consistency s --print-value-only 2>&1; done | uniq | xargs
    ctl 0 member list 2>&1 | grep -v unstarted | cut -d, -f3 | sort | xargs
}
is_outcome() { [ "$(outcome | xargs)" = "$1" ]; }

try() { # CAUSE, STATE: etcd, stopped, waiting, serving or finished
    local cause=$1 state=$2 last files message expected what="$1, others $2"
    local -x CONSENS_SECRET PATH=$PATH
    [ "$cause" != secret ] || { rm -f secret && "$consens" init --secret secret &>/dev/null && CONSENS_SECRET=$work/secret; }
    step first
    begin "$([ "$cause" = crowd ] && echo 4 || echo 3)" --strict-reconfig-check=false
    put acknowledged && settle && step in_etcd && stop
    flags=(--strict-reconfig-check=false)
    arrange "$state"
    # The others need no member that has never started, so they do not wait.
    [[ ! "$cause $state" =~ ^(removed|joining)\ waiting ]] || { put swapped && state=serving; }
    step on_disk
    files=$(fingerprint 2)
    message=$(step at_start && refusal consens 2)
    like "$what: m2 refuses" "^(2|65|73) .*(${SAYS[$cause]}).*files are unchanged" "$message"
    is '... and changes nothing' "$files" "$(fingerprint 2)"
    if [ "$state" = serving ]; then
        like '... and knows of the others' 'Other members have finished' "$message"
        is '... so it advises no etcd' 0 "$(grep -c 'start etcd again' <<<"$message")"
    elif [ "$state" != finished ]; then
        is '... and no member has finished' 0 "$(find d?/member/snap -maxdepth 0 -type f; grep -c 'members have finished' <<<"$message")"
    fi
    follow "$message"
    expected="$last $(for i in $members; do echo "m$i"; done | xargs)"
    until_true 60 is_outcome "$expected"
    is '... and after its advice all have the last write' "$expected" "$(outcome | xargs)"
    put next
    is '... and serve' next "$last"
}

if [ "${FAULTS:-}" = all ]; then
    for row in ${CAUSES:-${!SAYS[*]}}; do
        for column in ${STATES:-etcd stopped waiting serving finished}; do try "$row" "$column"; done
    done
else
    try removed finished
    try secret serving
    try url waiting
fi
