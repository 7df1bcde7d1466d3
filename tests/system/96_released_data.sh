# Data directories that earlier commits wrote (tests/released) open with everything in them, and take new members.
# needs: root
. "$(dirname "$0")/../released/lib.sh"

unpack() { # ARCHIVE: into $work; of the zeros that files are prepared with, none is written
    tar -C "$work" --no-same-owner -xJf "$1" --to-command='mkdir -p "${TAR_FILENAME%/*}" &&
        dd of="$TAR_FILENAME" bs=64K iflag=fullblock conv=sparse status=none &&
        if [ "$TAR_SIZE" -gt 0 ]; then fallocate -xl "$TAR_SIZE" "$TAR_FILENAME"; fi' # a node would refill a sparse log
}

has_level() { [ "$(field "$1" cluster_level)" = 8 ]; }

has_jumped() { (($(field 0 revision) > 10 ** 12)); }

grow() {
    join_new 0
    until_true 10 has_voters 0 4
    is "$commit: the cluster grows" 0 $?
    is "$commit: with its data" "after $commit" "$(insist "http://127.0.0.1:$new_port/new")"
    kill_nine 4
    join_new 3 --replica
    is "$commit: so does the single node" "after $commit" "$(insist "http://127.0.0.1:$new_port/new")"
    kill_nine 4
}

for archive in "$released"/*/cluster.tar.xz; do
    folder=${archive%/*}
    commit=$(basename "$folder")
    rm -rf "$work/cluster" "$work/single" "$work/linked"
    (cd "$work" && unpack "$folder/cluster.tar.xz") &
    unpacking=$!
    (cd "$work" && unpack "$folder/single.tar.xz") && wait $unpacking
    is "$commit is unpacked" 0 $?

    # What is unpacked is a copy. Format 1 does not tell; with later ones a person must adopt it.
    adopt=() check=check
    if grep -q "^| $commit | version 1 |" "$released/README.md"; then
        # A backup of hard links, whose last log file must not grow with the node's.
        cp -al "$work/single" "$work/linked"
        before=$(sha256sum <"$work/linked/log-0000000001")
    else
        adopt=(--adopt) check=check-adopted
    fi
    start_released "${adopt[@]}"
    is "$commit: three nodes and one start" 0 $?
    [ $check = check ] || until_true 30 has_jumped
    for i in 0 1 2; do is "$commit: n$((i + 1)) has it all" "" "$(data $check $i "$folder/cluster.json.xz")"; done
    is "$commit: the single node has it all" "" "$(data check 3 "$folder/single.json.xz")"
    for i in 0 3; do is "$commit: a write" created "$(put_until $i new "after $commit")"; done

    for i in 0 1 2 3; do until_true 30 has_level $i; done
    is "$commit: all reach level 8" '8 8 8 8' "$(for i in 0 1 2 3; do field $i cluster_level; done | xargs)"

    stop_released
    start_released
    is "$commit: they start again" 0 $?
    for i in 0 1 2; do
        is "$commit: n$((i + 1)) has it still" "" "$(data $check $i "$folder/cluster.json.xz" 1)"
        is "$commit: and the write" "after $commit" "$(get_until $i new)"
    done
    is "$commit: the single node has it still" "" "$(data check 3 "$folder/single.json.xz" 1)"
    is "$commit: and the write" "after $commit" "$(get_until 3 new)"
    if [ -d "$work/linked" ]; then
        is "$commit: a backup of hard links is as it was" "$before" \
            "$(sha256sum <"$work/linked/log-0000000001")"
    fi
    case $commit in ab99a58 | bde215c) grow ;; esac # the first and the last format with fixed members
    for i in 0 1 2 3; do kill_nine $i; done
done

# A node alone cannot get its snapshot from others.
rm "$work"/single/snapshot-*
out=$(PORT=6400 timeout 30 "$consens" server --data "$work/single" 2>&1)
is "one node alone without its snapshot: exit code" 65 $?
like "one node alone without its snapshot: what to do" 'snapshot-[0-9]+ .* put it back' "$out"
