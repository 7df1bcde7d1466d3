#!/usr/bin/env bash
# consens sync with a real node: reloads, restarts, whole revisions, and an absent cluster.
# tests/unit/test_cli_deliver.c has the names of keys and local edits.
# needs: more time; quicker: test_cli_deliver.c and deliver/check.sh
# shellcheck disable=SC2016 # other shells expand these
. "$(dirname "$0")/../lib.sh"
. "$here/deliver/lib_deliver.sh"
one_node CONSENS_LIMITS_HISTORY=8M
reload=(-- sh -c 'cat d/a >>reloads; echo >>reloads; [ ! -e broken ]')
once() { consens sync app d --once "$@" 2>err; }

# ---- --once
set_key app/a 1
set_key apple/x 1
once "${reload[@]}"
is 'the first run writes the prefix alone, and reloads' '0 a 600 1' "$? $(ls d) $(stat -Lc %a d/a) $(cat reloads)"
set_key app/a 1
once "${reload[@]}"
is 'an equal value causes no reload' '0 1' "$? $(cat reloads)"
set_key app/a 2
touch broken
once "${reload[@]}"
like 'a failed reload gives its code' '^1 .*reload "sh" exited with code 1$' "$? $(cat err)"
once --reload-timeout 50ms -- sleep 30
like 'a reload that hangs is ended' '^7 .*did not finish in time' "$? $(cat err)"
rm broken
once "${reload[@]}" && once "${reload[@]}"
is 'the next run repeats the reload, once' '0 1 2 2' "$? $(xargs <reloads)"
set_key app/../out 1
once
like 'a bad key is named' '^3 .*cannot deliver the key "app/../out"' "$? $(cat err)"
consens del app/../out --quiet
head -c 5000 /dev/zero | consens put app/large - --quiet
(ulimit -f 1 && once)
like 'a failed write leaves the last version' '^74 a .*cannot write d: File too large' "$? $(ls d) $(cat err)"
consens del app/large --quiet
mkdir mine && echo text >mine/file
consens sync app/ mine 2>err
is 'a directory with other files is refused' '73 text' "$? $(cat mine/file)"

# ---- following
: >reloads
background log sync app/ d --timeout 500ms "${reload[@]}"
set_key app/a 3
soon 'a change is delivered' has reloads 3
once
like 'a second sync is refused' '^73 .*in use' "$? $(cat err)"
touch broken
set_key app/a 4
soon 'a failed reload is reported' has log 'exited with code 1; retrying'
set_key app/other 1
soon '... also for the next change' has_lines log 2
rm broken
soon '... and retried' has log 'reload has succeeded'
end_job KILL

kill -STOP "${pids[0]}"
once --timeout 100ms
is 'without a cluster, --once fails and keeps the files' '4 4' "$? $(cat d/a)"
background log sync app/ d --timeout 500ms "${reload[@]}"
soon 'a hung cluster is reported at the start' has log 'cannot read "app/".*retrying'
is '... and the files stay' 4 "$(cat d/a)"
kill -CONT "${pids[0]}"
set_key app/a 5
soon 'changes follow when it returns' has reloads 5

kill_nine 0
rm -r "consens-data-${ports[0]}"
start 0 CONSENS_LIMITS_HISTORY=8M
until_true 20 all_ready
set_key app/b 6
is_only_b() { [ "$(ls d)" = b ]; }
soon 'a cluster with lower revisions replaces all files' is_only_b
end_job TERM
is 'a signal ends the command' 143 "$code"

# ---- several pages
head -c 1000000 /dev/zero >megabyte
for i in 1 2 3 4 5; do consens put big/m$i --file megabyte --quiet; done
set_both() { echo "{\"then\":[[\"put\",\"big/a\",\"$1\"],[\"put\",\"big/z\",\"$1\"]]}" >both; }
lose_history='for i in $(seq 10); do consens put other --file megabyte; done'
interrupted() { # COMMAND that runs between two pages; prints the exit code and both files
    local port
    read -r port < <(exec /usr/bin/python3 -S "$here/deliver/interrupter.py" $((ports[0] + 20000)) "$1")
    CONSENS_DISCOVERY=off consens sync big/ big --once --timeout 60s --endpoints "tcp://127.0.0.1:$port" 2>err
    echo "$? $(cat big/a) $(cat big/z)"
}
set_both 1 && consens txn both >/dev/null
set_both 2
is 'all pages are of one revision' '0 1 1' "$(interrupted 'consens txn both')"
consens sync big/ big --once
set_both 3
is 'a transaction is not delivered in part' '4 2 2' "$(interrupted "consens txn both; $lose_history")"
is 'nor is a delete by prefix' '4 2 2' "$(interrupted "consens clear big/ --force; $lose_history")"
like '... and the reason is given' 'server/limits/history' "$(cat err)"

for i in 1 2 3 4 5; do consens put large/m$i --file megabyte --quiet; done
background log sync large/ large
until_true 30 test -e large/m1
set_key large/a 1
soon 'a change of a large directory is delivered' has large/a 1
# 16 versions of a megabyte fit into 10 s. Five need not wait, and each further one waits 0.83 s.
began=$(now_ms)
for i in 1 2 3 4 5 6 7 8; do
    { echo $i && cat megabyte; } >changed
    consens put large/m1 --file changed --quiet
    until_true 30 cmp -s changed large/m1
done
soon 'so are large changes' cmp -s changed large/m1
below '... after pauses that let old versions expire' $(($(now_ms) - began)) 2490
end_job TERM

# ---- a crash, or a full disk, at each call that changes a file
"${CC:-gcc}" -shared -fPIC -o failing.so "$here/failing_call.c"
faults=
set_both 4 && consens txn both >/dev/null
set_key big/sub/b 1 && consens sync big/ big --once && mkdir big/sub/built && echo 7 >big/sub/built/c
for errno in 0 28; do
    can_preload || break
    for at in $(seq 99); do
        set_both "$errno-$at" && consens txn both >/dev/null
        set_key "big/new$errno-$at" 1 && consens del "big/new$errno-$((at - 1))" --quiet 2>/dev/null
        rm -f failed
        (FAIL_AT=$at FAIL_WITH=$errno FAIL_LOG=$work/failed LD_PRELOAD=$work/failing.so \
            ASAN_OPTIONS=verify_asan_link_order=0 consens sync big/ big --once -- cp big/a loaded; true) 2>err
        cmp -s big/a big/z || faults+=" torn:$errno-$at"
        consens sync big/ big --once -- cp big/a loaded
        [ "$(cat big/z loaded)" = "$errno-$at$errno-$at" ] || faults+=" lost:$errno-$at"
        [ "$(cat big/sub/built/c "big/new$errno-"*)" = $'7\n1' ] || faults+=" unfinished:$errno-$at"
        [ -e failed ] || break
        touch -d '1 minute ago' big/..v*
    done
    like "calls that failed with $errno" '^[1-8][0-9]$' "$at"
done
is 'each leaves one revision, and the next run completes the change and its reload' '' "$faults"

# ---- rights
kill_nine 0
. "$here/lib_secure.sh"
unset CONSENS_ENDPOINTS
secure_cluster 1
as_root -XPUT "$(url 0)/app/c" -d 7 >/dev/null
consens token add part --read app/c --partial --config consens.cfg >key 2>/dev/null
background log sync app/ d --config consens.cfg --token-file key
soon 'a token for a part of the prefix is refused' has log 'cannot read "app/": forbidden'
is '... and the files stay' b "$(ls d)"
consens token add all --read app/ --config consens.cfg >key.new 2>/dev/null
mv key.new key
soon 'a new token is read from the file' has d/c 7
end_job TERM
token=$(cat key)
with_token() { CONSENS_TOKEN=$token consens "$@" --config consens.cfg -- sh -c 'echo "${CONSENS_TOKEN:-none}"'; }
is 'neither a reload nor a program inherits the token' 'none none' "$(with_token sync app/ d1 --once) $(with_token env app/)"
is '... nor becomes root instead' 6 \
    "$(CONSENS_TOKEN=$token CONSENS_CONFIG=consens.cfg consens env app/ -- "$consens" whoami >/dev/null 2>&1; echo $?)"
like 'a misspelt token is not root either' 'CONSENS_TOKN is not a setting.*did you mean CONSENS_TOKEN' \
    "$(CONSENS_TOKN=$token consens whoami --config consens.cfg 2>&1 | grep -v '^root')"
is '... in any spelling' '6 6' "$(for name in CONSENS_TOKN CONSENS_TOKEN_FILE; do
    env "$name=key" "$consens" whoami --config consens.cfg >/dev/null 2>&1
    echo $?
done | xargs)"
is '... unless it is to' "$token $token" \
    "$(with_token sync app/ d2 --once --keep-credentials) $(with_token env app/ --keep-credentials)"
