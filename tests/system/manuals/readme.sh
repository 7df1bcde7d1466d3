#!/usr/bin/env bash
# README's blocks work when each is pasted whole, on the ports that they name, and print what their comments say.
# So do those of concepts.md and trust.md. hosting/compose.sh runs the block for containers.
# needs: root
[ -n "${IS_ISOLATED:-}" ] || IS_ISOLATED=1 exec unshare --net bash "$0"
ip link set lo up
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/lib_examples.sh
. "$here/lib_examples.sh"
readme=$here/../../README.md
cd "$work" || exit 1
mkdir build && ln -s "$consens" build/consens

block() { awk -v word="$1" '/^```/ { if (index(text, word)) { printf "%s", text; exit } inside = !inside; text = ""; next }
    inside { text = text $0 "\n" }' "$readme"; }

paste_block() { # a word in it
    local text
    text=$(block "$1")
    # `wait` shows that a node in the background exits.
    is "the block with $1" "$(sed -n 's/.* # //p' <<<"$text" | grep . || echo 'a block with results')" \
        "$(TMPDIR=$work timeout 60 bash -c "set -e; $text"$'\nwait' 2>node-pasted.log)"
    is 'it prints no log line' '' "$(grep event= node-pasted.log)"
}

run_dev() { # command
    : >dev.out
    bash -c "exec $1" >dev.out 2>>node-dev.log </dev/null &
    dev=$!
    helpers+=("$dev")
    until_true 30 grep -q 'ready\.$' dev.out
    is "$1" 0 $?
}

names_victim() { bash -c "$(grep -oP 'build/consens status --[^\x60]+' "$readme")" >status.out 2>&1 && grep -q "^summary: .*n$victim" status.out; }
count_pages() { # of the section's addresses that lead to the web page
    sed -n '/^## If you have curl/,/^## If you run/p' "$readme" | grep -oP '<\Khttp://[^>]+' | while read -r page; do
        curl -sL -H 'Sec-Fetch-Mode: navigate' "$page" | grep -im1 '<!doctype html'
    done | wc -l
}

ln -s "$here/../../build/loadtest" build/loadtest
TMPDIR=$work bash -c "exec $(grep -o 'build/loadtest --local.*' "$here/../../config/docs/trust.md")" >trust.out 2>node-trust.log &
trust=$!
helpers+=("$trust")

# Each round but the first also shows that the restart has brought the last victim back.
for victim in 1 2 3; do
    run_dev "$(MAKEFLAGS='' make -sn -C "$here/../.." -o locked-build run | grep -o 'build/consens dev.*')"
    paste_block 'curl -XPUT'
    [ $victim != 1 ] || paste_block 'consens put' # its key exists afterwards
    paste_block --join
    is 'three members are left' 3 "$(curl -s localhost:3000/-/members | jq '.members | length')"
    pid=$(sed -n "s/^  n$victim .* pid //p" dev.out)
    is_own "$pid" && kill -9 "$pid"
    until_true 30 names_victim
    like "the status names n$victim after its death" "^summary: .*n$victim" "$(<status.out)"
    like 'an address leads to the web page' '^[12]$' "$(count_pages)"
    [ $victim != 1 ] || like 'without the file, a command suggests it' 'try --config ./consens-dev/consens.cfg' \
        "$(build/consens status --timeout 300ms 2>&1)"
    kill "$dev" && wait "$dev"
done
run_dev "$(grep -o 'build/consens dev 3 --etcd' "$readme")"
paste_block etcdctl
kill "$dev" && wait "$dev"

wait "$trust"
is "the command of trust.md checks a history under all its faults" '0 1 kill partition pause' \
    "$? $(grep -c '^linearizable: yes' trust.out) $(awk '$1 == "fault:" { print $2 }' trust.out | sort -u | xargs)"

concepts=$here/../../config/docs/concepts.md
TMPDIR=$work run_dev "build/$(grep -oP 'consens dev [^\x60]+' "$concepts")"
example=$(sed -En '/^\$ /,/^\x60{3}/{/^\x60{3}/!p}' "$concepts")
is 'the example of concepts.md' "$(grep -v '^\$ ' <<<"$example" | tr -d '\n' | grep . || echo 'an example')" \
    "$(shown "$(sed -n 's/^\$ //p' <<<"$example")" | tr -d '\n')"
