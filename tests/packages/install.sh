#!/usr/bin/env bash
# The packages of build/deb in a new Debian root: install, README's examples, upgrade, remove and purge.
# The root's packages come from the mirror that apt uses here. Everything after the download runs in
# namespaces of its own, where system/systemctl.py stands in for systemd.
# needs: root
if [ -z "${NEW_ROOT:-}" ]; then
    set -eu
    NEW_ROOT=$(mktemp -d "${TMPDIR:-/var/tmp}/consens-root.XXXXXX")
    export NEW_ROOT
    trap 'rm -rf --one-file-system "$NEW_ROOT"' EXIT
    trap 'exit 1' INT TERM
    chmod 755 "$NEW_ROOT"
    suite=$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)
    # shellcheck disable=SC2016 # a field of apt
    mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' "Codename: $suite" | head -n 1)
    : "${mirror:?apt knows no mirror of Debian $suite; run apt-get update}"
    proxy=${http_proxy:-}
    eval "$(apt-config shell proxy Acquire::http::Proxy)"
    http_proxy=$proxy unshare -m debootstrap --variant=minbase --include=python3,curl "$suite" "$NEW_ROOT" "$mirror"
    # This machine's apt downloads what the root lacks for the packages and for the example in C.
    mkdir -p "$NEW_ROOT"/root/{fetched/partial,build/deb}
    apt-get -qy --download-only --no-install-recommends -o Dir::State::status="$NEW_ROOT/var/lib/dpkg/status" \
        -o Dir::Cache="$NEW_ROOT/root" -o Dir::Cache::archives=fetched -o APT::Sandbox::User=root \
        install ./build/deb/*.deb gcc libc6-dev pkgconf
    cp build/deb/*.deb "$NEW_ROOT/root/build/deb"
    unshare -mnpf --mount-proc --kill-child bash "$0"
    exit
fi
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../system/lib.sh"
root=$NEW_ROOT
ports=(3000)
ip link set lo up
mount -t proc proc "$root/proc" || exit 1
mkdir -p "$root"/run/{systemd/system,unit}
install "$here/systemctl.py" "$root/usr/sbin/systemctl"
ln -s "$root/run/unit/log" "$work/node-0.log"
echo 'nameserver 127.0.0.1' >"$root/etc/resolv.conf" # nobody listens there
echo '127.0.0.1 localhost' >"$root/etc/hosts"

inside() { # COMMANDS
    chroot "$root" env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin DEBIAN_FRONTEND=noninteractive \
        bash -ec "cd /root; $1" </dev/null 2>&1
}
succeeds() { # WHAT COMMANDS: their output stays in $work/out
    inside "$2" >"$work/out"
    local code=$?
    is "$1" 0 $code
    [ $code = 0 ] || tail -n 30 "$work/out"
}
as_consens() { inside "cd /; runuser -u consens -- $1"; }
node_pid() { ss -Hltnp sport = :3000 | sed -E 's/.*pid=([0-9]+).*/\1/'; }
serves() { until_true 60 is_ready 0 && get_until 0 "$1"; }
settings() { cat "$root/etc/consens/consens.cfg" "$root/etc/default/consens"; }
data() { find "$root/var/lib/consens" "$root/var/backups/consens" -type f -exec cksum {} + | sort; }

# ---- install
# apt takes from `fetched` only what the packages declare.
inside "cd fetched; for deb in *.deb; do dpkg-deb -f \$deb; echo Filename: \$deb; stat -c 'Size: %s' \$deb
    echo SHA256: \$(sha256sum <\$deb | cut -c-64); echo; done >Packages"
rm -f "$root"/etc/apt/sources.list.d/*
echo 'deb [trusted=yes] file:/root/fetched ./' >"$root/etc/apt/sources.list"
echo 'APT::Get::Assume-Yes "true"; APT::Sandbox::User "root";' >"$root/etc/apt/apt.conf.d/test"
succeeds "apt reads the downloaded packages" 'apt-get update'
succeeds "the packages install as README says" "$(grep -oP 'make deb && sudo \K[^\x60]+' README.md | grep . || echo false)"
is "the node listens when apt returns" 200 "$(code "$(url 0)/-/live")"
is "the unit is enabled" enabled "$(inside 'systemctl is-enabled consens')"
is "the node runs as its own user" "$(inside 'id -u consens')" "$(stat -c %u "/proc/$(node_pid)")"
is "it listens only on loopback" 127.0.0.1 "$(ss -Hltn | awk '{ print $4 }' | cut -d: -f1 | sort -u)"
is "only its user can read the data" "consens 700" "$(inside "stat -c '%U %a' /var/lib/consens")"
until_true 60 is_ready 0

# ---- README's first example, with every request sent to the only node
grep '^curl -X' README.md | sed -E 's/:[45]000/:3000/; s/ +# /#/' >"$work/example"
count=0
while IFS='#' read -r command expected; do
    is "$command" "$expected" "$(as_consens "$command --no-progress-meter")"
    count=$((count + 1))
done <"$work/example"
is "the example has four requests" 4 $count
succeeds "a compiler installs" 'apt-get install gcc libc6-dev pkgconf'
sed -n '/^ \*     #include <consens/,/^ \*     }$/s/^ \*\(     \)\{0,1\}//p' \
    "$root/usr/include/consens/client.h" >"$root/root/example.c"
is "the example in C works" $'created: created\nmydata, revision 3' \
    "$(inside "$(grep -oP 'Compile with .\K[^\x60]+' include/consens/client.h) && ./a.out")"
is "the command line finds the node" mydata "$(as_consens 'consens get mykey')"
as_consens 'consens snapshot save /var/backups/consens/keys.snapshot --config /etc/consens/consens.cfg'
is "the user can save a backup" 0 $?

# ---- upgrade, to the same package with a higher version
printf '    log\n        level = "debug"\n' >>"$root/etc/consens/consens.cfg"
echo CONSENS_NODE=single >"$root/etc/default/consens"
edited=$(settings)
older_pid=$(node_pid)
succeeds "an upgrade installs" "dpkg-deb -R build/deb/consens_*.deb later
    sed -i '/^Version:/s/\$/+1/' later/DEBIAN/control; dpkg-deb -b later later.deb; apt-get install ./later.deb"
is "it stops the node gracefully" 0 "$(cat "$root/run/unit/exits")"
is "and starts another process" yes "$([[ $(node_pid) != @(|"$older_pid") ]] && echo yes)"
is "the data stays" mydata "$(serves mykey)"
is "the settings stay" "$edited" "$(settings)"

# ---- remove, install again, purge
succeeds "the package is removed" 'apt-get remove consens'
is "the node has stopped" "" "$(node_pid)"
is "the settings stay" "$edited" "$(settings)"
succeeds "it is installed again" 'apt-get install ./later.deb'
is "and serves the same data" mydata "$(serves mykey)"
inside 'systemctl stop consens'
before=$(data)
like "there are files to keep" 'keys.snapshot' "$before"
succeeds "the packages are purged" 'apt-get purge consens libconsens0 libconsens-dev'
is "data and backups are untouched" "$before" "$(data)"
like "the purge says where the data is" 'data in /var/lib/consens is kept' "$(cat "$work/out")"
is "nothing else is left" "" "$(find "$root"/{etc,usr} -name '*consens*')"
succeeds "it is installed after the purge" 'apt-get install ./later.deb'
is "and still serves the same data" mydata "$(serves mykey)"
succeeds "it is purged while the node runs" 'apt-get purge consens'
is "the node has stopped" "" "$(node_pid)"
