#!/usr/bin/env bash
# Release 0.1.0 was killed while it replaced n1, so n2 and n3 list different members (Z19). This release halts and
# loses nothing. Release 0.10.0 finishes the change, and the cluster is then upgraded node by node.
# needs: root
# shellcheck source=tests/released/lib_changes.sh
. "$(dirname "$0")/../../released/lib_changes.sh"
earlier=$("$here/../released/build.sh" f8d4873) || exit 1
change=appointment
ports=("${ports[@]:0:3}")
cd "$work" || exit 1
"${CC:-gcc}" -shared -fPIC -o copies.so "$here/../released/starts/copies.c" -ldl || exit 1
mkdir originals && tar --no-same-owner -xf "$here/../released/d24b885/appointment.tar.xz" || exit 1
while read -r path identity; do ln -s "$identity" "originals/$(stat -c %i "$path")"; done <"$change/identities"

resume() { # PROGRAM NODE
    consens=$1 LD_PRELOAD=$work/copies.so ORIGINALS=$work/originals ASAN_OPTIONS=verify_asan_link_order=0 start_node "$2"
}
has_ended() { ! kill -0 "${pids[$1]}" 2>/dev/null; }
values() { curl -s -m 30 -w ',' "$(url "$1")/{a,b,c,d}"; }
lead() { "$consens" leader "n$(($1 + 1))" --endpoints "$(endpoint "$1")" >>commands.log 2>&1; }
replace() { # PROGRAM NODE WHAT
    kill "${pids[$2]}" && wait "${pids[$2]}"
    resume "$1" "$2"
    until_true 60 all_ready && until_true 30 lead "$2"
    is "n$(($2 + 1)) $3, and leads" 0 $?
    is '... and takes a write' created "$(put_until "$2" "written-by-${pids[$2]}" 1)"
}
stored='value of a,value of b,value of c,value of d,'

for attempt in first second; do
    for i in 0 1 2; do : >"node-$i.log" && resume "$consens" $i; done
    for i in 1 2; do
        until_true 60 has_ended $i || exit 1
        wait "${pids[i]}"
        is "n$((i + 1)) halts at its $attempt start" 65 $?
        like '... and names the remedy' 'disagree about the replacement of a member.*Run release 0\.10\.0' "$(<"node-$i.log")"
    done
    kill_nine 0
    is 'no node has promised or accepted anything' '' "$(grep -hE 'event=(take_over|promised|synced|guest) ' node-[12].log)"
done

for i in 0 1 2; do resume "$earlier" $i; done
until_true 60 all_ready && until_true 60 has_level 0 6 && until_true 60 has_level 1 6 && until_true 60 has_level 2 6
is 'release 0.10.0 finishes the change' 0 $?
is '... and has the keys' "$stored" "$(values 0)"

# The Config keeps generation 0 and its appointment, so 0.10.0 sends it with each Prepare.
replace "$consens" 0 'is upgraded'
replace "$consens" 1 'is upgraded'
replace "$earlier" 2 'restarts as 0.10.0'
kill_nine 0
is '... with only one other node' created "$(put_until 2 quorum 1)"
resume "$consens" 0
replace "$consens" 2 'is upgraded'
for i in 0 1 2; do
    until_true 60 has_level $i 8
    is "n$((i + 1)) has the keys at level 8" "8 $stored" "$(field $i cluster_level) $(values $i)"
done
