#!/usr/bin/env bash
# Nodes and commands that have nothing but variables: a single node grows, an unlisted one joins.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
cd "$work" || exit 1
free_ports 4
said() { timeout 20 "$@" 2>&1; echo "($?)"; }
serve() { # node index [NAME=VALUE...]
    spawn_node "$1" env "${@:2}" "$consens" server
}
stop() { kill "${pids[$1]}" && wait "${pids[$1]}"; }

# ---- init
for i in 1 2 3 4; do "$consens" init --secret secret --ca ca.pem >"init-$i" 2>&1 & inits+=($!); done
codes=
for pid in "${inits[@]}"; do wait "$pid"; codes+=$?; done
is 'four inits at once succeed, and one writes the secret' '0000 1' "$codes $(cat init-? | grep -c 'Wrote the secret')"
is 'only the CA file is public, and nothing else is left' '600 644' "$(stat -c %a secret* ca.pem* | xargs)"
export CONSENS_SECRET=secret CONSENS_DATA=data
before=$(cat secret ca.pem)
"$consens" init --ca ca.pem >/dev/null
is 'a repetition changes nothing' "0 $before" "$? $(cat secret ca.pem)"
like 'a secret is not taken for a CA file' 'holds a secret' "$(said "$consens" init --secret other --ca secret)"
"$consens" init --secret other --ca ca.pem >/dev/null
like 'the CA file of another secret is replaced' 'Wrote the CA' "$(said "$consens" init --ca ca.pem)"
: >empty
like 'an invalid secret stays' '\(2\) 0$' "$(said "$consens" init --secret empty | tail -n 1) $(wc -c <empty)"
is 'ca needs only the variable' "$(head -n 1 ca.pem)" "$("$consens" ca | head -n 1)"
for command in server 'config check' init ca 'get a' 'get a --endpoints tcp://127.0.0.1:1' 'token root' ready; do
    read -ra words <<<"$command"
    out=$(CONSENS_SECRET=$(cat secret) CONSENS_HTTP=127.0.0.1:${ports[0]} said "$consens" "${words[@]}")
    is "$command explains a secret in place of its path, and does not print it" '1 0' \
        "$(grep -c 'CONSENS_SECRET takes the path' <<<"$out") $(grep -cf secret <<<"$out")"
done

# ---- a single node
export CONSENS_HTTP=127.0.0.1:${ports[0]}
like 'ready fails with one line' '^consens ready: .*refused \(1\)$' "$(said "$consens" ready | tr '\n' ' ' | sed 's/ $//')"
is 'also on a usage error' '(1)' "$(said "$consens" ready --wait soon | tail -n 1)"
is 'and if the port closes the connection in the TLS handshake' 1 "$(/usr/bin/python3 -c 'import socket, subprocess, sys
port = socket.create_server(("127.0.0.1", 0))
port.settimeout(30)
ready = subprocess.Popen([sys.argv[1], "ready", "--endpoints", "https://127.0.0.1:%d" % port.getsockname()[1]])
port.accept()[0].shutdown(socket.SHUT_RDWR)
port.close()
print(ready.wait())' "$consens" 2>/dev/null)"
serve 0 CONSENS_LOG_LEVLE=debug CONSENS_PORT=tcp://10.0.0.1:3000
bootstrap_cluster --wait 30s
is 'ready waits, and needs no readable secret' '(0)' "$(CONSENS_SECRET=none said "$consens" ready --wait 15s)"
is 'nor any' '(0)' "$(CONSENS_SECRET='' said "$consens" ready)"
like 'a typing error gives the only warning' '^[^ ]* warn .*did you mean CONSENS_LOG_LEVEL\?"$' "$(grep unknown_variable node-0.log | xargs -d '\n')"
is 'put needs only the environment' created "$("$consens" put a 1)"
is 'or --secret' 1 "$(CONSENS_SECRET='' "$consens" get a --secret secret)"
is 'which a job inherits' 1 "$(CONSENS_SECRET='' "$consens" lock l --secret secret -- "$consens" get a)"
token=$("$consens" token add reader --read a --partial 2>/dev/null)
like 'a token wins over the secret' 'takes precedence over the secret' "$(CONSENS_TOKEN=$token said "$consens" put a 2)"
is 'the CA file fits' 1 "$(curl -sS --cacert ca.pem --oauth2-bearer "$token" "https://$CONSENS_HTTP/a")"
stop 0

# ---- it grows
unset CONSENS_HTTP
rest=n2=127.0.0.1:${ports[1]},n3=127.0.0.1:${ports[2]}
export CONSENS_JOIN=1
like 'under another name it is not replaced by an empty cluster' 'n1=HOST in CONSENS_NODES.* \(65\)' \
    "$(CONSENS_NODES=a=127.0.0.1:${ports[0]},$rest said "$consens" server --node a | tr '\n' ' ')"
export CONSENS_NODES=n1=127.0.0.1:${ports[0]},$rest
for i in 0 1 2; do serve "$i" "CONSENS_NODE=n$((i + 1))"; done
has_members() { [ "$("$consens" member ls 2>/dev/null | grep -c " $2")" = "$1" ]; }
until_true 30 has_members 3 voter
is 'under its name it grows to three voters, with its data' '0 1' "$? $("$consens" get a)"
serve 3 CONSENS_NODE=extra "CONSENS_HTTP=127.0.0.1:${ports[3]}" CONSENS_REPLICA=1 \
    "CONSENS_PEER_ADVERTISE=tcp://127.0.0.1:$((ports[3] + 10000))"
until_true 30 has_members 1 replica
is 'a node that is not listed joins, although its name sorts first' 0 $?
for i in 3 0; do until_true 30 "$consens" ready --endpoints "https://127.0.0.1:${ports[i]}" 2>/dev/null; done # a join ends with an election

# ---- ready, other nodes and hung nodes
like 'another node at the address does not count' 'named n1, not x.* \(1\)' \
    "$(CONSENS_NODES=x=127.0.0.1:${ports[0]} said "$consens" ready --node x | tr '\n' ' ')"
kill -STOP "${pids[3]}"
hung=https://127.0.0.1:${ports[3]}
"$consens" ready --endpoints "$hung" >silence 2>&1 &
asking=$!
is 'one ready endpoint is enough' '(0)' "$(said "$consens" ready --endpoints "$hung,https://127.0.0.1:${ports[1]}" --wait 10s)"

# ---- a job with another host name
is 'a job saves a backup' '(0)' "$(said "$consens" snapshot save backup | tail -n 1)"
stop 1 && stop 2
is_unready() { ! "$consens" ready --node n1 2>why; }
until_true 10 is_unready
like 'without a quorum a node is not ready' 'not ready: .*(quorum|majority|leader)' "$(cat why)"
wait "$asking"
like 'a hung node is not ready' '^1 .*did not respond in time' "$? $(cat silence)"
mkdir volume && mv data/n2 volume
is 'recover finds the node by its directory' '(0)' "$(CONSENS_DATA=volume said "$consens" recover recovered | tail -n 1)"
like 'restore asks for the node' 'select it with CONSENS_NODE' "$(CONSENS_DATA=new said "$consens" snapshot restore backup)"
like 'and refuses one that is not listed' 'cannot found' "$(CONSENS_DATA=new said "$consens" snapshot restore backup --node n9)"
is 'but not a founder' '(0)' "$(CONSENS_DATA=new said "$consens" snapshot restore backup --node n2 | tail -n 1)"
