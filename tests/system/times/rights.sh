#!/usr/bin/env bash
# A time needs the right to read the key, and no other.
# shellcheck source=tests/system/times/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/system/lib_secure.sh
. "$here/lib_secure.sh"
root() { "$consens" "$@" --config consens.cfg; }
reader() { root "$@" --token-file reader.token; }
reads_now() { [ "$(reader get app/color --at 0s 2>err)" = blue ]; }
secure_cluster 1
root token add reader --read app/ --timeout 30s >reader.token
root put secret 1 --quiet
root put app/color blue --quiet
until_true 30 reads_now
is 'a token for a prefix reads at a time' 0 $?
time=$(cut -d' ' -f3 err)
like '... also a list' '^0: .* app/color$' "$(outcome reader ls app/ --at "$time")"
like '... and a history' '^0: .*blue$' "$(outcome reader history app/color)"
denied=$(outcome reader get secret)
like 'another key is forbidden' forbidden "$denied"
for at in "$time" 1h '2999-01-01 00:00'; do
    is "... in the same words at $at" "$denied" "$(outcome reader get secret --at "$at")"
done
is '... and so is its history' "${denied/get/history}" "$(outcome reader history secret)"
like 'the writes to its prefix are listed' '^0: [0-9]+.*1 key.app/color$' "$(outcome reader history --prefix app/ --since 1h)"
like '... but not those to a shorter one' '^[1-9][0-9]*: consens history: forbidden' "$(outcome reader history --prefix '')"
