#!/usr/bin/env bash
# A cluster of an earlier release was killed in the middle of a change of members, so its directories disagree about
# them. It is upgraded with all nodes stopped, keeps its keys, finishes the change, and reaches this release's level.
# needs: root
# shellcheck source=tests/released/lib_changes.sh
. "$(dirname "$0")/../../released/lib_changes.sh"
cd "$work" || exit 1
"${CC:-gcc}" -shared -fPIC -o copies.so "$here/../released/starts/copies.c" -ldl || exit 1

# The nodes must take the directories for the originals, because copies would vote only once all of them run.
unpack() {
    local path identity
    rm -rf "$change" originals && mkdir originals && tar --no-same-owner -xf "$archive" "$change" || return
    while read -r path identity; do ln -s "$identity" "originals/$(stat -c %i "$path")"; done <"$change/identities"
}

values() { curl -s -m 30 -w ' ' "$(url "$1")/key[1-$KEYS]"; }
stored=$(seq -f 'value%g ' "$KEYS" | tr -d '\n')
members() { body_of "$1" /-/members | jq -r '[.members[] | .name + ":" + .membership] | sort | join(" ")'; }
admin() { "$consens" "$@" --endpoints "$(endpoint 1)" >>commands.log 2>&1; }
has_changed() {
    [ "$(members 1)" = "$wanted" ] && return
    case $change in
    promote) admin member promote n4 ;;
    remove) admin member rm n4 ;;
    esac
    false
}
resume() { # NODE
    local options=()
    [ "$1" != 3 ] || [ "$change" != join ] || options=(--join="$(url 1)")
    LD_PRELOAD=$work/copies.so ORIGINALS=$work/originals ASAN_OPTIONS=verify_asan_link_order=0 start_node "$1" "${options[@]}"
}

upgrade() { # WHAT, the nodes that start first, those that start after a write
    local i nodes=(0 1 2 3) wanted='n1:voter n2:voter n3:voter n4:voter'
    [ "$change" != remove ] || { nodes=(0 1 2) && wanted=${wanted% *}; }
    unpack || exit 1
    for i in $2; do resume "$i"; done
    until_true 60 is_ready 1
    is "$1: a quorum is ready" 0 $?
    [ "$failed" = 0 ] || exit 1
    is "... and the keys are there" "$stored" "$(values 1)"
    is '... and a write succeeds' created "$(put_until 1 new 1)"
    for i in $3; do resume "$i"; done
    until_true 60 has_changed
    is '... and the change is finished' "$wanted" "$(members 1)"
    for i in "${nodes[@]}"; do
        until_true 60 is_ready "$i" && until_true 60 has_level "$i" 8
        is "... and n$((i + 1)) has all keys and members, at level 8" "8 ${stored}1 $wanted" \
            "$(field "$i" cluster_level) $(values "$i")$(get_until "$i" new) $(members "$i")"
    done
    for i in 0 1 2 3; do kill_nine $i; done
}

for archive in "$here"/../released/*/changes.tar.xz; do
    release=$(basename "${archive%/*}")
    for change in "${CHANGES[@]}"; do
        upgrade "$release, $change" '0 1 2 3' ''
        upgrade "$release, $change, at first without its leader" '1 2 3' 0
    done
done
