#!/usr/bin/env bash
# Release 0.1.0 was killed while it replaced n1, so n2 and n3 list different members (Z19). This release halts and
# loses nothing. It opens the directories once release 0.10.0 has finished the change.
# needs: root
# shellcheck source=tests/released/lib_changes.sh
. "$(dirname "$0")/../../released/lib_changes.sh"
change=appointment
ports=("${ports[@]:0:3}")
cd "$work" || exit 1
"${CC:-gcc}" -shared -fPIC -o copies.so "$here/../released/starts/copies.c" -ldl || exit 1
unpack() { # FOLDER
    local path identity
    rm -rf originals "$change" && mkdir originals && tar --no-same-owner -xf "$here/../released/$1/appointment.tar.xz" || exit 1
    while read -r path identity; do ln -s "$identity" "originals/$(stat -c %i "$path")"; done <"$change/identities"
}

resume() { LD_PRELOAD=$work/copies.so ORIGINALS=$work/originals ASAN_OPTIONS=verify_asan_link_order=0 start_node "$1"; } # NODE
has_ended() { ! kill -0 "${pids[$1]}" 2>/dev/null; }
values() { curl -s -m 30 -w ',' "$(url "$1")/{a,b,c,d}"; }
lead() { "$consens" leader "n$(($1 + 1))" --endpoints "$(endpoint "$1")" >>commands.log 2>&1; }
stored='value of a,value of b,value of c,value of d,'

unpack d24b885
for attempt in first second; do
    for i in 0 1 2; do : >"node-$i.log" && resume $i; done
    for i in 1 2; do
        until_true 60 has_ended $i || exit 1
        wait "${pids[i]}"
        is "n$((i + 1)) halts at its $attempt start" 65 $?
        like '... and names the remedy' 'disagree about the replacement of a member.*Run release 0\.10\.0' "$(<"node-$i.log")"
    done
    kill_nine 0
    is 'no node has promised or accepted anything' '' "$(grep -hE 'event=(take_over|promised|synced|guest) ' node-[12].log)"
done

# The Config keeps generation 0 and its appointment.
unpack 0.10.0
for i in 0 1 2; do resume $i; done
until_true 60 all_ready
for i in 0 1 2; do
    until_true 30 lead $i
    is "n$((i + 1)) leads, and takes a write" created "$(put_until $i "written-by-$i" 1)"
done
for i in 0 1 2; do
    until_true 60 has_level $i 8
    is "n$((i + 1)) has the keys at level 8" "8 $stored" "$(field $i cluster_level) $(values $i)"
done
