#!/usr/bin/env bash
# The commands and the load test on a secure cluster: as root, with a prefix only, and with mistakes.
# needs: time; quicker: 93_commands.sh and clients/secure_port.sh
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/lib_secure.sh
. "$here/lib_secure.sh"
loadtest=${LOADTEST:-$here/../../build/loadtest}
unset CONSENS_FENCE CONSENS_ENDPOINTS VISUAL
cd "$work" || exit 1
ln -s "$consens" consens
export PATH=$work:$PATH TMPDIR=$work

# gives CODE PATTERN COMMAND...: its exit code, and all that it prints, on one line.
gives() {
    local code=$1 pattern=$2 out got
    shift 2
    out=$("$@" 2>&1)
    got=$?
    echo "$out" >>printed
    like "$*" "^$code: .*$pattern" "$got: ${out//$'\n'/ }"
}
root() { consens "$@" --config consens.cfg; }
# with NAME COMMAND...: with the token of NAME.token.
with() { CONSENS_TOKEN=$(cat "$1.token") "${@:2}"; }

secure_init 3
with_etcd
before=$(cat consens.cfg)
gives 2 'not written by this command' timeout 20 consens dev 1 --data . --port "${ports[0]}"
is '... which leaves the file of init alone' "$before" "$(cat consens.cfg)"

# ---- tokens, right after the start
start_all
root bootstrap &>bootstrap.log &
founding=$!
root token add web --write web/ --read shared/ >web.token
is 'a token is added while the nodes are starting' 0 $?
wait $founding
is '... and consens bootstrap founds their cluster' 0 $?
like 'the token is alone on stdout' '^cs1_[0-9a-f]{64}_[0-9a-f]{64}$' "$(tr '\n' ' ' <web.token | xargs)"
endpoints=() urls=()
for i in 0 1 2; do
    endpoints+=("tcp://127.0.0.1:$((ports[i] + 20000))")
    urls+=("$(url $i)")
    gives 0 '^0: web +read "shared/", write "web/"$|web ' with web consens whoami --endpoints "${endpoints[i]}"
done
export CONSENS_ENDPOINTS="${endpoints[*]}"
root token add ops --admin >ops.token
root token add browser --write web/ --https-only >browser.token
is 'token root prints the root token' "$root_token" "$(root token root)"
gives 3 'exists' root token add web
gives 1 'not_found' root token rm nobody
gives 0 'browser +write "web/", https_only ops +admin web +read' with ops consens token ls
gives 0 '"tokens":\[\{"name":"browser"' root token ls --json
gives 0 'root .*admin' root whoami
to_full() { "$@" >/dev/full; }
gives 74 'lost was added, but its token is lost' to_full root token add lost
gives 0 deleted root token rm lost
gives 74 'stdout could not be written' to_full root ca
gives 74 'stdout could not be written' to_full root config show
gives 74 'stdout could not be written' to_full consens completion bash

# ---- every command works with only a prefix
printf '#!/bin/sh\necho edited >"$''1"\n' >editor && chmod +x editor
gives 0 created with web consens put web/k v
gives 0 'v$' consens get web/k --token-file web.token --ca ca.pem
gives 0 '1$' with web consens incr web/n
gives 0 'web/k web/n' with web consens ls web/
gives 0 created with web consens txn <<<'{"if":[["absent","shared/x"]],"then":[["put","web/t","1"]]}'
gives 0 updated with web env EDITOR=./editor consens edit web/k
with web consens export web/ >exported
gives 0 '3$' with web consens clear web/
gives 0 '3 keys' with web consens import exported
gives 0 created consens lock web/lock --token-file <(cat web.token) -- consens put web/inner 1
head -c 1048576 /dev/zero >large
gives 0 created with web consens put web/large --file large
is 'the largest value comes back' "$(cksum <large)" "$(with web consens get web/large | cksum)"

# ---- administration
gives 0 'role: ' root status
gives 0 'n1 .*n2 .*n3 ' with ops consens member ls
gives 0 'n2' root leader n2
gives 0 'revision' consens snapshot save backup --token-file ops.token
gives 0 'local state' root snapshot save backup --local

# ---- URLs as endpoints
gives 0 'edited' with web consens get web/k --endpoints "${urls[1]}/"
gives 0 'node: n3' root status --endpoints "${urls[2]}"
gives 0 "local state of ${urls[0]}" root snapshot save backup --local --endpoints "${urls[0]}"
gives 0 'NAME .*n1 .*n2 .*n3 .*security: secure' \
    with ops /usr/bin/python3 -S "$here/terminal.py" show consens status --all --endpoints "${urls[*]}"
gives 2 'write https://' with web consens get web/k --endpoints "${urls[0]/https/http}"
gives 2 'has a user name' consens get web/k --endpoints "https://web:$(cat web.token)@${urls[0]#*//}"
gives 0 "web/" with web consens whoami --endpoints "https://$(etcd_address 0)" --ca ca.pem
gives 6 'requires a token' consens get web/k --endpoints "${urls[0]}" --ca ca.pem
gives 6 'certificate is refused.*CONSENS_TOKEN' consens get web/k --endpoints "${urls[0]}"

# ---- the status needs the same rights on etcd's port
root token add watcher --monitor >watcher.token
for endpoint in "${urls[0]}" "https://$(etcd_address 0)"; do
    gives 0 'node: n2' with watcher consens status --endpoints "$endpoint" --ca ca.pem --node n2
    gives 0 'node: n1' with ops consens status --endpoints "$endpoint" --ca ca.pem
    gives 6 '"code":"forbidden"' with web consens status --endpoints "$endpoint" --ca ca.pem --json
    gives 6 'token-file.*CONSENS_TOKEN|CONSENS_TOKEN.*token-file' consens status --endpoints "$endpoint" --ca ca.pem
    is "$endpoint/-/members refuses both too" '4 403' \
        "$(code "$endpoint/-/members" | head -c 1) $(code --oauth2-bearer "$(cat web.token)" "$endpoint/-/members")"
done

# ---- missing rights
gives 6 forbidden with web consens put shared/x 1
gives 6 '"code":"forbidden"' with web consens get other --json
gives 6 forbidden with web consens ls
gives 6 forbidden with web consens watch other/
gives 6 forbidden with web consens erase web/k
gives 6 forbidden with web consens lock other -- echo never
gives 6 forbidden with web consens import <<<'{"key":"other","value":"1"}'
gives 6 forbidden with web consens status
gives 6 'right admin' with web consens snapshot save denied
gives 6 'right admin' with web consens snapshot save denied --local
gives 6 'CONSENS_TOKEN takes precedence' with web root token add mine --admin

# ---- wrong credentials
mkdir other && (cd other && consens init 127.0.0.1 >/dev/null 2>&1)
consens token root --config other/consens.cfg >foreign.token
echo "cs1_$(printf '%064d' 7)_${root_token##*_}" >unknown.token
gives 6 'needs a token.*--token-file or CONSENS_TOKEN.*--config' consens get web/k
gives 6 '--secret or CONSENS_SECRET' consens get web/k --user app:word
gives 2 'CONSENS_PASSWORD.*--user' consens get web/k --user app </dev/null
gives 6 'none.*--secret, CONSENS_SECRET' consens get web/k --secret none
gives 6 'none.*--secret, CONSENS_SECRET' consens token root --secret none
gives 6 'none.*--token-file or CONSENS_TOKEN' consens get web/k --token-file none
gives 6 'none.*--ca or CONSENS_CA' with web consens get web/k --ca none
gives 6 'unknown, revoked.*--token-file or CONSENS_TOKEN' with unknown consens put web/k 1
gives 6 'HTTPS only' with browser consens get web/k
gives 0 created with browser consens put web/by-https 1 --endpoints "${urls[0]}" --ca ca.pem
gives 6 'token belongs to another cluster.*--ca or CONSENS_CA' with foreign consens get web/k
gives 6 'token belongs to another cluster' with foreign consens get web/k --endpoints "${urls[0]}"
gives 6 'server keys in the CA file' with web consens get web/k --ca other/ca.pem
gives 6 'does not follow from the secret.*--secret, CONSENS_SECRET' consens status --config other/consens.cfg --endpoints "${endpoints[0]}"
gives 6 'does not begin with cs1_.*CONSENS_TOKEN' env CONSENS_TOKEN=password consens get web/k

# ---- the load test
# The preload writes each key. The measurement is so short that a busy machine may answer nothing
# in it, which is exit code 3.
load() {
    "$loadtest" --quiet --warmup 0 --duration 200ms --timeout 20s --mix put,get --clients 2 \
        --keys 4 --json - "$@"
}
root token add load --write bench- --partial >load.token
gives '[03]' '"failed":0' load --preload --endpoints "${endpoints[0]}" --token-file load.token
gives 0 '4$' root clear bench- --partial
gives '[03]' '"failed":0' load --preload --endpoints "${urls[0]}" --token-file load.token --ca ca.pem \
    --value-size 70000
gives 0 '4$' root clear bench- --partial
watched=(--protocol grpc --endpoints "https://$(etcd_address 0)" --ca ca.pem --mix put --watchers 2 --duration 1s --rate 50)
gives '[03]' '"failed":0' load "${watched[@]}" --preload --token-file load.token
gives 0 '4$' root clear bench- --partial
gives 3 '"failed":[1-9]' load "${watched[@]}"
# This token may write the keys, but not watch their whole prefix.
root token add narrow --write bench-0 --partial >narrow.token
gives 3 'could not preload' load "${watched[@]}" --preload --token-file narrow.token
gives 0 '\b0$' root clear bench- --partial
gives 3 'TLS handshake failed' load --preload --endpoints "${urls[0]}" --token-file load.token \
    --ca other/ca.pem
gives 2 'needs https://' load --endpoints "${urls[0]/https/http}" --token-file load.token
gives 2 'unknown, revoked' load --endpoints "${endpoints[0]}" --token-file unknown.token

# ---- revocation. The lock's TTL is so long that only its watch can notice in time.
consens watch web/k --since 0 --token-file web.token >watch.out 2>&1 &
helpers+=($!)
consens get web/absent --wait 60s --token-file web.token >wait.out 2>&1 &
helpers+=($!)
consens lock web/lock --ttl 1h --token-file web.token -- sh -c 'echo $$ >job.pid; exec sleep 600' >lock.out 2>&1 &
helpers+=($!)
have_begun() { [ -s watch.out ] && [ -s job.pid ]; }
until_true 30 have_begun
gives 0 deleted root token rm web
have_ended() { [ "$(grep -lE 'unauthorized|cannot be renewed' watch.out wait.out lock.out | wc -l)" = 3 ]; }
until_true 30 have_ended
ended=$?
is 'revocation ends a watch, a wait and a lock with a message' 0 $ended
for pid in "${helpers[@]}"; do
    [ $ended = 0 ] || kill "$pid"
    wait "$pid"
    is '... and with exit code 6' 6 $?
done
is "the lock's command has ended" no "$(is_own "$(cat job.pid)" && echo yes || echo no)"
gives 6 'unknown, revoked' with web consens get web/k

is 'no message or log has a token' '' "$(grep -lE 'cs1_[0-9a-f]{8}' printed ./*.out node-*.log)"
