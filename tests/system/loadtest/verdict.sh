#!/usr/bin/env bash
# The load test's reports begin with the result of the check, and with what did not run as asked.
# needs: more time; quicker: test_loadtest_verdict.c, test_loadtest_nemesis.c
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
loadtest=$(realpath "${LOADTEST:-$here/../../build/loadtest}")
export TMPDIR=$work CONSENS_LOG_SEGMENT=40M
cd "$work" || exit 1

# Nodes 0 and 1 are unrelated, node 2 is secure, and node 3 is never started.
free_ports 4
with_etcd
start 0 CLUSTER=
start 1 CLUSTER=
mkdir secure && (cd secure && "$consens" init "127.0.0.1:${ports[2]}" &>/dev/null) || exit 1
CONSENS_ETCD=$(etcd_address 2) spawn_node 2 env -C secure "$consens" server --config consens.cfg --node n1
until_true 30 is_ready 0 && until_true 30 is_ready 1 &&
    bootstrap_cluster --config secure/consens.cfg || exit 1

tcp() { echo "tcp://127.0.0.1:$((ports[$1] + 20000))"; }
grpc() { echo "http://$(etcd_address "$1")"; }
json() { /usr/bin/python3 -S -c "import json; r = json.load(open('json')); v = r['verdict']; print($1)"; }
verdict() { json 'v["linearizable"], v["check"], v["ran_as_asked"], *(w["kind"] for w in v["warnings"])'; }
warnings() { json '*(w["text"] for w in v["warnings"]), sep="\n"'; }

# load ARGUMENTS...: prints the exit code and the verdict. The mix is reads, which wait for no disk.
load() {
    "$loadtest" --quiet --warmup 0 --duration 500ms --timeout 20s --clients 4 --keys 3 --mix get --json - "$@" >json 2>text
    echo "$? $(verdict)"
}

checked=(--mix 'put,get' --check --duration 1500ms)
is 'a good run passes' '0 True passed True' "$(load --endpoints "$(tcp 0)" "${checked[@]}")"
like '... in its first line' '^linearizable: yes' "$(head -n 1 text)"
like '... and names the keys that it leaves' '^check-.*00000000' \
    "$("$consens" ls --endpoints "$(url 0)" "$(sed -n 's/.*stay in the store, under the prefix //p' text)")"
is 'two unrelated nodes fail' '1 False violated True' "$(load --endpoints "$(tcp 0),$(tcp 1)" "${checked[@]}")"
like '... in the first line' '^linearizable: NO' "$(head -n 1 text)"
like '... with the conflict' VIOLATED "$(json 'v["details"]')"
for file in /dev/full /dev/null; do
    is "a history in $file does not pass" '1 None undecided True' "$(load --endpoints "$(tcp 0)" --check --history $file)"
done
is 'nor does one of local reads' '0 None not_checked False no_success' "$(load --endpoints "$(tcp 0)" --check --mix local)"
is 'nor one of a wrong port' '3 None not_checked False no_success endpoint_silent' "$(load --endpoints "$(tcp 3)" --check)"
like '... which is explained' 'check the host and the port' "$(warnings)"

for pair in zeromq:tcp http:url grpc:grpc; do
    protocol=${pair%:*} address=${pair#*:}
    dead=$($address 3)
    is "$protocol: a dead endpoint is reported" '0 None not_checked False endpoint_silent' \
        "$(load --protocol "$protocol" --endpoints "$($address 0),$dead" --warmup 300ms)"
    like '... by its address' "^  ${dead#*//} served nothing.*(refused|no connection)" "$(head -n 3 text)"
done
is 'so is one without a client' '0 None not_checked False endpoint_unused' "$(load --endpoints "$(url 0),$(url 1)" --clients 1)"
kill -STOP "${pids[1]}"
load --endpoints "$(url 0),$(url 1)" --timeout 1s >/dev/null
like '... and one that hangs beyond the end' ":${ports[1]} served nothing.*--timeout" "$(warnings)"

load --endpoints "$(tcp 2)" >/dev/null
like 'zeromq: a missing token is named' 'needs a token' "$(warnings)"
load --endpoints "https://127.0.0.1:${ports[2]}" --ca secure/ca.pem >/dev/null
like 'http: likewise' 'needs a valid token' "$(warnings)"
load --protocol grpc --endpoints "https://$(etcd_address 2)" --ca secure/ca.pem >/dev/null
like "grpc: in the server's words" 'user name is empty' "$(warnings)"
like 'a failed preload gives the cause too' 'needs a token' "$("$loadtest" --endpoints "$(tcp 2)" --preload --keys 1 2>&1)"

is 'a secure local cluster forms' '0 None not_checked True' "$(load --local 3 --secure --program "$consens" --duration 2s)"
load --local 3 --program "$consens" --nemesis kill,pause,partition --duration 3s --timeout 1s >/dev/null
is 'a short run has each fault' 'kill partition pause' "$(json '*sorted({f["kind"] for f in r["faults"]})')"
like '... and says that they were shortened' faults_shortened "$(verdict)"

cat >starts-once <<SCRIPT
#!/bin/sh
mkdir "$work/started" 2>/dev/null && exec "$consens" "\$@"
echo 'a second start'
exit 65
SCRIPT
chmod +x starts-once
load --local 1 --program ./starts-once --nemesis kill --fault-every 100ms --fault-hold 10ms --duration 1500ms >/dev/null
like 'a node that does not return is reported' 'n1 exited with code 65.*a second start' "$(warnings)"
rmdir started
sed -i 's/^exit 65/exec sleep 60/' starts-once
load --local 1 --program ./starts-once --nemesis kill --fault-every 100ms --fault-hold 10ms --duration 1500ms >/dev/null
like 'so is one that hangs' 'n1 was not ready 15 s after the last fault' "$(warnings)"
