# Members restart at new addresses, and only their own files say so. One may do that after a crash, and a majority
# after a clean stop. After a crash a majority cannot be told from clones, so the third node needs their addresses.
. "$(dirname "$0")/lib.sh"

# Only a card that a member has sent has an incarnation, a 64-bit integer of MessagePack, after its last address.
has_cards() { [ "$(LC_ALL=C grep -aoP ':2\d{4}\xcf' "$work/d/n$1/members" 2>/dev/null | wc -l)" = 3 ]; }
form_and_meet() {
    local i
    form
    put_acknowledged 0 first 1
    for i in 0 1 2; do
        until_true 20 has_cards $i
        is "n$i has stored the addresses that all state" 0 $?
    done
}
all_have_moved() {
    local i
    for i in "$@"; do put_acknowledged "$i" "moved-$i" 1; done
    for i in "$@"; do is "node $i has all that was acknowledged" "" "$(missing "$i")"; done
    is "no member has lost its vote" "" "$(grep -h event=halt "$work"/node-*.log)"
}

for try in $tries; do
    form_and_meet
    kill_nine 2
    elsewhere 5 d
    all_have_moved 5 0 1

    until_true 20 grep -qa ":$((ports[5] + 10000))" "$work/d/n0/members"
    until_true 20 grep -qa ":$((ports[5] + 10000))" "$work/d/n1/members"
    for i in 0 1; do stop $i; done
    for i in 3 4; do elsewhere $i d; done
    all_have_moved 3 4 5

    form_and_meet
    for i in 1 2; do kill_nine $i; done
    config moved.cfg 0 4 5
    for i in 4 5; do run $i moved.cfg d; done
    until_true 20 warns 0 "list that address in the configuration file of n0"
    is "n0 asks for the addresses" 0 $?
    stop 0
    run 0 moved.cfg d
    all_have_moved 0 4 5

    # Without these files, the others know as little of n2 as after its crash in the cluster's first second.
    form_and_meet
    kill_nine 2
    for i in 0 1; do stop $i; done
    rm "$work"/d/n[01]/members
    for i in 0 1; do serve $i; done
    elsewhere 5 d
    for i in 0 1; do
        until_true 20 warns $i "127.0.0.1:$((ports[5] + 10000)). If the member has moved there"
        is "n$i asks for the first address that n2 states" 0 $?
    done
    for i in 0 1; do stop $i && run $i elsewhere-5.cfg d; done
    all_have_moved 0 1 5
done
