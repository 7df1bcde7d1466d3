#!/usr/bin/env bash
# The sandbox of config/systemd/consens.service is tight, and forbids nothing that a node does. strace records a
# secure node that looks up names, replicates, writes a snapshot and stops, and the record is compared with the unit.
# needs: root
[ -n "${IS_CONTAINED:-}" ] || IS_CONTAINED=1 exec unshare -mnpf --mount-proc --kill-child bash "$0"
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
export LC_ALL=C
cd "$work" || exit 1
chmod 755 .
install "$consens" program
sed "s,/usr/bin/consens,$work/program," "$here/../../config/systemd/consens.service" >consens.service
setting() { sed -n "s/^$1=//p" consens.service; }

is "systemd understands the unit" "" "$(systemd-analyze verify --man=no ./consens.service 2>&1 | grep consens)"
systemd-analyze security --offline=true --threshold=20 ./consens.service >score
code=$?
is "its exposure is at most 2.0 ($(grep -oP 'exposure level.*: \K[0-9.]+' score))" 0 $code

# ---- n1 is traced. It finds n2 in /etc/hosts, and asks a name server for n3, which nobody answers.
ip link set lo up
ip link add eth up type bridge
ip addr add 10.78.0.1/24 dev eth
cp -a /etc etc
mount --bind etc /etc || exit 1
rm -f /etc/resolv.conf /etc/hosts
umask 022
echo 'nameserver 127.0.0.1' >/etc/resolv.conf
echo 'hosts: files dns' >/etc/nsswitch.conf
echo '127.0.0.1 localhost kv1.test kv2.test' >/etc/hosts
ports=(3000 4000 5000)
./program init localhost >out && install -o nobody -m 600 secret /etc/secret
printf 'cluster\n    secret = secret\n    node\n' >/etc/consens.cfg
export CURL_HOME=$work
printf '%s\n' "cacert = $work/ca.pem" "oauth2-bearer = $(./program token root --config consens.cfg)" >.curlrc
url() { echo "https://127.0.0.1:${ports[$1]}"; }
for i in 0 1 2; do
    printf '        n%d\n            http = "127.0.0.1:%d"\n            peer-advertise = "tcp://kv%d.test:1%d"\n' \
        $((i + 1)) "${ports[i]}" $((i + 1)) "${ports[i]}"
done >>/etc/consens.cfg
printf 'server\n    data = "%s"\n    log\n        segment = 40M\n' "$work/data" >>/etc/consens.cfg
install -d -o nobody data
server=("$work/program" server --config /etc/consens.cfg --node)
mkdir threads # with a file for each, no call is split over two lines
NOTIFY_SOCKET=@nobody spawn_node 0 env -C / strace -u nobody -ffyqq -o "$work/threads/id" "${server[@]}" n1
until_true 60 grep -qrs 'htons(53)' threads
is "the node asks a name server" 0 $?
echo '127.0.0.1 kv3.test' >>/etc/hosts
for i in 1 2; do
    spawn_node "$i" "${server[@]}" n$((i + 1))
done
./program bootstrap --config /etc/consens.cfg >out
until_true 60 all_ready
is "it takes a write" created "$(put_until 0 k v)"
is "and serves its client port" v "$(./program get k --timeout 30s --config consens.cfg --endpoints tcp://127.0.0.1:23000)"
insist "$(url 0)/-/snapshot" -o backup >out
like "it writes a snapshot" "snapshot-" "$(grep -rh ^rename threads)"
is "and reports its metrics" 200 "$(code "$(url 0)/-/metrics")"
kill "$(ps -o pid= --ppid "${pids[0]}" | xargs)"
wait "${pids[0]}"
is "it stops" 0 $?
cat threads/* >trace

# ---- system calls
expand() { # CALL|@GROUP...
    local name
    for name; do
        [[ $name == @* ]] || { echo "$name" && continue; }
        # shellcheck disable=SC2046 # one name a word
        expand $(systemd-analyze syscall-filter "$name" | grep -oP '^ +\K[@\w-]+')
    done
}
read -ra allowed < <(setting SystemCallFilter | grep -v '^~' | xargs)
read -ra denied < <(setting SystemCallFilter | sed -n 's/^~//p' | xargs)
expand "${allowed[@]}" | grep -vxFf <(expand "${denied[@]}") >allowed
is "the filter allows every system call" "" "$(grep -oP '^\w+(?=\()' trace | sort -u | grep -vxFf allowed)"
is "and every address family" "" "$(grep -oP '^socket(pair)?\(\KAF_\w+' trace | sort -u |
    grep -vxFf <(setting RestrictAddressFamilies | tr ' ' '\n'))"
is "no memory is both writable and executable, or made executable" "" \
    "$(grep -E 'PROT_WRITE\|PROT_EXEC|mprotect\(.*PROT_EXEC' trace)"
is "no namespace, scheduling policy or set-ID file is made" "" \
    "$(grep -E 'CLONE_NEW|SCHED_(FIFO|RR|DEADLINE)|S_IS[UG]ID|^(unshare|setns|personality)\(' trace)"

# ---- paths: "$work/data" stands for the state directory, and a relative name is joined to its descriptor's path
paths() { sed -E 's/[A-Z_0-9]+<([^>]*)>, "([^/"])/"\1\/\2/g' | grep -oP '"\K/[^"]*' | sort -u; }
changes='open(at)?\(.*O_(WRONLY|RDWR|CREAT)|(mkdir|rename|unlink|rmdir|link|symlink|f?chmod|mknod|truncate)(at2?)?\('
grep -E "^($changes)" trace | paths >written
like "the record shows the files that it writes" "$work/data/n1/log-" "$(cat written)"
is "it writes only to its state directory" "" "$(grep -vE "^$work/data(/|\$)|^/dev/null\$" written)"
grep -E '^(open|openat|access|[a-z]*stat[a-z]*|readlink(at)?)\(.* = [0-9]' trace | paths >used
is "it reads nothing that the sandbox hides" "" "$(grep -vE "^$work(/|\$)|^/(\$|etc(/|\$)|lib|opt/|usr/|sys/|proc/(self|sys)/)" used |
    grep -vxE '/proc/meminfo|/dev/(null|urandom)')"
is "and /proc/meminfo stays visible" "/proc/meminfo " "$(grep -x /proc/meminfo used) $(setting ProcSubset)"
