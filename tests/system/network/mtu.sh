#!/usr/bin/env bash
# needs: root
# The path to or from the leader loses large packets, as behind a wrong MTU. The other nodes take
# writes, the log and the status name the cause, and the node returns once the path heals (E11).
# shellcheck source=tests/system/network/lib.sh
. "$(dirname "$0")/lib.sh"

head -c 4000 /dev/zero >"$work/value"
takes_write() { [[ $(code -T "$work/value" "$(url "$1")/key?timeout=1s") = 20? ]]; }
warns() { get "$1" -/status | grep -q 'loses large ones.*MTU'; }

# With daddr only the forwarded writes of one follower are lost, so the leader has nothing pending.
for side in saddr daddr; do
    bad=$(find_leader)
    good=$(((bad + 1) % 3))
    sender=$good
    nft "add rule ip links input ip $side $(host "$bad") meta length > 1400 drop"
    began=$(now_ms)
    [ $side = saddr ] && sender=$bad
    takes_write "$sender"
    is "$side: the fault stops a write" 1 $?
    until_true 30 takes_write "$good"
    below "$side: ms until a healthy node takes writes" 10000 $(($(now_ms) - began))
    until_true 30 warns "$sender"
    is "$side: the status names the MTU" 0 $?
    until_true 10 grep -q 'event=peer_mtu .*MTU' "$work/node-$sender.log"
    is "$side: so does the log" 0 $?

    nft flush chain ip links input
    until_true 30 takes_write "$bad" && until_true 30 same_digests
    is "$side: the node serves again once the path has healed" 0 $?
    until_true 70 eval '! warns 0 && ! warns 1 && ! warns 2'
    is "$side: the warnings end" 0 $?
done
