#!/usr/bin/env bash
# Early releases of etcd 3.5 could store their index apart from their data. A crash then made one member skip a write, or a crash
# in a defragmentation made it repeat one. Members with equal logs and such data do not form a cluster (C14).
# needs: tools
# shellcheck disable=SC2119 # stop takes no argument here
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/swap/lib_takeover.sh
. "$here/swap/lib_takeover.sh"

flush() { settle && ctl 2 snapshot save "$1" &>/dev/null; } # FILE: makes the database of m2 durable
shift_index() {                                             # DATABASE, by how much: writes the result as the database of m2
    python3 -Sc '
import re, sys
shift = lambda found: (int.from_bytes(found[0], "big") + int(sys.argv[1])).to_bytes(8, "big")
sys.stdout.buffer.write(re.sub(b"(?s)(?<=consistent_index).{8}", shift, sys.stdin.buffer.read()))' "$2" <"$1" >d2/member/snap/db
}
is_noticed() { # WHAT
    local i files
    files=$(for i in $members; do fingerprint "$i"; done)
    for i in $members; do run_as consens "$i"; done
    for i in $members; do
        until_true 30 says "$i" 'The members differ'
        is "$1: m$i says so" 0 $?
    done
    stop
    is "... and etcd's files are unchanged" "$files" "$(for i in $members; do fingerprint "$i"; done)"
}

begin 3 --election-timeout 2000 # an election would add an entry
flush saved.db && cp d2/member/snap/db earlier.db
ctl 0 put a 2 >/dev/null && flush saved.db
{ kill -KILL "${pids[@]}" && stop; } 2>/dev/null
cp d2/member/snap/db later.db

shift_index earlier.db 1
is_noticed 'a member has skipped a write'
shift_index later.db -1
is_noticed 'a member repeats a write'
cp later.db d2/member/snap/db
all_as consens
is 'with its right database they form' 2 "$(ctl 2 get a --print-value-only)"
