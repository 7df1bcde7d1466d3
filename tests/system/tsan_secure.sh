#!/usr/bin/env bash
# Three secure nodes built with ThreadSanitizer serve HTTPS and CURVE, refuse strangers, revoke a
# token and rotate their secret, all at once. Any report fails. Run by `make tsan-system`.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/system/lib_secure.sh
. "$here/lib_secure.sh"
with_threads 4
export TSAN_OPTIONS="suppressions=$PWD/config/tsan.supp halt_on_error=0 exitcode=66"

is "the program is built with ThreadSanitizer" 0 "$(grep -q __tsan_init "$consens"; echo $?)"
secure_cluster 3
is "three nodes are ready" 0 $?
cd "$work" || exit 1
root() { "$consens" "$@" --config consens.cfg --timeout 30s 2>>node-clients.log; }
token=$(root token add app --write app/)
doomed=$(root token add doomed --write app/)
openssl rand -hex 32 | cat secret - >both
mv both secret && "$consens" ca --config consens.cfg >ca.pem

use() { # NODE: at most 200 rounds
    local round
    for ((round = 0; round < 200; round++)); do
        [ -e stop ] && return
        curl -s -m 10 -Z --oauth2-bearer "$token" -XPUT -d v "$(url "$1")/app/k[1-20]"
        curl -s -m 10 --oauth2-bearer "$token" "$(url "$1")/app/absent?wait=20ms"
        curl -s -m 10 "$(url "$1")/app/k1" "http://127.0.0.1:$((ports[$1] + 20000))/"
        root incr app/count
    done
}
for i in 0 1 2; do
    use $i >"used-$i" 2>&1 &
    helpers+=($!)
done
curl -sN -m 60 --oauth2-bearer "$doomed" "$(url 1)/app/?watch" >watched &
helpers+=($!)

have_loaded() { # a pattern of fingerprints
    [ "$(grep -lE "secrets_loaded fingerprints=$1\$" node-[012].log | wc -l)" = 3 ]
}
until_true 60 grep -q app/count watched
is "a watch sees the writes" 0 $?
is "its token is revoked" deleted "$(root token rm doomed)"
until_true 60 have_loaded '\w+,\w+'
new=$(grep -ohP 'secrets_loaded fingerprints=\w+,\K\w+' node-0.log)
tac secret >both && mv both secret
until_true 60 have_loaded "$new,\\w+"
head -n 1 secret >both && mv both secret
until_true 60 have_loaded "$new"
is "the secret is rotated" 0 $?
touch stop
wait "${helpers[@]}"
like "the watch has ended with its token" unauthorized "$(tail -n 1 watched)"
is "the other token still works" v "$(insist "$(url 2)/app/k1" --oauth2-bearer "$token")"
for i in 0 1 2; do
    kill -TERM "${pids[$i]}"
    wait "${pids[$i]}"
    is "node $i ends with 0: nothing was reported" 0 $?
    pids[i]=
done
