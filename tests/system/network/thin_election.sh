#!/usr/bin/env bash
# Two of three nodes are left. One has an undecided value that takes 3 s to reach the other (E2, E6).
# needs: more time; quicker: test_paxos_round_trips, and the thin links of the simulator
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/network/lib_links.sh
. "$here/network/lib_links.sh"

make_links 1 300000 2
for i in 0 1 2; do start_linked "$i"; done
until_true 60 all_ready && "$consens" leader n0 --config "$work/links.cfg" >/dev/null
is 'the cluster forms under n0' 0 $?
kill_nine 1

head -c 1000000 /dev/urandom >"$work/large"
is 'only n0 has the value' 504 "$(code "$(url 0)/large?timeout=500ms" -T "$work/large")"
kill_nine 0
start_linked 0 # n2 has waited longer for a leader, so it stands first
can_write() { [[ $(code -XPUT "$(url 2)/small?timeout=1s" -d x) == 20? ]] || ! sleep 0.5; }
until_true 60 can_write
is "writes resume (at $SECONDS s)" 0 $?
is 'with that value' 200 "$(code "$(url 2)/large")"
