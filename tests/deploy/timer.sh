#!/usr/bin/env bash
# consens-backup.timer under systemd: upgrades, the single node, a cluster from `consens init`, and a swapped member.
# shellcheck disable=SC2016 # the guest's shell expands these
# shellcheck source=tests/deploy/lib.sh
. tests/deploy/lib.sh
manual=config/docs/backup.md
prepare_packages
dpkg-deb -R build/deb/consens_*.deb "$work/earlier"
dpkg-deb -x build/deb/consens-client_*.deb "$work/earlier"
rm "$work/earlier/DEBIAN/triggers"
find "$work/earlier" -name 'consens-backup*' -delete
sed -i 's/^Version:.*/Version: 0.7.0/; /^Depends:/d' "$work/earlier/DEBIAN/control"
sed -Ei '/consens-backup/s/deb-systemd-(helper|invoke)/false/' "$work/earlier/DEBIAN"/p*
dpkg-deb -Znone -b "$work/earlier" >/dev/null
block config/docs/move-from-etcd.md '[Service]' >"$work/override.conf"
block $manual 'rclone rcat' >"$work/copy-backup"
printf '%s\n' '[offsite]' 'type = alias' 'remote = /var/backups/consens/remote' >"$work/rclone.conf"
boot "$work"/{build,earlier.deb,override.conf,copy-backup,rclone.conf} /usr/bin/{age,age-keygen,rclone}

INSTALL='dpkg -i build/deb/consens[_-]*.deb'
RUN='systemctl reset-failed; systemctl start consens-backup'
timer() { inside "systemctl show -P ActiveState,UnitFileState consens-backup${1:-}.timer" | xargs; }
saves() { # WHAT, KEYS, COMMANDS
    must "$1" "$3"'; consens snapshot verify $(ls /var/backups/consens/*.snapshot | tail -n 1)'
    like 'with its keys' "^keys: $2$" "$output"
}

must 'a package without the timer is upgraded, twice' "dpkg -i earlier.deb; $INSTALL; $INSTALL"
is 'the timer stays off' 'inactive disabled inactive disabled' "$(timer) $(timer -hourly)"
must 'the package is installed anew' "dpkg -P consens; $INSTALL; $SINGLE_NODE"
is 'the timer runs' 'active enabled' "$(timer)"
must 'the package is upgraded' "$INSTALL; consens ready --wait 1m; consens put a 1"
is 'it still runs' 'active enabled' "$(timer)"
is 'and so does the hourly one' 'active enabled' "$(timer -hourly)"
# systemd begins the random delay anew whenever the clock is set.
inside 'printf "[Timer]\nRandomizedDelaySec=0\n" | install -D -m 644 /dev/stdin /run/systemd/system/consens-.timer.d/now.conf
    systemctl daemon-reload'
saves 'the next hour has a backup' 1 'rm -f /var/backups/consens/*
    date -s "$(date +%H):59:55"; SECONDS=0; since=@$EPOCHSECONDS; soon journalctl -S $since -u consens-backup -g Finished'
inside 'systemctl stop consens-backup.timer'
is 'which stops with it' 'inactive enabled' "$(timer -hourly)"
inside 'systemctl disable consens-backup-hourly.timer; systemctl start consens-backup.timer'
saves 'the next day has a backup of the single node' 1 'rm /var/backups/consens/*
    date -s "tomorrow 04:14:55"; SECONDS=0; soon journalctl -S 04:14 -u consens-backup -g Finished'
must 'with the node stopped, a run fails' "systemctl stop consens; ! { $RUN; }"
is 'and starts no node' inactive "$(inside 'systemctl is-active consens')"

saves 'a cluster from init needs no further setting' 2 'echo 127.0.1.1 kv1.example.org >>/etc/hosts
    scp() { cp "$1" "$2" "${3#*:}"; }
    '"$(block config/docs/deploy.md 'consens init kv1' | sed 's/ kv[23].example.org//g; s/{1,2,3}/1/')
    $(block config/docs/deploy.md 'export CONSENS_CONFIG')
    $(block config/docs/deploy.md CONSENS_NODE=n1)
    $(block config/docs/deploy.md 'consens bootstrap')
    $(block config/docs/deploy.md 'token add web')
    consens put b 2 --config consens.cfg; $RUN"

must 'a member of etcd with users is swapped' 'systemctl disable --now consens; dpkg -i etcd-server_*.deb
    for key in a b c; do soon etcdctl put $key v; done; etcdctl user add root:PASSWORD; etcdctl auth enable
    install -D -m 644 -t /etc/systemd/system/etcd.service.d override.conf; systemctl daemon-reload; systemctl restart etcd
    soon etcdctl --user root:PASSWORD get a'
saves 'one file points the unit at it' 3 "$(block $manual CONSENS_ENDPOINTS=); $RUN"
must 'the encrypted copy works in the sandbox' "mv age* rclone /usr/bin; export RCLONE_CONFIG=/root/rclone.conf
    $(block $manual age-keygen); $(block $manual BACKUP_OPTIONS); $RUN; $(block $manual 'age -d')"
like 'and comes back' '^keys: 3$' "$output"

must 'the timer is disabled before an upgrade' "systemctl disable --now consens-backup.timer; $INSTALL"
is 'and stays so' 'inactive disabled' "$(timer)"
must 'the package is purged' 'systemctl enable --now consens-backup.timer; dpkg -P consens'
is 'with its timer' inactive "$(inside 'find /etc/systemd -name "consens*"; systemctl is-active consens-backup.timer')"
is_unharmed
