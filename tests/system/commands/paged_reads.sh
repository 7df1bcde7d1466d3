#!/usr/bin/env bash
# A read of several pages is one revision, or fails. The names of `ls` can be fed to the next command.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
cd "$work" && free_ports 2 || exit 1
relay_port=${ports[1]}
unset 'ports[1]'
start 0 CONSENS_LIMITS_HISTORY=8M
until_true 30 all_ready
is 'the node is ready' 0 $?
export CONSENS_ENDPOINTS=tcp://127.0.0.1:$((ports[0] + 20000)) TMPDIR=$work

c() { "$consens" "$@"; }
head -c 1000000 /dev/zero >large
lose_revision() { # after a change of the last page
    c incr many/03000 >out && curl -sS -m 60 -T large "$(url 0)/large?timeout=[10-29]s" >out
}
seq -f "{\"key\":\"many/%05g\",\"value\":\"$(printf %0100d 0)\"}" 2999 | c import >out
c put many/03000 1 >out

# ---- pages
c export many/ >wanted
c export many/ | { read -r line && lose_revision && echo "$line" && cat; } >slow
is 'a slow reader gets the first revision' '0 ' "${PIPESTATUS[0]} $(cmp wanted slow 2>&1)"

for command in export ls; do
    coproc relay { python3 "$here/../support/held_relay.py" "$relay_port" $((ports[0] + 20000)) 5000; }
    helpers+=("$!")
    relay_pid=$!
    read -rt 30 _ <&"${relay[0]}"
    CONSENS_DISCOVERY=off "$consens" $command many/ --endpoints "tcp://127.0.0.1:$relay_port" --timeout 60s >lost 2>err &
    reader=$!
    read -rt 30 _ <&"${relay[0]}" && lose_revision && echo >&"${relay[1]}"
    wait "$reader"
    code=$?
    like "$command fails if the history loses its revision" '^4 .*changes_lost' "$code $(paste -s err)"
    is '... and prints no key' 0 "$(wc -c <lost)"
    wait "$relay_pid"
done

link() { curl -sS -m 30 -o out -D - "$(url 0)$1" | sed -n 's/^Link: <\(.*\)>; rel="next"\r$/\1/p'; }
next=$(link '/many/?limit=2999')
c put many/03001 later >out
is "HTTP's next page has the revision of the first" /many/03000 "$(curl -sS -m 30 "$(url 0)$next")"
lose_revision
is '... or fails' 410 "$(code "$(url 0)$next")"

# ---- names
c put db/password secret >out
for key in $'tmp/upload\ndb/password' $'tmp/\r' 'tmp/a db/password' $'tmp/\xff"' tmp/plain; do c put "$key" v >out; done
c put -- -tmp/dash v >out
for options in '' '--delimiter d' '--limit 1'; do
    # shellcheck disable=SC2086 # several words
    c ls tmp/ $options >names 2>err
    code=$?
    like "ls $options refuses a name with a line break, and prints none" '^2 0 .*line break.*-0' "$code $(wc -c <names) $(cat err)"
done
is 'other names are printed as they are' $'tmp/\xff"' "$(c ls $'tmp/\xff')"
is '--sizes has escapes' 'tmp/upload\ndb/' "$(c ls tmp/upload --sizes | cut -f3)"
{ c ls -0 tmp/ && c ls -0 -- -tmp/; } | xargs -0 -r -n1 "$consens" del -- >out
is 'with -0, exactly these keys reach the next command' '0 0 0 secret' \
    "$? $(c ls tmp/ --count) $(c ls --count -- -tmp/) $(c get db/password)"
curl -sS -m 30 -XPUT "$(url 0)/tmp/a%00db/password" -d v >out
c ls -0 tmp/ >names 2>err
code=$?
like '-0 refuses a zero byte' '^2 0 .*zero byte.*--json' "$code $(wc -c <names) $(cat err)"
