#!/usr/bin/env bash
# Runs the operations manuals as they are written: the file and every command, with the unit, on three machines that are namespaces.
# It follows "Set up a cluster" of config/docs/deploy.md, and runs the other pages on that cluster.
# systemctl.py stands in for systemd. A block or command of the pages that is neither run nor excused is a failure.
# needs: root
# shellcheck disable=SC2016 # the machines' shells expand these

# Everything that is started or mounted here ends with these namespaces.
[ -n "${IS_CONTAINED:-}" ] || IS_CONTAINED=1 exec unshare -mnpf --mount-proc --kill-child bash "$0"
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
docs=$here/../../config/docs
cd "$work" || exit 1

# ---- the pages
sed '/^## Rights/q' "$docs/tokens.md" >tokens.md
sed -n '/^## Rotate the secret/,$p' "$docs/secret.md" >rotate.md # access/secure_and_rotate.sh runs the rest
pages=("$work"/{tokens,rotate}.md "$docs"/{deploy,network,capacity,monitoring,backup,members,on-call,going-back}.md
    "$docs"/{recovery,troubleshooting,move-from-consul,settings}.md)
mkdir blocks used
awk '/^ *```/ { inside = !inside; count += inside; next } inside { print > ("blocks/" count) }' "${pages[@]}"
awk '/^```/ { inside = !inside; count += inside; next } inside { print > ("blocks/upgrading" count) }' "$docs/changelog.md"
block() { # PATTERN [upgrading]: prints the one block that matches
    local found name
    mapfile -t found < <(grep -lzP -- "$1" "$work/blocks/${2:-}"[0-9]*)
    # Two pages may show the same block.
    [ "$(for name in "${found[@]}"; do md5sum <"$name"; done | sort -u | wc -l)" = 1 ] ||
        { echo "echo '${#found[@]} blocks match'; false" && return; }
    for name in "${found[@]}"; do touch "$work/used/${name##*/}"; done
    cat "${found[0]}"
}
typed() { block "$1" | sed -n 's/^\$ //p'; } # PATTERN: the commands of a block that also shows their output
excuse() { block "$1" >out; is "not run, as $2" '' "$(grep 'blocks match' out)"; } # PATTERN REASON

# ---- the machines: 1 to 3 share /usr/local/bin and most of /etc, and have their own network, settings, /var and /run
declare -a machines=()
exported=$(block '\Aexport CONSENS_CONFIG\S+\n\z') # by step 1, in every shell
on() { nsenter -t "${machines[$1]}" -m -n bash -ec "unset CURL_HOME; cd /root; $exported; $2"; } # MACHINE COMMANDS
on_terminal() { # MACHINE COMMANDS: a wide one, without color
    printf 'stty cols 200\n%s\n' "$2" >"$work/m$1/root/typed"
    on "$1" "NO_COLOR=1 script -qec 'bash -e typed' /dev/null" </dev/null | tr -d '\r'
}
follow() {                                                           # MACHINE PATTERN [PAGE]
    local commands
    commands=$(block "${@:2}")
    on "$1" "${commands//n1/n$1}" >>"node-$1.log" 2>&1
}
follow_on_all() { # WHAT PATTERN
    local i codes='' jobs=()
    for i in 1 2 3; do
        follow $i "$2" &
        jobs+=($!)
    done
    for i in "${jobs[@]}"; do
        wait "$i"
        codes+=$?
    done
    is "$1" 000 "$codes"
}
is_apart() { [ "$(readlink "/proc/${machines[$1]}/ns/net")" != "$(readlink /proc/self/ns/net)" ]; }

cp -a /etc etc
cp "$consens" program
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
printf '%s\n' '#!/bin/sh' 'exec cat /run/unit/log' | install /dev/stdin /usr/local/bin/journalctl
mkdir -p /etc/consens /etc/default /etc/systemd/system
export PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
unset CONSENS_SYSCONFDIR TMPDIR http_proxy all_proxy ALL_PROXY

ip link set lo up
ip link add switch up type bridge
ip addr add 10.78.0.254/24 dev switch
for i in 1 2 3; do
    unshare -mn sleep 1200 &
    machines[i]=$!
    helpers+=($!)
    until_true 10 is_apart $i || exit 1
    ip link add "port$i" up master switch type veth peer name eth netns "${machines[$i]}"
    mkdir -p "m$i"/{root,etc/{consens,default,systemd/system},run/{unit,systemd/system},var/{lib,backups,tmp}}
    chmod 755 "m$i"/var "m$i"/var/{lib,backups}
    chmod 700 "m$i/root"
    cp "$here"/../../config/systemd/*.{service,timer} "m$i/run/systemd/system"
    sed -i s,/usr/bin/,/usr/local/bin/, "m$i"/run/systemd/system/*
    : >>"node-$i.log"
    ln "node-$i.log" "m$i/run/unit/log"
    # /var comes last, as $work may lie in it.
    on $i "ip link set lo up; ip link set eth up; ip addr add 10.78.0.$i/24 dev eth
        cd $work/m$i; for to in etc/consens etc/default etc/systemd/system root run var; do mount -nc --bind \$to /\$to; done" || exit 1
done

url() { echo "https://10.78.0.$1:3000"; }
all_ready() { is_ready 1 && is_ready 2 && is_ready 3; }
serves() { # WHAT VALUE: of the key `order`, through all nodes
    until_true 60 all_ready
    is "$1" "$2 $2 $2" "$(get_until 1 order) $(get_until 2 order) $(get_until 3 order)"
}
has_ended_with() { [ "$(tail -n 1 "m$1/run/unit/exits" 2>/dev/null)" = "$2" ]; }
is_stopped() { flock -n "m$1/run/unit/lock" true; }
press_ctrl_c() { # MACHINE: ends the process at its HTTP port. Jobs of a script ignore SIGINT.
    kill "$(on "$1" 'ss -Hltnp sport = :3000' | sed -E 's/.*pid=([0-9]+).*/\1/')"
}
revision_in() { consens snapshot verify "$1" | sed -n 's/^revision: //p'; }
spread() { # FILE: from the backups of machine 1 to keys.snapshot on all
    cp "m1/var/backups/consens/$1" spread
    for i in 1 2 3; do install -m 600 spread "m$i/var/backups/consens/keys.snapshot"; done
}
MOVE_ASIDE='\nmv /var/lib'
START='\Asystemctl start consens\n\z'
START_NODE='\Achown consens /etc/consens/secret\necho CONSENS_NODE=n1'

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
run_on_one_machine() {
    cp "$here/../../config/three-nodes.cfg" .
    try_out "three-nodes.cfg" "$(sed -n 's/^# *\(consens server.*\)config\//\1/p' three-nodes.cfg)" 3000 4000 5000
    like "a new directory in the working directory is pointed out" data_in_working_directory "$(cat node-0.log)"
    try_out "the environment" "$(printf 'PORT=%d CLUSTER=http://localhost:%d,http://localhost:%d consens server\n' \
        3000 4000 5000 4000 3000 5000 5000 3000 4000)" 3000 4000 5000
    try_out "a node alone" 'consens server' 3000
    try_out "joining" "$(block '--replica')" 3000 4000 5000 7000
}

# ---- Set up a cluster. Each machine begins as the package leaves it, and one has made a daily backup.
starting=()
for i in 1 2 3; do
    sed -i '/^consens:/d' /etc/{passwd,group,shadow,gshadow} # each machine gets the same user
    follow $i '\Auseradd'
    is "machine $i is prepared" 0 $?
done
for i in 1 2 3; do
    install -m 644 "$here/../../config/debian/consens.cfg" "m$i/etc/consens"
    on $i 'systemctl start consens; consens ready --wait 1m' &
    starting+=($!)
done
wait "${starting[@]}"
like "the trial node of the package serves" '^saved' "$(on 1 'systemctl start consens-backup; rm /var/backups/consens/*' 2>&1)"

# A fourth machine writes the files.
scp() { [[ ${*: -1} =~ ^root@kv(.)\.example\.org:(.*) ]] && cp "${@:1:$#-1}" "$work/m${BASH_REMATCH[1]}${BASH_REMATCH[2]}"; }
at_desk() { (cd "$work/desk" && set -e && eval "$1") 2>>node-0.log; } # COMMANDS
mkdir desk
at_desk "$(block '\Aconsens init')" >out
is "the files are written and copied" 0 $?
follow_on_all "the nodes start, although no name resolves yet" "$START_NODE"
printf '10.78.0.%d kv%d.example.org\n' 1 1 2 2 3 3 >>/etc/hosts
follow 2 '\Aconsens bootstrap\n'
is "the cluster is founded" 0 $?
for i in 1 2 3; do
    is "n$i is silently ready" 0 "$(on $i "consens ready --node n$i" 2>&1; echo $?)"
done
like "that step can be repeated" 'exists already' "$(on 1 "$(block '\Aconsens bootstrap\n')" 2>&1)"
follow_on_all "backups are scheduled" 'enable --now consens-backup'
is "a key is written with a token" created "$(on 1 "$(block 'token add web')"$'\n''echo "$TOKEN" >token' 2>&1)"
is "and again, through the others, while n1 is stopped" updated "$(on 1 "$(block "greeting 'hello again'")" 2>&1)"
reports_n1() { on 1 'consens status' | grep -q '^summary: n1 is unreachable'; }
until_true 20 reports_n1
is "which the status reports" 0 $?
is "n1 returns, and has that write" 'hello again' "$(on 1 "TOKEN=\$(cat token); $(block '\Asystemctl start consens &&')" 2>&1)"

is_healthy() { [ "$(on "$1" "consens status --node n$1" | grep -cE '^(health: ok|warnings: *|findings: *)$')" = 3 ]; }
has_no_warning() { [[ $(body_of "$1" /-/status) == *'"warnings":[]'* ]]; }
is "without a token there is no access" 401 "$(code --cacert desk/ca.pem "$(url 2)/web/greeting")"
export CURL_HOME=$work/desk
printf '%s\n' "cacert = $work/desk/ca.pem" "oauth2-bearer = $(consens token root --config desk/consens.cfg)" >desk/.curlrc
for i in 1 2 3; do
    until_true 20 is_healthy $i && has_no_warning $i
    is "n$i is healthy and secure, without a warning" "0 secure" "$? $(field $i security)"
    is "it has the file of the manual" "$(block '^cluster\n')" "$(grep -v '^#' "m$i/etc/consens/consens.cfg")"
    like "its timer runs, and there is a first backup" '^04:15 [0-9]{13,14}$' \
        "$(cat "m$i/run/unit/timer") $(revision_in "$(compgen -G "m$i/var/backups/consens/consens-*.snapshot" | head -n 1)")"
done
like "a terminal gets the manual's sentence" "$(grep -oP 'All 3 nodes[^\x60]+' "$docs/deploy.md" || echo missing)" \
    "$(on_terminal 1 'consens status')"
put_until 1 order paid >out
serves "all nodes serve" paid

# ---- Switch from your own unit
on 3 'systemctl stop consens; mv /etc/consens/consens.cfg /etc; cp -p /etc/consens/secret /etc; rm /etc/default/consens'
printf '%s\n' '[Unit]' StartLimitIntervalSec=0 '[Service]' User=consens StateDirectory=consens \
    'ExecStart=/usr/local/bin/consens server --config /etc/consens.cfg' \
    Restart=on-failure RestartSec=1 'RestartPreventExitStatus=2 65' >m3/etc/systemd/system/consens.service
on 3 'systemctl start consens'
serves "machine 3 runs its own unit, and finds its node by its address" paid
follow 3 'daemon-reload' upgrading
is "it switches to the installed unit" 0 $?
serves "and keeps its data" paid

# ---- Tokens
for pattern in 'token add app' 'token new'; do
    is "tokens.md: $pattern" "$(block "$pattern" | grep -v '^\$ ')" "$(on_terminal 2 "$(typed "$pattern")" | grep -v ^web)"
done

# ---- Restart and upgrade; Monitor
follow 2 '\Asystemctl restart'
is "a node is restarted, and reported ready" 0 $?
serves "with its data" paid
follow 3 '\Aconsens leader'
is "leadership is handed over" "0 leader" "$? $(field 3 role)"
like "the members are listed" 'n3 .*leader' "$(on 2 "$(block '\Aconsens member ls')")"
like "the status sums up the cluster" '^summary' "$(on 2 'consens status')"
like "also before the log is read" '^summary' "$(on 2 "$(block 'journalctl.*-n 50')" | head -n 100)"
like "the release is shown" '^consens [0-9]' "$(on 2 'consens version')"
like "the settings are shown" 'data = "./consens-data"' "$(on 2 'unset CONSENS_CONFIG; consens config show' 2>&1)"
scrape=$(block '\Ascrape_configs')
targets=0
token=$(on 1 "$(block '\Aconsens token add prometheus')")
while read -r target; do
    curl -sf -m 5 --oauth2-bearer "$token" "$(sed -n 's/.*scheme: //p' <<<"$scrape")://$target$(sed -n 's/.*metrics_path: //p' <<<"$scrape")" | grep -q '^consens_ready 1' &&
        targets=$((targets + 1))
done < <(grep -oP "(?<=')[\w.]+:\d+" <<<"$scrape")
is "Prometheus finds three nodes that are ready" 3 $targets

# ---- On call
on_call() { on 2 "$1" 2>&1; } # COMMANDS
like "on-call.md's status needs no option" '^health: ' "$(on_call 'consens status')"
heads() { grep -om 1 'CALLER[A-Z/ ]*' | xargs; }
is "top has the columns of the page" "$(block '\ACALLER' | heads)" "$(on_terminal 2 "timeout --foreground 5 $(block '\Aconsens top\n')" | heads)"
on_call "$(block '\Aconsens brake')" >>node-2.log
is "a caller is braked and released" 0 $?

# ---- Back up
backups=m1/var/backups/consens
printf '{"key":"app/%s","value":"v"}\n' a b | on_call 'consens import' >out
revision=$(field 2 revision)
follow 1 'save \S+/keys.snapshot'
is "a backup is saved" "0 $revision" "$? $(revision_in $backups/keys.snapshot)"
follow 1 '\Aconsens snapshot verify'
is "and verified" 0 $?
rm $backups/consens-*.snapshot
follow 1 ' --keep 7 '
is "the daily command saves one" "0 $revision" "$? $(revision_in "$(echo $backups/consens-*.snapshot)")"
follow 1 'curl -fsSo keys.new'
is "and so does curl" "0 $revision" "$? $(revision_in m1/root/keys.snapshot)"

printf '%s\n' '[offsite]' 'type = alias' 'remote = /var/backups/consens/remote' >m2/root/rclone.conf
block 'rclone rcat' >m2/root/copy-backup
follow 2 age-keygen && follow 2 BACKUP_OPTIONS && on 2 'systemctl start consens-backup' &>>node-2.log &&
    RCLONE_CONFIG=/root/rclone.conf follow 2 'age -d'
is "the unit makes an encrypted copy, which comes back" "0 $revision" "$? $(revision_in m2/root/keys.snapshot)"

# ---- Undo a deletion; Out of space
# --at means the start of its second, so it finds only the backups of earlier seconds.
is_later_than() { [ "$EPOCHSECONDS" -gt "$1" ]; }
until_true 5 is_later_than "$EPOCHSECONDS"
has_deletion() { on 1 "$(typed keys_deleted)" | grep -q "revision=$deletion clear=\"app/\""; }
repair() { # WHAT PATTERN OUTPUT: deletes app/, and follows the block with this deletion's revision
    local commands output
    deletion=$(on 1 "consens clear app/ --json" | grep -oP '"revision":\K\d+')
    until_true 10 has_deletion
    is "the log has the deletion" 0 $?
    commands=$(block "$2" | sed "s/5208/$deletion/; s/5207/$((deletion - 1))/; s/14:00/$(date +%T)/")
    output=$(on 1 "$commands" 2>&1)
    like "$1" "^0 $3" "$? ${output//$'\n'/ }"
}
repair "undo brings the keys back" '\Aconsens undo' '.*2 created'
like "history lists that deletion" "^$deletion.*deleted.2 keys" "$(on 1 "$(typed 'history --prefix')" 2>&1)"
repair "rollback shows them, from the history and from a backup" '\Aconsens rollback' '.*2 to create.*2 to create'
on 1 "consens undo $deletion app/ --yes" &>out
repair "export and import bring them back" '\Aconsens export' '.*2 keys'
like "the largest prefixes are listed" ' app/$' "$(on 1 "$(block '--sizes')" | tr '\t' ' ')"

# ---- Migrate from Consul. The export has a folder, and a lock.
echo '[{"key":"old/","flags":0,"value":""},{"key":"old/k","flags":0,"value":"dg=="},{"key":"old/.lock","flags":3304740253564472344}]' >m1/root/exported
is "Consul's export is imported" '2 keys v' \
    "$(on 1 "consul() { cat exported; }; $(block 'consul kv')" 2>>node-1.log) $(get_until 2 old/k)"

# ---- Back up without a quorum
put_until 1 order shipped >out
on 2 'systemctl stop consens'
on 3 'systemctl stop consens'
follow 1 'curl -fsSo keys.new'
is "without a quorum curl fails, and leaves the older file" "22 $revision" "$? $(revision_in m1/root/keys.snapshot)"
revision=$(field 1 revision)
follow 1 ' --local\n' &
saving=$!
CURL_HOME=/nonexistent run_on_one_machine # while that command waits 10 s for the other nodes
wait $saving
is "--local saves the state of the last node" "0 $revision" "$? $(revision_in $backups/local.snapshot)"

# ---- All disks are lost; Restore
waits_for_data() { [[ $(body_of "$1" /-/status) == *'waits for a cluster'* ]]; }
on 1 'systemctl stop consens'
rm -r m?/var/lib/consens/*
follow_on_all "all nodes start without their disks" "$START_NODE"
for i in 1 2 3; do
    until_true 20 waits_for_data $i
    is "the emptied n$i says why it waits" 0 $?
done
is "no empty cluster takes a write" 503 "$(code -XPUT "$(url 1)/order?timeout=1s" -d empty)"
follow_on_all "the old cluster is moved aside" "$MOVE_ASIDE"
on 2 "$(block 'snapshot restore' | sed '/^chown/d; s/n1/n2/')" &>>node-2.log
is "a restore without its file fails, and starts no empty node" "65 stopped" "$? $(is_stopped 2 && echo stopped)"
follow_on_all "the empty nodes start" "$START"
follow 2 'bootstrap --from /'
is "bootstrap without its file fails, and founds no empty cluster" '2 waits' "$? $(until_true 20 waits_for_data 2 && echo waits)"
follow 1 'bootstrap --from /'
is "the backup is restored" 0 $?
serves "the units serve the backup" paid
greet() { on 1 'curl -s -o /dev/null -w "%{http_code}" --cacert ca.pem --oauth2-bearer "$(cat token)" https://localhost:3000/web/greeting'; }
is "a token is suspended" 401 "$(greet)"
follow 1 'token confirm --all'
is "until it is confirmed" '0 200' "$? $(greet)"
rm -rf m?/var/lib/consens/*.old-*

# ---- Replace a member
put_until 1 order replaced >out
follow 3 "$MOVE_ASIDE"
follow 3 "$START_NODE"
serves "an empty node is filled" replaced
until_true 60 is_healthy 3
is "and all nodes are healthy" 0 $?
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
follow 1 'consens recover /'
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
on 1 'umask 077; consens snapshot save /var/backups/consens/keys.snapshot' >out
is "a backup that root replaces keeps its owner" consens "$(stat -c %U $backups/keys.snapshot)"
on 1 'consens snapshot save /var/backups/consens/roots.snapshot' >out
on 1 'runuser -u consens -- consens snapshot restore /var/backups/consens/roots.snapshot --node n1' 2>out
is "a backup of root is not taken for damage" "2 sudo" "$? $(grep -o sudo out)"
on 1 'mkdir small; mount -nt tmpfs -o size=8k none small; echo older >small/backup'
on 1 'consens snapshot save small/backup' 2>out
is "a full disk leaves the older backup, and nothing else" "74 older" "$? $(on 1 'cd small; cat $(ls -A)')"

# ---- Recover from the loss of a majority
is_leaderless() { [[ $(body_of "$1" /-/status) == *'"recovery":'* ]]; }
for i in 2 3; do follow $i "$MOVE_ASIDE" && follow $i "$START"; done
until_true 60 is_leaderless 1
on 2 "$(block 'from-node n1\n')" &>>node-2.log
is "the survivor is named on another machine" 0 $?
serves "the units serve the survivor's data" recovered
rm -r m?/var/lib/consens/*.old-* m1/var/lib/consens/n1/before-recovery-1
for i in 2 3; do follow $i "$MOVE_ASIDE"; done
until_true 60 is_leaderless 1
follow 1 ' --give-up '
is "silent voters are given up" "0 recovered" "$? $(get_until 1 order)"
for i in 2 3; do follow $i "$START"; done
serves "and join later" recovered
until_true 60 has_voters 1 3
rm -r m?/var/lib/consens/*.old-*

# ---- Recover from a stopped node
for i in 2 3; do follow $i "$MOVE_ASIDE"; done
is "a directory that was moved aside keeps no unused space" '' "$(find m2/var/lib/consens -name 'ready-*' -o -name 'prepare-*')"
like "but all its data" ' [1-9][0-9]* keys' "$(on 2 'env -u CONSENS_CONFIG consens recover aside.snapshot --data /var/lib/consens/n2.old-*' 2>&1)"
follow 1 'consens recover /' && follow 1 'recover --force' && until_true 60 is_ready 1
is "one node serves again" "0 recovered" "$? $(get_until 1 order)"
for i in 2 3; do follow $i "$START_NODE"; done
serves "and empty nodes join it" recovered
until_true 60 has_voters 1 3
is "as voters" 0 $?

# ---- Remove a node, and add one: n3 stands for n4
on 1 "$(block '\Aconsens member rm' | sed s/n4/n3/)" >>node-1.log 2>&1
is "a member is removed" 0 $?
until_true 60 is_stopped 3
is "its node ends, and is not started again" 0 "$(tail -n 1 m3/run/unit/exits)"
rm -r m3/var/lib/consens/n3
on 3 "$(block CONSENS_NODE=n4 | sed s/n4/n3/)" >>node-3.log 2>&1
is "a node is added" 0 $?
serves "and serves" recovered

# ---- Rotate the secret
secrets() { on "$1" "$(block secrets_loaded)"; }
has_loaded() { [ "$(secrets "$1")" != "$earlier" ]; }
rotate() { # WHAT PATTERN
    earlier=$(secrets 1)
    follow 1 "$2" && follow 2 "$2" && follow 3 "$2" &&
        until_true 20 has_loaded 1 && until_true 20 has_loaded 2 && until_true 20 has_loaded 3
    local code=$?
    is "$1" "0 $(secrets 1) $(secrets 1)" "$code $(secrets 2) $(secrets 3)"
}
follow 1 'openssl rand' && cp m1/root/new-secret m2/root && cp m1/root/new-secret m3/root
rotate "all nodes load a second secret" 'r new-secret'
rotate "put it first" '1e cat'
rotate "and drop the old one" '\Ainstall .* new-secret'
follow 1 '>ca.new'
printf '%s\n' "cacert = $work/m1/root/ca.pem" "oauth2-bearer = $(consens token root --config m1/etc/consens/consens.cfg)" >desk/.curlrc
serves "the cluster serves with the new secret" recovered
for i in 1 2 3; do on $i 'systemctl stop consens'; done

# ---- nothing is left out
excuse 'token add pay' "its times vary: manuals/clients.sh"
excuse 'token set pay' "it follows that block"
excuse '\Aapt install' "it needs dpkg and systemd: deploy/package.sh"
excuse 'CONSENS_USER=root' "it is for a swap from etcd: deploy/timer.sh"
excuse '\Aconsens top --endpoints' "it is for nodes that start as etcd, with their certificates"
excuse 'event=crash' "it is a line of the log: crashes/report.sh"
is "every block of the pages was run" "" "$(for name in blocks/[0-9]*; do [ -e "used/${name##*/}" ] || cat "$name"; done)"
is "and every command in their text" "" "$(grep -ohP '(?<=`)(consens|systemctl|runuser) [^`]*(?=`)' "${pages[@]}" |
    grep -vxE 'consens (server|config check FILE|config show|member ls|member (rm|promote|demote) NAME|recover( --force| --newest FILE\.\.\.)?|status|version|snapshot (save|restore|verify))' |
    grep -vxE 'consens (snapshot convert|member keep NAME\.\.\.|config check \[FILE\]|ready|top|init --secret FILE --ca FILE)' |
    grep -vxE 'systemctl start consens-backup|consens (ca|history|help top|brake CALLER off|token (ls|root))' |
    grep -vxE 'consens (bootstrap( --from BACKUP| --from-node NAME)?|token (rm|set))' |
    grep -vxE 'consens lock( --wait 0s)?' | # commands/jobs.sh runs these
    grep -vxE 'consens (sync|env|etcd|watch)' | # the folders deliver, start and watches run these
    grep -vxE 'consens dev( 3)?' | # commands/dev_refusals.sh runs it
    grep -vxE 'consens (clear|undo 5208-5230)' | # rollback/rules.sh runs these
    grep -vxE 'consens (recover FILE|export --from FILE|import)')" # advice/two_clusters.sh runs these
