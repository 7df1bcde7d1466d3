#!/usr/bin/env bash
# dpkg installs the package, upgrades 0.8.0's and returns to it, in an overlay of this machine without a running systemd.
# debhelper builds both packages, but around an empty program. deploy/timer.sh runs the units.
# needs: root
[ -n "${IS_CONTAINED:-}" ] || IS_CONTAINED=1 exec unshare -mnpf --mount-proc --kill-child bash "$0"
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../../system/lib.sh"
mkdir "$work"/{0.8.0,9.0.0,layers}
git archive a808278 LICENSE config | tar -xC "$work/0.8.0"
cp -R LICENSE config "$work/9.0.0"
cd "$work" || exit 1
for version in 0.8.0 9.0.0; do (
    cd $version && mkdir -p include src tests/interop && touch tests/{tests.mk,interop/vectors.json}
    rm config/debian/lib*.install
    # shellcheck disable=SC2016 # make expands it
    printf 'all:\ninstall:\n\tinstall -d $(DESTDIR)/usr/share && install -D /dev/null $(DESTDIR)/usr/bin/consens\n' >Makefile
    config/debian/build.sh $version &>>../node-build.log
) || exit 1; done

mount -t tmpfs none layers || exit 1
trap 'umount -l "$work/layers"; finish; exit $?' EXIT
mkdir layers/{upper,work,root}
mount -t overlay -o lowerdir=/,upperdir=layers/upper,workdir=layers/work none layers/root && mount --rbind /dev layers/root/dev || exit 1
cp ./*/build/deb/consens_*.deb layers/root && cd layers/root || exit 1
settings=etc/consens/consens.cfg
run_dpkg() { env -u TMPDIR chroot . dpkg "$@" </dev/null &>>"$work/node-dpkg.log"; } # a question fails
installs() { # WHAT, TIMERS, VERSION, OPTION...
    run_dpkg "${@:4}" -i "consens_$3"_*.deb
    is "$1" "0 $2" "$? $(chroot . find /etc/systemd -name 'consens*.timer' -xtype f -printf '%f\n' | LC_ALL=C sort | xargs)"
}
purges() {
    run_dpkg -P consens
    is 'a purge leaves nothing' '0 ' "$? $(find etc -name '*consens*')"
}
DAILY=consens-backup.timer BOTH='consens-backup-hourly.timer consens-backup.timer'

installs 'a new installation has both timers' "$BOTH" 9.0.0
like 'and keeps a day' 'retention = 24h' "$("$consens" config show --config $settings)"
installs 'a later upgrade keeps them' "$BOTH" 9.0.0
installs 'the way back keeps the daily one' $DAILY 0.8.0 --force-confold
is 'with the options of that release' 0 "$(grep -c keep-days lib/systemd/system/consens-backup.service)"
installs 'and the hourly one returns' "$BOTH" 9.0.0
purges

for edit in '' '# edited'; do
    installs '0.8.0 is installed' $DAILY 0.8.0
    printf %s "$edit" >>$settings
    before=$(cat $settings lib/systemd/system/$DAILY)
    for version in 9.0.0 9.0.0 0.8.0 9.0.0; do
        installs "$version asks nothing and enables nothing" $DAILY $version
        is "the ${edit:+edited }settings and the schedule stay" "$before" "$(cat $settings lib/systemd/system/$DAILY)"
    done
    purges
done
