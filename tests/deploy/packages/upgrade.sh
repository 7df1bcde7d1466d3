#!/usr/bin/env bash
# apt installs the packages, and upgrades those of the last release, in an overlay of this machine without a running systemd.
# debhelper builds the packages, but around a file with their version.
# Then it upgrades the libraries under the real program. deploy/package.sh and timer.sh run the units.
# needs: root
[ -n "${IS_CONTAINED:-}" ] || IS_CONTAINED=1 exec unshare -mnpf --mount-proc --kill-child bash "$0"
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../../system/lib.sh"
own=$("$consens" version | cut -d' ' -f2)
last=$(tests/released/last.sh version)
mkdir "$work"/{0.8.0,"$last","$own",layers}
git archive a808278 LICENSE config | tar -xC "$work/0.8.0"
git archive "$(tests/released/last.sh commit)" LICENSE config | tar -xC "$work/$last"
cp -R LICENSE config "$work/$own"
cd "$work" || exit 1
for version in 0.8.0 "$last" "$own"; do
    "$here/../deploy/packages/wrap.sh" "$version" "$version" <(echo "$version") &>>node-build.log || exit 1
done

mount -t tmpfs none layers || exit 1
trap 'umount -l "$work/layers"; finish; exit $?' EXIT
mkdir layers/{upper,work,root}
mount -t overlay -o lowerdir=/,upperdir=layers/upper,workdir=layers/work none layers/root && mount --rbind /dev layers/root/dev || exit 1
cp ./*/build/deb/consens*.deb layers/root && cd layers/root || exit 1
settings=etc/consens/consens.cfg
rm -f etc/apt/sources.list{,.d/*} # apt may use only the given files
inside() { env -u TMPDIR chroot . "$@" </dev/null &>>"$work/node-dpkg.log"; } # a question fails
is_whole() { is "with the files of $1" "$1 0" "$(cat usr/bin/consens) $(chroot . dpkg -V consens | grep -c '^missing */\(usr/bin\|lib\)')"; }
installs() { # WHAT, TIMERS, VERSION
    inside apt-get install -y --reinstall ./consens*_"$3"_*.deb
    is "$1" "0 $2" "$? $(chroot . find /etc/systemd -name 'consens*.timer' -xtype f -printf '%f\n' | LC_ALL=C sort | xargs)"
    is_whole "$3"
}
purges() {
    inside dpkg -P consens consens-client
    is 'a purge leaves nothing' '0 ' "$? $(find etc -name '*consens*')"
}
startable() { # the units whose conditions hold
    local unit conditions
    for unit in $UNITS; do
        mapfile -t conditions < <(grep ^Condition "lib/systemd/system/$unit")
        inside systemd-analyze condition "${conditions[@]}" && echo "$unit"
    done | xargs
}
UNITS='consens.service consens-backup.service'
DAILY=consens-backup.timer BOTH='consens-backup-hourly.timer consens-backup.timer'

inside apt-get install -y ./consens-client_"$own"_*.deb
is 'the client has the program, and no user, data, settings or enabled unit' "$own etc/consens lib/systemd/system/consens-sync@.service" \
    "$({ cat usr/bin/consens; grep ^consens: etc/passwd; find etc lib/systemd var/backups -name '*consens*'; } | xargs)"
installs 'a new installation has both timers' "$BOTH" "$own"
is 'but starts no node and no backup' '' "$(startable)"
installs 'a later upgrade keeps them' "$BOTH" "$own"
is 'and starts nothing either' '' "$(startable)"
for sign in etc/systemd/system/consens.service.d/etcd.conf var/lib/consens/n1; do
    install -D /dev/null $sign
    like "with only $sign, the node starts" consens.service "$(startable)"
    rm -rf etc/systemd/system/consens.service.d $sign
done
inside sh -c "$("$here/../tools/block.sh" "$here/../../config/docs/install.md" 'cp /usr/share' | sed 's/&&.*//')"
is "with the manual's single node, both start" "$UNITS" "$(startable)"
like 'which keeps a day' 'retention = 24h' "$("$consens" config show --config $settings)"
purges

state() { chroot . cat $settings lib/systemd/system/$DAILY var/{lib,backups}/consens/file && ls etc/systemd/system/*/consens.service; }
for edit in '' '# edited'; do
    installs "$last is installed" "$BOTH" "$last"
    inside systemctl disable consens-backup-hourly.timer
    printf %s "$edit" >>$settings
    echo kept | tee var/{lib,backups}/consens/file >/dev/null
    before=$(state)
    for step in 'an upgrade' 'a reinstallation'; do
        installs "$step asks nothing and enables nothing" $DAILY "$own"
        is "the ${edit:+edited }settings stay, with the schedule, the service, the data and the backups" "$before" "$(state)"
    done
    is 'and its node starts' "$UNITS" "$(startable)"
    purges
done

# In 0.8.0 the program belongs to the package consens. This tests Conflicts and Replaces of consens-client.
for order in "consens_$own* consens-client_$own*" "consens-client_$own* consens_$own*"; do
    installs '0.8.0 is installed' $DAILY 0.8.0
    before=$(state)
    inside sh -c "dpkg -i $order"
    is "dpkg -i $order upgrades too" "0 $before" "$? $(state)"
    is_whole "$own"
    purges
done

# ---- an upgrade of the system, under the real program

mkdir "$work/real" later
cp -R "$here"/../../{LICENSE,config} "$work/real"
"$here/../deploy/packages/wrap.sh" "$work/real" "$own" "$consens" &>>"$work/node-build.log" || exit 1
cp "$work"/real/build/deb/consens*.deb .
depends=$(dpkg-deb -f consens-client_"$own"_*.deb Depends)
like 'the program depends on its libraries' 'libc6 \(>=.*libcivetweb1 \(>=.*libzmq5 \(>=' "$depends"
is 'but on no highest version' '' "$(grep -oE '[^ ]+ \([<=][^)]*\)' <<<"$depends")"
inside apt-get remove -y libcivetweb-dev libzmq3-dev # they need the exact versions
inside apt-get install -y ./consens*_"$own"_*.deb
is 'its packages are installed' 0 $?

for library in libcivetweb1 libzmq5; do
    mkdir -p "$work/$library/DEBIAN"
    dpkg -L $library | tar -c --no-recursion -T - 2>>"$work/node-build.log" | tar -xC "$work/$library"
    dpkg -s $library | sed '/^Status:/d; s/^Version:.*/Version: 99/' >"$work/$library/DEBIAN/control"
    find "$work/$library" -type f -name 'libcivetweb.so*' -exec env LC_ALL=C sed -i 's/\x001\.1[5-9]\x00/\x001.99\x00/' {} +
    dpkg-deb -Znone -b "$work/$library" later >/dev/null
done
env -C later dpkg-scanpackages . >later/Packages 2>>"$work/node-build.log"
echo 'deb [trusted=yes] file:/later ./' >etc/apt/sources.list
inside apt-get update && inside apt-get full-upgrade -y
# shellcheck disable=SC2016 # fields of dpkg
is 'apt full-upgrade installs later libraries, and keeps consens' "0 ii $own ii $own ii 99 ii 99" \
    "$? $(chroot . dpkg-query -W -f '${db:Status-Abbrev} ${Version}\n' consens consens-client libcivetweb1 libzmq5 | xargs)"
is 'the installed civetweb has the later number' 1.99 "$(chroot . /usr/bin/python3 -c 'import ctypes
version = ctypes.CDLL("libcivetweb.so.1").mg_version
version.restype = ctypes.c_char_p
print(version().decode())')"
ip link set lo up && mount -t proc none proc || exit 1
env -u TMPDIR chroot . consens server --data /var/lib/consens/later &>>"$work/node-0.log" &
helpers+=($!)
inside consens ready --wait 1m
is 'and a node serves with them' '201 v' "$(code -XPUT -d v localhost:3000/k) $(chroot . consens get k)"
