#!/usr/bin/env bash
# Runs the operations manuals as they are written: the file and every command, with the unit, on three machines that are namespaces.
# The cluster is secure: it is set up, and used by four clients, as config/docs/security.md says.
# systemctl.py stands in for systemd. A block or command of the pages that is not run here is a failure.
# needs: root
# shellcheck disable=SC2016 # the machines' shells expand these

# Everything that is started or mounted here ends with these namespaces.
[ -n "${IS_CONTAINED:-}" ] || IS_CONTAINED=1 exec unshare -mnpf --mount-proc --kill-child bash "$0"
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
docs=$here/../../config/docs
pages=("$docs"/{../README,network,capacity,monitoring,backup,members,recovery,settings}.md)
cd "$work" || exit 1

# ---- the pages
mkdir blocks used
awk '/^```/ { inside = !inside; count += inside; next } inside { print > ("blocks/" count) }' "${pages[@]}"
awk '/^```/ { inside = !inside; count += inside; next } inside { print > ("blocks/security" count) }' "$docs"/{security,tokens}.md
awk '/^```/ { inside = !inside; count += inside; next } inside { print > ("blocks/upgrading" count) }' "$docs/upgrading.md"
block() { # PATTERN [security|upgrading]: prints the one block that matches
    local found name
    mapfile -t found < <(grep -lzP -- "$1" "$work/blocks/${2:-}"[0-9]*)
    # Two pages may show the same block.
    [ "$(for name in "${found[@]}"; do md5sum <"$name"; done | sort -u | wc -l)" = 1 ] ||
        { echo "echo '${#found[@]} blocks match'; false" && return; }
    for name in "${found[@]}"; do touch "$work/used/${name##*/}"; done
    cat "${found[0]}"
}

# ---- the machines: 1 to 3 share /usr/local/bin and most of /etc, and have their own network, /var and /run
declare -a machines=()
on() { nsenter -t "${machines[$1]}" -m -n bash -ec "unset CURL_HOME; cd /root; $2"; } # MACHINE COMMANDS
follow() {                                                           # MACHINE PATTERN [PAGE]
    local commands
    commands=$(block "${@:2}")
    on "$1" "${commands//n1/n$1}" >>"node-$1.log" 2>&1
}
follow_on_all() { # WHAT PATTERN
    local i codes=
    for i in 1 2 3; do
        follow $i "$2"
        codes+=$?
    done
    is "$1" 000 "$codes"
}
is_apart() { [ "$(readlink "/proc/${machines[$1]}/ns/net")" != "$(readlink /proc/self/ns/net)" ]; }

cp -a /etc etc
cp "$consens" program
touch node && mount --bind "$(command -v node)" node || exit 1
trap 'umount -l "$work/node"; finish; exit $?' EXIT
mount --bind etc /etc || exit 1
rm -f /etc/resolv.conf /etc/hosts
echo 'nameserver 127.0.0.1' >/etc/resolv.conf # nobody listens there
echo 'hosts: files dns' >/etc/nsswitch.conf
echo '127.0.0.1 localhost' >/etc/hosts
chmod 644 /etc/hosts /etc/resolv.conf
sed -i '/^consens:/d' /etc/{passwd,group,shadow,gshadow}
mount -t tmpfs -o mode=755 none /usr/local/bin || exit 1
install program /usr/local/bin/consens
install "$here/manuals/systemctl.py" /usr/local/bin/systemctl
rm -rf /etc/consens
mkdir -p /etc/default /etc/systemd/system
export PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
unset TMPDIR http_proxy all_proxy ALL_PROXY

ip link set lo up
ip link add switch up type bridge
ip addr add 10.78.0.254/24 dev switch
for i in 1 2 3; do
    unshare -mn sleep 1200 &
    machines[i]=$!
    helpers+=($!)
    until_true 10 is_apart $i || exit 1
    ip link add "port$i" up master switch type veth peer name eth netns "${machines[$i]}"
    mkdir -p "m$i"/{root,etc/{default,systemd/system},run/{unit,systemd/system},var/{lib,backups,tmp}}
    chmod 755 "m$i"/var "m$i"/var/{lib,backups}
    chmod 700 "m$i/root"
    sed s,/usr/bin/,/usr/local/bin/, "$here/../../config/systemd/consens.service" >"m$i/run/systemd/system/consens.service"
    : >>"node-$i.log"
    ln "node-$i.log" "m$i/run/unit/log"
    # /var comes last, as $work may lie in it.
    on $i "ip link set lo up; ip link set eth up; ip addr add 10.78.0.$i/24 dev eth
        cd $work/m$i; for to in etc/default etc/systemd/system root run var; do mount -nc --bind \$to /\$to; done" || exit 1
done

url() { echo "https://10.78.0.$1:3000"; }
all_ready() { is_ready 1 && is_ready 2 && is_ready 3; }
serves() { # WHAT VALUE: of the key `order`, through all nodes
    until_true 60 all_ready
    is "$1" "$2 $2 $2" "$(get_until 1 order) $(get_until 2 order) $(get_until 3 order)"
}
has_ended_with() { [ "$(tail -n 1 "m$1/run/unit/exits" 2>/dev/null)" = "$2" ]; }
is_stopped() { flock -n "m$1/run/unit/lock" true; }
is_by_hand() { is_stopped "$1" && is_ready "$1"; }
press_ctrl_c() { # MACHINE: ends the process at its HTTP port. Jobs of a script ignore SIGINT.
    kill "$(on "$1" 'ss -Hltnp sport = :3000' | sed -E 's/.*pid=([0-9]+).*/\1/')"
}
revision_in() { consens snapshot verify "$1" | sed -n 's/^revision: //p'; }
spread() { # FILE: from the backups of machine 1 to keys.snapshot on all
    cp "m1/var/backups/consens/$1" spread
    for i in 1 2 3; do install -o consens -m 600 spread "m$i/var/backups/consens/keys.snapshot"; done
}
MOVE_ASIDE='\nmv /var/lib'
START='\Asystemctl start consens\n\z'

# ---- Run a cluster on one machine
has_three_voters() { [ "$(curl -s -m 5 localhost:3000/-/members | grep -o '"voter"' | wc -l)" = 3 ]; }
try_out() { # WHAT COMMANDS PORT...: each line in a terminal of its own
    local line port jobs=()
    while read -r line; do
        (exec bash -c "exec env $line") >>node-0.log 2>&1 &
        jobs+=($!)
    done <<<"$2"
    for port in "${@:3}"; do
        until_true 60 curl -sfo /dev/null -m 5 "localhost:$port/-/ready"
        is "$1: port $port serves" 0 $?
    done
    if [ "$1" = joining ]; then
        until_true 60 has_three_voters
        kill "${jobs[0]}"
        wait "${jobs[0]}"
        (exec bash -c "exec $(block '\Aconsens server --join=')") >>node-0.log 2>&1 &
        jobs[0]=$!
        until_true 60 curl -sfo /dev/null -m 5 localhost:3000/-/ready
        for port in "${@:3}"; do
            is "port $port would found no new cluster" '"warnings"' \
                "$(curl -s -m 5 "localhost:$port/-/status" | grep -oE '"warnings"|would found')"
        done
    fi
    kill "${jobs[@]}"
    wait "${jobs[@]}"
    rm -rf consens-data*
}
cp "$here/../../config/three-nodes.cfg" .
try_out "three-nodes.cfg" "$(for i in 1 2 3; do block 'three-nodes.cfg' | sed "s/n1/n$i/"; done)" 3000 4000 5000
like "a new directory in the working directory is pointed out" data_in_working_directory "$(cat node-0.log)"
try_out "the environment" "$(block '\APORT=')" 3000 4000 5000
try_out "a node alone" 'consens server' 3000
try_out "joining" "$(block '--replica')" 3000 4000 5000 6000

# ---- Run a cluster with systemd, while the name server is away
for i in 1 2 3; do
    sed -i '/^consens:/d' /etc/{passwd,group,shadow,gshadow} # each machine gets the same user
    follow $i '\Auseradd'
    is "machine $i is prepared" 0 $?
done
# Machine 1 begins as the package leaves it, and machine 3 with a unit of its own.
install -m 644 "$here/../../config/debian/consens.cfg" /etc/consens
follow 1 "$START"
is "the single node of the package serves" created "$(on 1 'consens put alone 1 --timeout 30s')"

# ---- security.md, from a fourth machine. The nodes find themselves by their addresses.
scp() { cp "${@:1:$#-1}" /etc/consens/; }
ssh() { on "${1//[^1-3]/}" "$2"; }
cp /etc/hosts hosts
printf '10.78.0.%d kv%d.example.org\n' 1 1 2 2 3 3 >>/etc/hosts
mkdir desk && cd desk || exit 1
(set -e && eval "$(block '\Aconsens init' security)") >../out 2>>../node-0.log
is "five commands lead from nothing to a write with a token" "0 created" "$? $(tail -n 1 ../out)"
is "they write the file of the page" "$(block '^cluster\n')" "$(grep -v '^#' consens.cfg)"
eval "$(block '>app.token' security | sed -n 's/^\$ \(.*token add.*\)/\1/p')"
client() { # PATTERN PROGRAM...
    local commands
    commands=$(block "$1" security)
    (eval "$(block '\Aexport CONSENS_TOKEN' security)" >/dev/null && timeout 60 "${@:2}" "$commands") 2>>../node-0.log
}
is "curl uses a token" hello "$(client '\Acurl --cacert "' bash -c)"
is "Python" hello "$(client urllib /usr/bin/python3 -c)"
is "Node" hello "$(NODE_EXTRA_CA_CERTS=ca.pem client 'fetch\(' ../node -e)"
is "pyzmq" hello "$(client 'zmq.DEALER' /usr/bin/python3 -c)"
is "without one there is no access" 401 "$(code --cacert ca.pem "$(url 2)/app/greeting")"
export CURL_HOME=$PWD TOKEN
TOKEN=$(consens token root --config consens.cfg)
printf '%s\n' "cacert = $PWD/ca.pem" "oauth2-bearer = $TOKEN" >.curlrc
cd .. && cp desk/ca.pem m1/root && cat hosts >/etc/hosts
for i in 1 2 3; do on $i "systemctl stop consens; rm -r /var/lib/consens/n$i"; done

cp -p /etc/consens/consens.cfg /etc/consens/secret /etc
printf '%s\n' '[Unit]' StartLimitIntervalSec=0 '[Service]' User=consens StateDirectory=consens \
    'ExecStart=/usr/local/bin/consens server --config /etc/consens.cfg --node n3' \
    Restart=on-failure RestartSec=1 'RestartPreventExitStatus=2 65' >m3/etc/systemd/system/consens.service
for i in 1 2; do
    follow $i 'config check'
    is "machine $i is named" 0 $?
    follow $i "$START"
    is "its node starts, although no name resolves yet" 0 $?
done
follow 3 "$START"
echo '10.78.0.1 kv1.example.org' >>/etc/hosts
until_true 60 curl -sfo /dev/null -m 5 "$(url 1)/-/live"
is "it waits for the names of the others" 0 $?
printf '10.78.0.%d kv%d.example.org\n' 2 2 3 3 >>/etc/hosts
until_true 60 all_ready
put_until 1 order paid >out
serves "the cluster forms" paid
is "without the single node's data, which stays" "not found n1 single" "$(get_until 1 alone) $(on 1 'cd /var/lib/consens; echo *')"
follow 3 'daemon-reload' upgrading
is "machine 3 switches to the installed unit" 0 $?
serves "and keeps its data" paid

# ---- Restart and upgrade; Monitor
follow 2 '\Asystemctl restart'
is "a node is restarted, and reported ready" 0 $?
serves "with its data" paid
follow 3 '\Aconsens leader'
is "leadership is handed over" "0 leader" "$? $(field 3 role)"
like "the members are listed" 'n3 .*leader' "$(on 2 "$(block '\Aconsens member ls')")"
like "the status sums up the cluster" '^summary' "$(on 2 "$(block '\Aconsens status .*\n\z')")"
like "also before the log is read" '^summary' "$(on 2 "journalctl() { :; }; $(block 'journalctl.*-n 50')")"
like "the release is shown" '^consens [0-9]' "$(on 2 'consens version')"
like "the settings are shown" 'data = "./consens-data"' "$(on 2 'consens config show')"
scrape=$(block '\Ascrape_configs')
targets=0
token=$(on 1 "$(block 'token add prometheus')")
while read -r target; do
    curl -sf -m 5 --oauth2-bearer "$token" "$(sed -n 's/.*scheme: //p' <<<"$scrape")://$target$(sed -n 's/.*metrics_path: //p' <<<"$scrape")" | grep -q '^consens_ready 1' &&
        targets=$((targets + 1))
done < <(grep -oP "(?<=')[\w.]+:\d+" <<<"$scrape")
is "Prometheus finds three nodes that are ready" 3 $targets

# ---- Back up
backups=m1/var/backups/consens
follow 1 'save \S+/keys.snapshot'
is "a backup is saved" "0 1" "$? $(revision_in $backups/keys.snapshot)"
follow 1 '\Aconsens snapshot verify'
is "and verified" 0 $?
follow 1 ' --keep 7 '
is "the daily command saves one" "0 1" "$? $(revision_in "$(echo $backups/consens-*.snapshot)")"
follow 1 '\Acurl'
is "and so does curl" "0 1" "$? $(revision_in m1/root/keys.snapshot)"
put_until 1 order shipped >out
on 2 'systemctl stop consens'
on 3 'systemctl stop consens'
follow 1 '\Acurl'
is "without a quorum curl fails, and leaves the older file" "22 1" "$? $(revision_in m1/root/keys.snapshot)"
follow 1 ' --local '
is "--local saves the state of the last node" "0 2" "$? $(revision_in $backups/local.snapshot)"

# ---- Restore
follow_on_all "the old cluster is moved aside" "$MOVE_ASIDE"
follow 2 'snapshot restore'
is "a restore without its file fails, and starts no empty node" "65 stopped" "$? $(is_stopped 2 && echo stopped)"
spread keys.snapshot
follow_on_all "the backup is restored" 'snapshot restore'
serves "the units serve the backup" paid
rm -rf m?/var/lib/consens/*.old-*

# ---- Replace a member
put_until 1 order replaced >out
follow 3 "$MOVE_ASIDE"
follow 3 "$START"
until_true 60 is_stopped 3
is "an empty node without --join ends, and is not started again" 65 "$(tail -n 1 m3/run/unit/exits)"
follow 3 ' --join\n' &
by_hand=$!
until_true 60 is_by_hand 3
press_ctrl_c 3
wait $by_hand
is "with --join it is filled" 0 $?
serves "and its unit goes on" replaced
rm -rf m?/var/lib/consens/*.old-*

# ---- Adopt copied data directories
for i in 1 2 3; do
    on $i "systemctl stop consens; cd /var/lib/consens; mv n$i original; cp -a original n$i; rm -r original"
done
declare -a adopting=()
for i in 1 2 3; do
    follow $i ' --adopt\n' &
    adopting[i]=$!
done
serves "copies are adopted" replaced
for i in 1 2 3; do
    press_ctrl_c $i
    wait "${adopting[$i]}"
    serves "and the unit of n$i goes on" replaced
done

# ---- Recover, with a restore for which runuser is left out
put_until 1 order recovered >out
for i in 2 3; do on $i 'systemctl stop consens'; done
cp /etc/hosts hosts
echo '127.0.0.1 localhost' >/etc/hosts
follow 1 'consens recover'
is "the last directory is recovered, also without a name server" 0 $?
cat hosts >/etc/hosts
spread recovered.snapshot
follow_on_all "the cluster is moved aside again" "$MOVE_ASIDE"
rm -rf m?/var/lib/consens/*.old-*
for i in 1 2 3; do
    on $i "$(block 'snapshot restore' | sed "s/^runuser -u consens -- //; s/n1/n$i/")" >>"node-$i.log" 2>&1
done
serves "the units serve what root has restored" recovered
on 1 'chown root /var/lib/consens/n1/superblock; systemctl restart consens'
until_true 60 has_ended_with 1 73
is "a file of root is not taken for damage" 0 $?
on 1 "$(grep -o 'chown -R .*' node-1.log | tail -n 1)"
serves "the command in the message repairs it" recovered
on 1 'umask 077; consens snapshot save /var/backups/consens/keys.snapshot --config /etc/consens/consens.cfg' >out
is "a backup that root replaces keeps its owner" consens "$(stat -c %U $backups/keys.snapshot)"
on 1 'consens snapshot save /var/backups/consens/roots.snapshot --config /etc/consens/consens.cfg' >out
on 1 'runuser -u consens -- consens snapshot restore /var/backups/consens/roots.snapshot' 2>out
is "a backup of root is not taken for damage" "2 chown" "$? $(grep -o chown out)"
on 1 'mkdir small; mount -nt tmpfs -o size=8k none small; echo older >small/backup'
on 1 'consens snapshot save small/backup --config /etc/consens/consens.cfg' 2>out
is "a full disk leaves the older backup, and nothing else" "74 older" "$? $(on 1 'cd small; cat $(ls -A)')"

# ---- Remove a node, and add one: n3 stands for n4
on 1 "$(block '\Aconsens member rm' | sed s/n4/n3/)" >>node-1.log 2>&1
is "a member is removed" 0 $?
until_true 60 is_stopped 3
is "its node ends, and is not started again" 0 "$(tail -n 1 m3/run/unit/exits)"
rm -r m3/var/lib/consens/n3
on 3 "$(block JOIN=true | sed s/n4/n3/)" >>node-3.log 2>&1
is "a node is added" 0 $?
serves "and serves" recovered
for i in 1 2 3; do on $i 'systemctl stop consens'; done

# ---- nothing is left out
grep -lE 'keys_deleted|deleted\.json|--sizes|^consens (undo|rollback)' blocks/[0-9]* | sed s/blocks/used/ | xargs touch # restores/undo.sh runs these
grep -lE 'backup\.(env|pub|key)' blocks/[0-9]* | sed s/blocks/used/ | xargs touch # backups/offsite.sh and deploy/timer.sh run these
is "every block of the pages was run" "" "$(for name in blocks/[0-9]*; do [ -e "used/${name##*/}" ] || cat "$name"; done)"
is "and every command in their text" "" "$(grep -ohP '(?<=`)(consens|systemctl|runuser) [^`]*(?=`)' "${pages[@]}" |
    grep -vxE 'consens (server|config check FILE|config show|member ls|member (rm|promote|demote) NAME|recover( --force| --newest FILE\.\.\.)?|status|version|snapshot (save|restore|verify))' |
    grep -vxE 'consens (snapshot convert|member keep NAME\.\.\.|config check \[FILE\]|ready|top|init --secret FILE --ca FILE)' |
    grep -vxE 'systemctl (enable --now consens-backup.timer|start consens-backup)' | # deploy/timer.sh runs these
    grep -vx 'consens clear' | # rollback/rules.sh runs it
    grep -vxE 'consens (recover FILE|export --from FILE|import)')" # advice/two_clusters.sh runs these
