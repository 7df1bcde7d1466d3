#!/usr/bin/env bash
# A node of an unrelated cluster takes the old address of a member of the same name. Neither side discards anything.
# needs: time; quicker: start/two_clusters.sh
# shellcheck source=tests/system/advice/lib.sh
. "$(dirname "$0")/lib.sh"

# A founder that moves before it has stated its address is not found (Z9). src/protocol/wire/member_info.c has the format.
has_cards() {
    /usr/bin/python3 -c 'import itertools, msgpack, sys
cards = itertools.islice(msgpack.Unpacker(sys.stdin.buffer), 2, 9, 3)
sys.exit(sum(card[7] > 0 for card in cards) != 3)' <"$(directory "$1")/members"
} 2>/dev/null
is_calm() { [[ $(field "$1" warnings) != *'another cluster'* ]]; }
exchange_ports() { local port=${ports[$1]} && ports[$1]=${ports[$2]} && ports[$2]=$port; }
name_strangers() { for i in 3 4 5; do names[i]=$1$((i - 3)) configs[i]=other.cfg roots[i]=other; done; }

meet() { # PREFIX of the strangers' names, WORDS
    cluster 0 1 2
    name_strangers "$1"
    acknowledged=()
    cluster 3 4 5
    await has_cards 3 && await has_cards 4
    end 2 5
    ports[5]=${ports[2]}
    ports[2]=$(/usr/bin/python3 -S "$here/ports.py" $$ 1)
    list 3 4 5
    begin 5
    ack 5 theirs
    sees 0 "$2" 'If the clusters are unrelated, an address was reused: correct it, and change no data'
    for i in 0 5; do
        is "node $i first advises no discarding" '' \
            "$(utterances $i | sed 's/Otherwise one has replaced.*//' | grep -E 'aside|empty directory')"
    done
    list 0 1 2
    begin 2
    for i in 0 1; do ready 2 && end $i && begin $i && ready $i; done
    for i in {0..5}; do await is_calm "$i"; done
    has_all 3 4 5
    acknowledged=([first-0]=1)
    has_all 0 1 2
}
case_with_the_same_names() { meet n 'calls this node by its name'; }
case_with_other_names() { meet x "responds at a member's address"; }

case_a_single_node_is_the_stranger() {
    name_strangers n
    cluster 3
    end 3
    acknowledged=()
    cluster 0 1 2
    end 0
    exchange_ports 0 3
    list 3
    begin 3
    exits 3 'runs as a cluster of one' 'To stay alone, correct the address'
    exchange_ports 0 3
    list 3
    begin 0 3
    exits 3 'halted in an earlier run' 'remove other/n0/halted'
    rm other/n0/halted
    begin 3
    has_all 0 1 2
    acknowledged=([first-3]=1)
    has_all 3
}

run_cases "$@"
