#!/usr/bin/env bash
# dist_archives.sh [amd64]: the archives are complete, and the commands of config/docs/install.md install one. It needs root.
[ -n "${IS_CONTAINED:-}" ] || IS_CONTAINED=1 exec unshare -mn bash "$0" "$@"
ip link set lo up
# shellcheck source=tests/deploy/lib_dist.sh
. "$(dirname "$0")/lib_dist.sh"
# shellcheck source=tests/system/lib_crash.sh
. "$here/lib_crash.sh"
cd "$project" || exit 1
arches=(amd64)
[ "${1:-}" = amd64 ] || { arches+=(arm64) && unpack arm64; }

is 'the checksums are right' ${#arches[@]} "$(cd "$built/dist" && sha256sum -c SHA256SUMS | grep -c ': OK$')"
declare -A sources=([c]=glibc [m]=glibc [ssl]=openssl [crypto]=openssl [crypt]=libxcrypt [zmq]=zeromq3 [sodium]=libsodium
    [yaml]=libyaml [z]=zlib [zstd]=libzstd [stdc++]=gcc-14 [gcc]=gcc-14 [gcc_eh]=gcc-14)
declare -A machines=([amd64]=X86-64 [arm64]=AArch64)
version_of() { jq -r --arg name "$1" '.components[] | select(.name == $name).version' "$doc/consens.cdx.json"; }
for arch in "${arches[@]}"; do
    program=$work/$arch/bin/consens doc=$work/$arch/share/doc/consens
    headers=$(readelf -hldW "$program")
    below "$arch: bytes" 16500001 "$(stat -c %s "$program")"
    like "$arch: the machine" "Machine: .*${machines[$arch]}" "$headers"
    is "$arch: no loader, no library and no executable stack" '' "$(grep -E 'INTERP|NEEDED| RWE ' <<<"$headers")"
    like "$arch: it loads at a random address" 'Flags: NOW PIE' "$headers"
    for file in lib/systemd/system/consens{.service,-backup.service,-backup{,-hourly}.timer} share/{man/man1/consens.1,bash-completion/completions/consens} \
        share/doc/consens/{deploy.md,install.md,licenses/consens}; do
        passes "$arch: $file" test -s "$work/$arch/$file"
    done
    is "$arch: the links between the manuals resolve" '' "$(tests/tools/docs.py "$doc"/*.md 2>&1)"

    linked=$(grep -oP '^\S+/lib\S+\.a(?=\()' "$built/static/$arch/link.map" | sort -u)
    is "$arch: no library is this machine's" '' "$(grep -v "build/static/$arch/" <<<"$linked")"
    like "$arch: the compiler" 'GCC: .* 16\.|clang version 22\.' "$(readelf -p .comment "$program")"
    is "$arch: the bill of materials names Debian" 13 "$(version_of debian)"
    is "$arch: and the OpenSSL that was linked" "$(version_of openssl | cut -d - -f 1)" \
        "$(sed -n 's/^Version: //p' "$built/static/$arch"/root/usr/lib/*/pkgconfig/libcrypto.pc)"
    while read -r library; do
        source=${sources[$library]:-$library}
        like "$arch: lib$library has a version and a license" '^[0-9]' "$(test -s "$doc/licenses/$source" && version_of "$source")"
    done < <(sed -E 's,.*/lib,,; s/(-[0-9.]+)?\.a$//' <<<"$linked")
done
check_function_names "$consens"

# ---- the manual's commands, on private copies of the directories that they change
mkdir "$work/download"
cp "$built"/dist/{SHA256SUMS,*amd64.tar.gz} "$work/download"
# shellcheck disable=SC2016 # Markdown
commands=$(sed -n '/^```sh/,/^```$/{/^```/!p}' config/docs/install.md)
cd "$work/download" || exit 1
cp -a /etc "$work/etc" && mount --bind "$work/etc" /etc || exit 1
for directory in /usr/local /var/lib /var/backups; do mount -t tmpfs -o mode=755 none $directory || exit 1; done
mkdir /usr/local/{share,man} && ln -s ../man /usr/local/share/man
# No systemd runs here, so the unit is only enabled, and its command is run by hand.
passes "the manual's commands" env PATH=/usr/local/bin:/usr/bin bash -ec "${commands/--now/--root=/}"
passes 'a link to a directory is kept' test -f /usr/local/man/man1/consens.1
passes 'they leave no settings' test ! -e /etc/consens/consens.cfg
cp /usr/local/share/doc/consens/consens.cfg /etc/consens
eval "setpriv --reuid consens --regid consens --clear-groups \
    $(sed -n 's/^ExecStart=//p' /etc/systemd/system/multi-user.target.wants/consens.service) &" 2>"$work/node-0.log"
pids=($!) ports=(3000)
passes "the unit's command starts a node" until_true 30 all_ready
passes 'the timer is enabled' test -f /etc/systemd/system/timers.target.wants/consens-backup.timer
passes 'and its command saves a backup' setpriv --reuid consens --regid consens --clear-groups \
    bash -aec "$(sed -En 's/^(Environment|ExecStart)=//p' /usr/local/lib/systemd/system/consens-backup.service)"
passes 'an upgrade replaces the running program' bash -c "$(grep ^tar <<<"$commands")"
is 'which still serves' created "$(put_until 0 key value)"
