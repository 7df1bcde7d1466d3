#!/usr/bin/env bash
# write-changes.sh ARCHIVE: stores clusters of build/consens, or $CONSENS, that were killed in the middle of a change of
# members. A limit on the size of their files keeps some nodes from storing the new members.
# shellcheck source=tests/released/lib_changes.sh
. "$(dirname "$0")/lib_changes.sh"
archive=$(realpath "$1")
cd "$work" || exit 1

used_bytes() { # NODE: of its log, in whole blocks
    /usr/bin/python3 -S -c 'import sys; print(-(-len(open(sys.argv[1], "rb").read(1 << 22).rstrip(b"\0")) // 4096) * 4096)' \
        "$change/n$(($1 + 1))/log-0000000001"
}
allow_blocks() { # COUNT NODE...
    local i
    for i in "${@:2}"; do prlimit --pid "${pids[i]}" --fsize=$(($(used_bytes "$i") + $1 * 4096)); done
}
admin() { "$consens" "$@" --endpoints "$(endpoint 0)" >>commands.log 2>&1; }
ballot_of() { # NODE: the accepted ballot, which comes with the members (Z1)
    "$consens" recover saved --config n1.cfg --data "$change" --node "n$(($1 + 1))" --json | jq -er .accepted || exit 1
}

form() {
    local i
    rm -rf "$change"
    for i in 0 1 2; do start_node $i; done
    for i in 0 1 2; do until_true 60 is_ready $i; done
    until_true 60 has_level 0 "$(field 0 level)" || return 1
    for i in $(seq "$KEYS"); do [ "$(put_until $((i % 3)) "key$i" "value$i")" = created ] || return 1; done
    if [ "$change" != join ]; then
        start_node 3 --join="$(url 0)" --replica
        until_true 60 is_ready 3 || return 1
    fi
    [ "$change" != remove ] || until_true 60 admin member promote n4 || return 1
    until_true 60 admin leader n1
    sleep 2 # until the nodes have nothing left to write
}

# interrupt BLOCKS: true if n1 has stored a ballot that n3 has not.
interrupt() {
    local i
    form || exit 1
    case $change in
    join) allow_blocks "$1" 1 2 && start_node 3 --join="$(url 0)" && sleep 5 ;;
    promote) allow_blocks "$1" 1 2 3 && admin member promote n4 --timeout 2s ;;
    remove) allow_blocks "$1" 2 3 && admin member rm n4 --timeout 2s ;;
    esac
    members=$(body_of 0 /-/members | jq -c '[.members[] | .name + " " + .membership]')
    for i in 0 1 2 3; do kill_nine $i; done
    echo "$change, $1 blocks: ballots $(ballot_of 0) $(ballot_of 1) $(ballot_of 2), n1 lists $members"
    [ "$(ballot_of 0)" != "$(ballot_of 2)" ]
}

for change in "${CHANGES[@]}"; do
    interrupt 1 || interrupt 3 || interrupt 2
    is "$change is interrupted" 0 $?
    find "$change" \( -name 'ready-*' -o -name 'prepare-*' \) -delete # a node makes these spare files again
    stat -c '%n %.9W' "$change"/n? "$change"/n?/superblock | tr -d . >"$change/identities"
    find "$change" -name 'log-*' -exec fallocate --dig-holes {} \;
done
[ "$failed" = 0 ] && tar --sparse --owner=0 --group=0 --sort=name -cJf "$archive" "${CHANGES[@]}"
