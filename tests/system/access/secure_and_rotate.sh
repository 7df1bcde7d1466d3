#!/usr/bin/env bash
# Follows "Secure a running cluster" and "Rotate the secret" of config/docs/secret.md while clients write.
# Every block runs as it is written, except for paths, addresses and the service's user.
# needs: time
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/lib_secure.sh
. "$here/lib_secure.sh"
free_ports 6
extra=("${ports[@]:3}") # their client ports serve as client-secure
ports=("${ports[@]:0:3}")
page=$here/../../config/docs/secret.md
cd "$work" || exit 1

# ---- the manual
mkdir blocks used
awk '/^## / { ours = /Secure a running cluster|Rotate the secret/ }
    ours && /^```/ { inside = !inside; count += inside; next } inside { print > ("blocks/" count) }' "$page"
block() { # NUMBER
    touch "$work/used/$1"
    cat "$work/blocks/$1"
}
# In the order of the manual.
CREATE=1 SETTINGS=2 RESTART_MIXED=3 COMPARE=4 ADD_TOKEN=5 COUNT=6 RESTART_SECURE=7
COMPARE_AGAIN=8 CREATE_NEW=9 ADD_NEW=10 WRITE_CA=11 USE_NEW=12 DROP_OLD=13

# ---- the machines: node i has the directory mi, with its /etc/consens in etc
declare -a schemes=(http http http)
url() { echo "${schemes[$1]}://127.0.0.1:${ports[$1]}"; }
start() {
    spawn_node "$1" "$consens" server --config "$work/m$1/etc/consens.cfg" --node "n$(($1 + 1))" --data "$work/data"
}
stop() {
    kill "${pids[$1]}"
    wait "${pids[$1]}"
    pids[$1]=
}
consens() { "$consens" "$@"; }
journalctl() { cat "$work/node-$machine.log"; }
systemctl() { # restart consens
    stop "$machine"
    writes_go_on "without node $machine"
    start "$machine"
}
follow() { # MACHINE BLOCK
    local machine=$1 line lines code=0
    local -x CONSENS_CONFIG=$work/m$1/etc/consens.cfg
    mapfile -t lines < <(block "$2" |
        sed "s,/etc/consens,$work/m$1/etc,g; s/-o consens/-o $(id -u)/; s/:3000/:${ports[$1]}/")
    cd "$work/m$1" || exit 1
    for line in "${lines[@]}"; do eval "$line" || code=1; done
    cd "$work" || exit 1
    return $code
}
settings() { # the manual's, with its node repeated for each of ours
    local i
    block $SETTINGS | sed '/^        n1/,$d'
    for i in 0 1 2; do
        block $SETTINGS | sed -n '/^        n1/,$p' |
            sed -E "s/n1/n$((i + 1))/; s/0\.0\.0\.0|kv1\.example\.org/127.0.0.1/; s/:3000\"/:${ports[i]}\"/
                s/:13000\"/:$((ports[i] + 10000))\"/; s/:23001\"/:$((extra[i] + 20000))\"/"
    done
}
has_logged() { grep -qE -- "$2" "$work/node-$1.log"; }

# ---- the clients: they read the file `client` before each write, and record the acknowledged keys
set_clients() { # SCHEME TOKEN PORT...: the HTTP ports that correspond to the client ports
    local port endpoints=
    for port in "${@:3}"; do endpoints+="${endpoints:+,}tcp://127.0.0.1:$((port + 20000))"; done
    echo "$1 $endpoints $2" >client.new
    mv client.new client
}
give_ca() { cp m0/ca.pem ca.new && mv ca.new ca.pem; }
write_http() { # KEY NUMBER
    curl -sf -m 10 ${token:+--oauth2-bearer "$token"} -XPUT "$scheme://127.0.0.1:${ports[$2 % 3]}/$1" -d "$1"
}
write_zmq() { # KEY
    env ${token:+CONSENS_TOKEN="$token" CONSENS_CA=ca.pem} "$consens" put "$1" "$1" --endpoints "$endpoints" --timeout 30s
}
write() { # http|zmq
    local count scheme endpoints token
    for ((count = 0; count < 5000 && SECONDS < 600; count++)); do
        [ -e enough ] && return
        read -r scheme endpoints token <client
        if "write_$1" "app/$1-$count" $count >/dev/null 2>>"errors-$1"; then
            echo "app/$1-$count" >>"acked-$1"
            echo "${EPOCHREALTIME//[.,]/}" >>"times-$1"
        else
            echo "app/$1-$count" >>"failed-$1"
        fi
        nap 0.04
    done
}
acked() { wc -l <"$work/acked-$1"; }
has_acked() { [ "$(acked http)" -ge "$1" ] && [ "$(acked zmq)" -ge "$2" ]; }
writes_go_on() { # WHEN. The first acknowledgement may be for an earlier write.
    until_true 60 has_acked $(($(acked http) + 2)) $(($(acked zmq) + 2))
    is "both clients write $1" 0 $?
}

# ---- an open cluster
for i in 0 1 2; do
    mkdir -p m$i/etc
    settings | grep -v 'secret\|client-secure' >m$i/etc/consens.cfg
    start $i
done
bootstrap_cluster --config m0/etc/consens.cfg && until_true 60 all_ready
is "three open nodes are ready" 0 $?
touch {acked,failed}-{http,zmq}
set_clients http "" "${ports[@]}"
write http &
helpers+=($!)
write zmq &
helpers+=($!)

# ---- Secure a running cluster
follow 0 $CREATE
is "the secret is created, readable only by its owner" "0 600" "$? $(stat -c %a m0/secret)"
old_secret=$(cat m0/secret)
root_token=$(root_token_of "$old_secret")
cp -p m0/secret m1
cp -p m0/secret m2
for i in 0 1 2; do
    settings >m$i/etc/consens.cfg
    follow $i $RESTART_MIXED && until_true 60 all_ready
    is "node $i is ready in mixed mode" "0 mixed" "$? $(curl -s "$(url $i)/-/status" | grep -oP '"security": *"\K\w+')"
done
old_print=$(follow 0 $COMPARE)
like "a node logs its fingerprint" '^secrets_loaded fingerprints=[0-9a-f]+$' "$old_print"
is "and the others the same" "$old_print $old_print" "$(follow 1 $COMPARE) $(follow 2 $COMPARE)"
old_print=${old_print#*=}

TOKEN="" # the block sets it
follow 0 $ADD_TOKEN
is "a token is created" "0 cs1_" "$? ${TOKEN:0:4}"
give_ca
set_clients https "$TOKEN" "${extra[@]}"
writes_go_on "with the token"
counts() { for i in 0 1 2; do follow $i $COUNT; done; }
cp m0/ca.pem m1
cp m0/ca.pem m2
before=$(counts)
like "requests without a token were counted" ' [1-9]' "$before"
writes_go_on "for a while"
is "and the counters have stopped" "$before" "$(counts)"

is "no peer port is encrypted yet" "" "$(grep -l transport=curve node-?.log)"
schemes=(https https https)
for i in 0 1 2; do
    follow $i $RESTART_SECURE && until_true 60 all_ready
    is "node $i is ready without insecure" "0 secure" "$? $(field $i security)"
    [ $i = 0 ] || continue
    until_true 60 has_logged 1 transport=curve && until_true 60 has_logged 2 transport=curve
    is "the others encrypt their peer ports" 0 $?
done
is "a request without a token is refused" 401 "$(code "$(url 0)/app/")"

# ---- Rotate the secret
has_prints() { [ "$(follow "$1" $COMPARE_AGAIN)" = "secrets_loaded fingerprints=$2" ]; }
all_have_prints() { has_prints 0 "$1" && has_prints 1 "$1" && has_prints 2 "$1"; }
follow 0 $CREATE_NEW
new_secret=$(cat m0/new-secret)
follow 0 $CREATE_NEW 2>out
is "a second run keeps the new secret" "$new_secret" "$(cat m0/new-secret)"
cp -p m0/new-secret m1
cp -p m0/new-secret m2
for i in 0 1 2 2; do follow $i $ADD_NEW; done # twice on the last machine
until_true 60 has_logged 0 "fingerprints=$old_print,"
new_print=$(follow 0 $COMPARE_AGAIN | cut -d, -f2)
until_true 60 all_have_prints "$old_print,$new_print"
is "all nodes have both secrets" "0 ['$old_print', '$new_print']" "$? $(field 1 secrets)"
follow 0 $WRITE_CA && give_ca
writes_go_on "with both CAs"
for i in 0 1 2; do
    follow $i $USE_NEW && until_true 60 has_prints $i "$new_print,$old_print"
    is "node $i uses the new secret" 0 $?
    writes_go_on "after that"
done
follow 2 $USE_NEW
for i in 0 1 2; do follow $i $DROP_OLD; done
for step in $DROP_OLD $ADD_NEW $USE_NEW; do follow 2 "$step" 2>out; done
is "without new-secret no step changes the file" "$new_secret" "$(cat m2/etc/secret)"
until_true 60 all_have_prints "$new_print"
is "all nodes have dropped the old secret" 0 $?
follow 0 $WRITE_CA && give_ca
writes_go_on "with their old token and the new CA"

# ---- the old secret is shut out
old_root=$root_token
root_token=$(root_token_of "$new_secret")
is_refused() { [ "$(code --oauth2-bearer "$old_root" "$(url "$1")/app/")" = 401 ]; }
until_true 60 is_refused 0 && until_true 60 is_refused 1 && until_true 60 is_refused 2
is "the old root token is refused over HTTPS" 0 $?
CONSENS_TOKEN=$old_root CONSENS_CA=ca.pem consens ls --endpoints "tcp://127.0.0.1:$((ports[0] + 20000))" \
    --timeout 30s >out 2>&1
is "and on the client port" 6 $?

stop 2
echo "$old_secret" >m2/etc/secret
consens ca --config m2/etc/consens.cfg >old-ca.pem
start 2
until_true 60 has_logged 2 'peer_refuses peer=n1 .*another secret' &&
    until_true 60 has_logged 0 'peer_refuses peer=n3 .*another secret'
is "a node with only the old secret is refused, and both sides log why" 0 $?
like "/-/status says it too" "n3 refuses the handshake" "$(field 0 warnings)"
writes_go_on "meanwhile"
is "the node is not ready, and receives no writes" "503 404" "$(code --cacert old-ca.pem "$(url 2)/-/ready") $(
    code --cacert old-ca.pem --oauth2-bearer "$old_root" "$(url 2)/$(tail -n 1 acked-zmq)?consistency=local")"
echo "$new_secret" >m2/etc/secret
until_true 60 all_ready
is "with the new secret it returns, without a restart" 0 $?

# ---- nothing is lost
touch enough
wait "${helpers[@]}"
pause_ms=$(awk 'NR > 1 && $1 - last > most { most = $1 - last } { last = $1 } END { print int(most / 1000) }' times-zmq)
is "no write of the command line has failed (longest pause: $pause_ms ms)" "" "$([ ! -s failed-zmq ] || cat errors-zmq)"
until_true 60 same_digests
is "all nodes have the same state" 0 $?
CONSENS_TOKEN=$TOKEN CONSENS_CA=ca.pem consens ls app/ --endpoints "tcp://127.0.0.1:$((ports[2] + 20000))" \
    --timeout 30s | sort >stored
is "it has all $(cat acked-* | wc -l) acknowledged writes" "" "$(sort acked-* | comm -23 - stored)"
is "every block of both sections was run" "$(ls blocks)" "$(ls used)"
