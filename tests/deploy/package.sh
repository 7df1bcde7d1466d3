#!/usr/bin/env bash
# The Debian packages under systemd: README's examples, the sandbox, restarts, the journal, an upgrade from the last release,
# TLS, a purge, and a client's machine.
# shellcheck disable=SC2016 # the guest's shell expands these
# shellcheck source=tests/deploy/lib.sh
. tests/deploy/lib.sh
prepare_packages
mkdir "$work/earlier"
git archive "$(tests/released/last.sh commit)" LICENSE config | tar -xC "$work/earlier"
tests/deploy/packages/wrap.sh "$work/earlier" "$(tests/released/last.sh version)" \
    "$(tests/released/last.sh program)" &>"$work/node-wrap.log" || abort "the last release's packages"
cp "$work"/earlier/build/deb/consens_*.deb "$work/earlier.deb"
cp "$work"/earlier/build/deb/consens-client_*.deb "$work/earlier-client.deb"
sed -n '/^ \*     #include <consens/,/^ \*     }$/s/^ \*\(     \)\{0,1\}//p' include/consens/client.h >"$work/example.c"
boot "$work"/{build,earlier.deb,earlier-client.deb,example.c}

INSTALL='dpkg -i build/deb/consens[_-]*.deb'
APT='cd build/deb; apt() { command apt -y "$@"; }'
manual=config/docs/install.md
PID='$(systemctl show -P MainPID consens)'
serves() { is "$1" mydata "$(inside 'consens ready --wait 1m >/dev/null; consens get mykey')"; }
settings() { inside 'cat /etc/consens/consens.cfg /etc/default/consens'; }
data() { inside 'find /var/{lib,backups}/consens -type f -exec cksum {} + | sort'; }
journal() { inside "journalctl --sync; journalctl -o cat -t consens -p $1"; }

# ---- install

before=$APT follow $manual 'apt install ./consens-client'
is 'the client starts nothing' '' "$(inside 'ss -Hltn; systemctl list-units --no-legend "consens*"; find /etc/systemd -name "consens*"')"
must 'so a command without endpoints fails' '! consens put mykey mydata --timeout 1s'

must 'the packages install as README says' "$(grep -oP 'make deb && sudo \K[^\x60]+' README.md || echo false) -y"
is 'they start no node, and a backup does not fail' '' "$(inside 'systemctl start consens consens-backup; ss -Hltn; systemctl --failed --no-legend')"
must 'the single node listens when systemctl returns' "$SINGLE_NODE; curl -f localhost:3000/-/live; consens ready --wait 1m"
disable_timer
is 'only on loopback' 127.0.0.1 "$(inside 'ss -Hltn' | awk '{ print $4 }' | cut -d: -f1 | sort -u)"
is 'as its own user, in the sandbox' 'consens 0000000000000000 1 2' \
    "$(inside "stat -c %U /proc/$PID; grep -E '^(CapBnd|NoNewPrivs|Seccomp):' /proc/$PID/status" | cut -f 2 | xargs)"
is 'only that user can read the data' 'consens 700' "$(inside "stat -c '%U %a' /var/lib/consens")"
example=$(block README.md 'curl -XPUT' | sed 's/:[45]000/:3000/; s/^curl/curl -sS/')
is "README's first example works" $'created\nmydata' "$(inside "$example" 2>&1)"
must 'its key is deleted' 'curl -fsS -XDELETE localhost:3000/mykey'
is 'and so does the one in C' $'created: created\nmydata, revision 3' \
    "$(inside "$(grep -oP 'Compile with .\K[^\x60]+' include/consens/client.h) && ./a.out")"
must 'the user can save a backup' \
    'cd /; runuser -u consens -- consens snapshot save /var/backups/consens/keys.snapshot --config /etc/consens/consens.cfg'
like 'the journal has the start as information' '^web page on' "$(journal info..info)"
is 'and no warning' '' "$(journal warning)"

# ---- failures

inside "kill -9 $PID"
serves 'the node returns after SIGKILL'
inside sync
cut_power
serves 'and after a power cut'
must 'a busy port fails a start' 'systemctl stop consens; systemd-run -u busy python3 -m http.server -b 127.0.0.1 3000
    soon curl -so /dev/null localhost:3000; ! systemctl start consens'
like 'which is an error in the journal' '3000' "$(journal err)"
inside 'systemctl stop busy'
serves 'the node starts once the port is free'
must 'invalid settings fail a start' 'printf "%s\n" CONSENS_LOG_LEVEL=loud CONSENS_NOTHING=1 >/etc/default/consens; ! systemctl restart consens'
is 'for good' '2 failed' "$(inside 'systemctl show -P ExecMainStatus,SubState consens' | sort | xargs)"
like 'the journal has the error' loud "$(journal err)"
like 'and the warning' CONSENS_NOTHING "$(journal warning..warning)"

# ---- upgrade, remove, purge

must "the last release's packages are installed" 'dpkg -P consens consens-client; rm -r /var/lib/consens/single; dpkg -i earlier*.deb; systemctl disable --now consens-backup-hourly.timer
    echo CONSENS_NODE=single >/etc/default/consens; echo "# edited" >>/etc/consens/consens.cfg
    consens ready --wait 1m; consens put mykey mydata'
edited=$(settings)
backup() { inside 'cksum /var/backups/consens/keys.snapshot'; }
saved=$(backup)
changes() { # WHAT, RELEASE, COMMANDS
    must "$1 restarts the node" "$3; test /proc/$PID/exe -ef /usr/bin/consens; consens version"
    like "as $2" "$2" "${output##*$'\n'}"
    serves 'the data stays'
    is 'and so do the settings and the backup' "$edited $saved" "$(settings) $(backup)"
    is 'the service and its timer are on' 'active enabled active enabled' \
        "$(inside 'systemctl show -P ActiveState,UnitFileState consens consens-backup.timer' | xargs)"
}
release=$(dpkg-deb -f build/deb/consens_*.deb Version)
changes 'an upgrade' "$release" "$APT; $(block config/docs/deploy.md 'apt install'); consens ready --wait 1m"
changes 'a new client package alone' "$release" 'dpkg -i build/deb/consens-client_*.deb'
changes 'a reinstallation by dpkg' "$release" "$INSTALL"
must 'removing the package stops the node' 'dpkg -r consens; ! pgrep -x consens'
is 'the settings stay' "$edited" "$(settings)"
kept=$(data)
like 'there are files to keep' keys.snapshot "$kept"
must 'the packages are purged' 'dpkg -P consens consens-client libconsens0 libconsens-dev'
like 'which says where the data is' 'data in /var/lib/consens is kept' "$output"
is 'data and backups are untouched' "$kept" "$(data)"
is 'nothing else is left' '' "$(inside 'find /etc /usr -name "*consens*"')"
must 'the package is installed again' "$INSTALL; $SINGLE_NODE"
disable_timer
serves 'and serves the same data'

# ---- a secure cluster of one machine

must "deploy.md's commands work in the sandbox" 'echo 127.0.1.1 kv1.example.org >>/etc/hosts
    scp() { cp "$1" "$2" "${3#*:}"; }
    '"$(block config/docs/deploy.md 'consens init kv1' | sed 's/ kv[23].example.org//g; s/{1,2,3}/1/')
    $(block config/docs/deploy.md 'export CONSENS_CONFIG')
    $(block config/docs/deploy.md CONSENS_NODE=n1)
    $(block config/docs/deploy.md 'consens bootstrap')
    $(block config/docs/deploy.md 'systemctl start consens-backup')
    $(block config/docs/deploy.md 'token add web')"
like 'and write over TLS' created "$output"
before=$(block config/docs/deploy.md 'export CONSENS_CONFIG') follow config/docs/deploy.md $'restart consens\nconsens ready'

# ---- a client's machine. A copy of the program stands in for the cluster, on the same data.

must 'only the client is left' 'consens token add site --read web/ --config consens.cfg >web.token; cp /usr/bin/consens .
    dpkg -P consens; rm /etc/consens/secret; mkdir /etc/nginx
    systemd-run -d -u cluster ./consens server --config consens.cfg --node n1; consens ready --wait 1m --config consens.cfg --node n1
    systemd-run -u nginx -p "ExecReload=cp /etc/nginx/consens/greeting /root/loaded" sleep 1d'
delivers() { must "$1" "$2; consens put web/greeting '$1' --config consens.cfg; soon grep -qsx '$1' loaded"; }
follow $manual CONSENS_TOKEN=
follow $manual 'set -a'
like 'a script can load the file' greeting "$output"
delivers 'the unit delivers a key, and reloads' "$(block $manual SYNC_ARGUMENTS=)"
SYNC='$(systemctl show -P MainPID consens-sync@web)'
delivers 'it returns after SIGKILL' "kill -9 $SYNC"
delivers 'it restarts in an upgrade' "dpkg -i build/deb/consens-client_*.deb; test /proc/$SYNC/exe -ef /usr/bin/consens"
must 'without endpoints, it fails and keeps the files' 'sed -i.whole /ENDPOINTS/d /etc/consens/client.env; systemctl restart consens-sync@web || :
    soon systemctl is-failed consens-sync@web; test -s /etc/nginx/consens/greeting; mv /etc/consens/client.env{.whole,}'
delivers 'an argument may have spaces' "sed -i \"s| -- | --check 'touch /root/checked'&|\" /etc/consens/sync-web.env
    systemctl restart consens-sync@web"
must 'the client is purged' 'test -e checked; dpkg -P consens-client; test -s /etc/nginx/consens/greeting'
is 'with its unit' inactive "$(inside 'find /etc/systemd -name "consens*"; systemctl is-active consens-sync@web')"
is_unharmed
