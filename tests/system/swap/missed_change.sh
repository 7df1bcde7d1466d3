#!/usr/bin/env bash
# m2 was down during a change of members, and is swapped without having caught up. No cluster forms, and after the
# advice of the message all members serve with the write that m2 had missed (C14).
# needs: more time; quicker: swap/refusals.sh
# shellcheck disable=SC2119,SC2317 # stop takes no argument; the changes are called by name
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/swap/lib_takeover.sh
. "$here/swap/lib_takeover.sh"

must() { until_true 30 "$@" &>/dev/null || is "$*" works fails; }
names() { ctl "$1" member list | cut -d, -f3 | sort | xargs; }
remove_last() { must ctl 0 member remove "$(ctl 0 member list | grep -F "$(peer 3)" | cut -d, -f1)"; }

try() { # WHAT, a part of the message of m2: m3 is a member by now
    must ctl 2 put a early
    stop 2
    remove_last
    must ctl 0 put a missed
    stop
    use_members 3
    for i in $members; do run_as consens "$i"; done
    until_true 40 says 2 "$2.*missed a change of members.*start etcd again on .*catch up"
    is "$1: the message names the cause" 0 $?
    is '... and no member has finished' '' "$(find d[012]/member/snap -maxdepth 0 -type f)"
    stop
    all_as etcd && settle && stop && all_as consens
    for i in $members; do
        is "... and after its advice m$i has the write" 'missed m0 m1 m2' "$(ctl "$i" get a --print-value-only) $(names "$i")"
    done
}

flags=(--strict-reconfig-check=false)
begin 4
try 'a voter was removed' 'no response from'
begin 3
must ctl 0 member add m3 --learner --peer-urls "$(peer 3)"
try 'an unstarted learner was removed' 'another member list'
