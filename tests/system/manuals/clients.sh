#!/usr/bin/env bash
# The commands of config/docs/tokens.md, and "Clients" of config/docs/security.md, run as they are written.
# needs: tools
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/lib_secure.sh
. "$here/lib_secure.sh"
root=$(realpath "$here/../..")
secure_cluster 2
unset CURL_CA_BUNDLE CONSENS_FENCE
cd "$work" || exit 1
ln -s "$consens" consens
export PATH=$work:$PATH

# Block N goes to the file N.LANGUAGE, with the addresses of this cluster.
{ sed '/^## Rights/q' "$root/config/docs/tokens.md" && sed -n '/^## Clients/,/^## /p' "$root/config/docs/security.md"; } |
    sed -e "s/kv1.example.org:3000/127.0.0.1:${ports[0]}/g" \
        -e "s/kv1.example.org:23000/127.0.0.1:$((ports[0] + 20000))/g" \
        -e "s/kv2.example.org:3000/127.0.0.1:${ports[1]}/g" |
    awk '/^```/ { file = file ? "" : ++count "." substr($0, 4); next } file { print >file }'
is 'each example has its check below' '1. 2. 3. 4. 5.sh 6.sh 7.python 8.js 9.c' "$(echo [0-9]*.*)"
is 'no example has another address' '' "$(grep -l example.org [0-9]*.*)"
[ "$failed" = 0 ] || exit

masked() { tr -d '\r' | sed -E 's/in (59|60) min +[0-9]+ s ago +pay@[0-9.]+/TIMES/' | tr -s ' '; }
is 'the commands for tokens' "$(grep -hv '^\$ ' [1-4]. | masked)" \
    "$(sed -n 's/^\$ //p' [1-4]. >typed && CONSENS_CONFIG=consens.cfg NO_COLOR=1 script -qec 'stty cols 200; bash -e typed' /dev/null </dev/null | masked)"
# shellcheck source=/dev/null
. ./5.sh >put.out 2>&1
is 'the command line' created "$(cat put.out)"
is curl hello "$(script -qec 'sh 6.sh' /dev/null </dev/null | tr -d '\r')"
is Python hello "$(/usr/bin/python3 7.python 2>&1)"
is Node hello "$(NODE_EXTRA_CA_CERTS=ca.pem node --no-warnings 8.js 2>&1)"
sed -n '/^## Security/,/^```$/p' "$root/config/docs/protocol.md" |
    sed -e '1,/^```python/d; $d' -e "s/:23000/:$((ports[0] + 20000))/" >curve.py
echo 'socket.send(msgpack.packb([2, "get", "app/greeting"])); print(msgpack.unpackb(socket.recv())[6].decode())' >>curve.py
is 'pyzmq, as protocol.md shows it' $'app\nhello' "$(/usr/bin/python3 curve.py 2>&1)"
"${CC:-gcc}" -Wall -Werror -I"$root/include" 9.c "$root/build/release/libconsens.a" -lzmq -pthread -o example
is 'libconsens, without OpenSSL' hello "$(./example 2>&1)"
