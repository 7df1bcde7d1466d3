#!/usr/bin/env bash
# A program that is installed only as `etcd` runs from etcd's file, knows each flag of the real etcd,
# and the commands that its messages print work when they are pasted.
# needs: tools
. "$(dirname "$0")/../lib.sh"
with_threads 4
flags=$(etcd --help 2>&1 | grep -oP '^ +\K--[a-z0-9-]+' | sort -u)
mkdir "$work/my bin" && cd "$work" || exit 1
ln "$consens" "my bin/etcd" 2>/dev/null || cp "$consens" "my bin/etcd" || exit 1
etcd="$work/my bin/etcd"
free_ports 4
at() { echo "$1://127.0.0.1:${ports[$2]}"; }
ctl() { etcdctl --command-timeout 2s --endpoints "$(at http "$1")" "${@:2}"; }
answers() { curl -sf -m 2 "$(at http "$1")/health" >/dev/null && ctl "$@" &>/dev/null; }
pasted() { bash -c "$(sed -n 's/.*, run: //p; s/^  //p' "$1")" &>>pasted.log; }
run() { # node, further flags
    PORT=1 JOIN=true CLUSTER=x spawn_with_new_log "$1" "$etcd" --config-file "m$1.yml" "${@:2}"
}
stop() { kill "${pids[$1]}" && wait "${pids[$1]}"; }
fails() { "$etcd" "$@" &>refusal; echo "$? $(tail -n 1 refusal)"; }

like '--version is that of etcd, and names consens' '^etcd Version: 3\.[0-9]+\.[0-9]+ .*consens' "$("$etcd" --version | xargs)"
is "--help lists each flag of etcd" '' "$(grep -vxFf <("$etcd" -h | tr ' ' '\n') <<<"${flags//--experimental-/--}")"

mkdir pki
for i in 0 1; do
    cat >"m$i.yml" <<END
name: Db$i.test
data-dir: data/m$i
listen-client-urls: $(at http $i)
listen-peer-urls: $(at https $((i + 2)))
initial-cluster: Db0.test=$(at https 2),Db1.test=$(at https 3)
quota-backend-bytes: 200000
snapshot-count: "10000"
election-timeout: 5000
peer-transport-security:
  key-file: pki/peer.key
END
done
like 'peers with https:// URLs need the secret' '^2 .*pki/consens.secret does not exist' "$(fails --config-file m0.yml)"
pasted refusal
run 0
run 1
until_true 20 answers 0 put a 1
is 'the printed command makes it, and the cluster forms' 0 $?
[ "$failed" = 0 ] || exit
like 'one line names the ignored settings' 'settings_ignored names="election-timeout,snapshot-count"' "$(cat node-0.log)"
like 'and the setting that replaces the timers' 'settings_ignored .*CONSENS_HEARTBEAT' "$(cat node-0.log)"

put_large() { head -c 60000 /dev/zero | tr '\0' x | ctl 0 put "large$1" 2>&1; }
is 'the data may reach the quota' 'OK OK OK' "$(for i in 1 2 3; do put_large $i; done | xargs)"
like 'but not exceed it' 'space exceeded' "$(put_large 4)"
stop 0
stop 1

"$etcd" consens recover --force --data-dir data/m1 &>report
run 1
until_true 20 answers 1 put b 2
is 'after a recovery, the member goes on alone' 'a 1 b 2' "$(ctl 1 get a c | xargs)"
stop 1

"$etcd" consens recover backup --data-dir data/m1 >report
rm -r data
pasted report
"$etcd" consens snapshot restore backup --data-dir data/m0 >>pasted.log
run 0
run 1
until_true 20 answers 0 get a
is 'recover prints a restore that works' 'a 1 b 2' "$(ctl 0 get a c | xargs)"
is 'with the listed members' 2 "$(ctl 0 member list | wc -l)"
kill_nine 0
kill_nine 1
