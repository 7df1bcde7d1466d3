#!/usr/bin/env bash
# A member under Debian's etcd.service is swapped, finished and returned as move-from-etcd.md says. Two others are plain processes.
# shellcheck disable=SC2016 # the guest's shell expands these
# shellcheck source=tests/deploy/lib.sh
. tests/deploy/lib.sh
manual=config/docs/move-from-etcd.md
prepare_packages
block $manual '[Service]' >"$work/override.conf"
for i in 1 2 3; do
    printf 'ETCD_%s\n' {LISTEN,ADVERTISE}_CLIENT_URLS=http://127.0.0.$i:2379 {LISTEN,INITIAL_ADVERTISE}_PEER_URLS=http://127.0.0.$i:2380 \
        INITIAL_CLUSTER=guest=http://127.0.0.1:2380,m2=http://127.0.0.2:2380,m3=http://127.0.0.3:2380 >"$work/m$i.env"
done
mkdir "$work/pki"
openssl req -x509 -newkey ec -pkeyopt group:P-256 -noenc -subj /CN=guest -keyout "$work/pki/key" -out "$work/pki/cert" 2>/dev/null
sed -i '/LISTEN_CLIENT/s|$|,https://127.0.0.1:2479|' "$work/m1.env"
echo 'DAEMON_ARGS="--key-file /etc/etcd/key --cert-file /var/lib/etcd/cert"' >>"$work/m1.env"
boot "$work"/{build,override.conf,m?.env,pki}

INSTALL='dpkg -i build/deb/consens[_-]*.deb'
others() { echo 'for m in m2 m3; do '"${2:-}"' systemd-run -u $m -p EnvironmentFile=/root/$m.env '"$1"' --name $m --data-dir /srv/$m; done'; } # PROGRAM, BEFORE EACH
written=0
serves() {
    must "$1" "soon etcdctl endpoint health; etcdctl put k$((++written)) v; etcdctl get --prefix k --print-value-only"
    is 'with all keys' $written "$(grep -cx v <<<"$output")"
}
warnings() { inside "journalctl --sync; journalctl -o cat -u $1 -p warning"; }

must 'etcd is installed' "dpkg -i etcd-server_*.deb; systemctl stop etcd; rm -r /var/lib/etcd/default; cat m1.env >>/etc/default/etcd
    install -D -o etcd -m 600 pki/key /etc/etcd/key; cp pki/cert /var/lib/etcd; $(others etcd); systemctl start etcd"
serves 'and serves'
must 'consens is installed' "$INSTALL"
disable_timer
must 'the first member is swapped' "install -D -m 644 -t /etc/systemd/system/etcd.service.d override.conf; systemctl daemon-reload
    $(grep -om 1 'systemctl restart --no-block etcd' $manual); soon journalctl -u etcd -g etcd_imported"
# If etcd hangs in its stop, systemd kills it and keeps the unit's name.
must 'the others take a write, and follow' "soon etcdctl --endpoints 127.0.0.2:2379 put k$((++written)) v
    $(others 'consens etcd' 'systemctl stop $m; ! systemctl -q is-failed $m || systemctl reset-failed $m;'); soon systemctl is-active etcd"
serves 'the drop-in serves'
like 'and warns of the purge' 'event=etcd_package' "$(warnings etcd)"

# With a third member down, this one must keep its vote.
inside 'soon etcdctl endpoint health --cluster; systemctl stop m3' >/dev/null
follow $manual 'systemctl mask etcd'
serves 'consens.service serves'
is 'without that warning' '' "$(warnings consens | grep etcd_package)"
pid=$(inside 'systemctl show -P MainPID consens')
must 'the block fails a second time' "! { $(block $manual 'systemctl mask etcd'); }"
must "etcd's package is upgraded and purged" 'dpkg -i etcd-server_*.deb; dpkg -P etcd-server; test ! -e /var/lib/etcd'
is 'none of which stops the node' "$pid" "$(inside 'systemctl show -P MainPID consens')"
must 'an upgrade restarts it' "$INSTALL"'; test /proc/$(systemctl show -P MainPID consens)/exe -ef /usr/bin/consens'
serves 'it serves'
must 'no idle node can be backed up' '! consens snapshot save idle && ! consens snapshot save idle --config /etc/consens/consens.cfg'
must 'etcdctl saves the real one' 'etcdctl snapshot save real.db; consens snapshot verify real.db'
like 'with its keys' "^keys: $written$" "$output"
must 'and so does consens, with the native ports' 'printf "CONSENS_%s\n" HTTP=127.0.0.1:3000 CLIENT=tcp://127.0.0.1:23000 >>/etc/consens/etcd.env
    systemctl restart consens; soon etcdctl endpoint health; consens snapshot save real; consens snapshot verify real; sync'
like 'with its keys' "^keys: $written$" "$output"
is_unharmed
cut_power
inside "$(others 'consens etcd')" >/dev/null
serves 'it starts with the machine'

must "etcd's package is installed again" 'dpkg -i etcd-server_*.deb'
follow $manual 'systemctl unmask etcd'
serves 'etcd.service serves again'
is_unharmed
