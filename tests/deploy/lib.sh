# lib.sh: a test on a new machine of guest.sh. Source it in the root of the source tree.
# shellcheck shell=bash disable=SC2154 # work and consens are those of system/lib.sh
# shellcheck source=tests/system/lib.sh
. tests/system/lib.sh
guest() { tests/deploy/guest.sh "$@" 9>&-; }
abort() { is "$1" succeeds fails && exit 1; }

mkdir -p build/guest
exec 9>build/guest/lock
flock -n 9 || abort 'only one test uses the guest'
trap '[ "$failed" = 0 ] || STEP_TIMEOUT=60 guest run "journalctl -n 30; journalctl -b -n 20 -p warning -u consens"; [ -n "${KEEP:-}" ] || guest cut; finish; exit $?' EXIT

boot() { # FILE...: for /root, where they survive a power cut
    { guest new && guest start && guest put "$@" && guest run sync; } || abort 'the guest boots'
}
cut_power() { { guest cut && guest start; } || abort 'the guest boots again'; }

# inside COMMANDS: they end at the first failure. `soon COMMAND...` waits on the guest's clock.
soon() { until "$@"; do ((SECONDS < 180)) && sleep 1 || return; done; }
inside() { guest run "$(declare -f soon); set -e; $1"; }

must() { # WHAT, COMMANDS: leaves their output in $output, or ends the test
    output=$(inside "$2") || { tail -n 40 <<<"$output" && abort "$1"; }
    is "$1 (at $SECONDS s)" 0 0
}
block() { tests/tools/block.sh "$@" || echo false; }
follow() { must "$1: the block with $2" "${before:-}"$'\n'"$(block "$1" "$2")"$'\n'"${3:-}"; } # PAGE, TEXT, FURTHER COMMANDS

# shellcheck disable=SC2034 # the tests use it
SINGLE_NODE=$(block config/docs/install.md 'cp /usr/share')

# Otherwise the result would depend on the time of day.
disable_timer() { must 'the daily backup is disabled' 'systemctl disable --now consens-backup.timer'; }

is_unharmed() {
    is 'the kernel has killed nothing, and no unit has failed' 'oom_kill 0' \
        "$(inside 'grep oom_kill /proc/vmstat; systemctl --failed --no-legend')"
}

# Leaves the packages in $work/build/deb. They are built again if a source is newer.
prepare_packages() {
    [ -z "$(find Makefile config include src -type f -newer build/deb/consens_*.deb 2>&1)" ] ||
        make deb >"$work/node-make.log" 2>&1 || abort 'make deb'
    cp --parents build/deb/*.deb "$work"
}

# Leaves the image's build context in $work/tree. The guest cannot download a compiler, so the first stage only copies its result.
prepare_image() {
    mkdir -p "$work/tree/config"
    config/image.sh "$consens" "$work/tree/image" || abort 'image.sh'
    cp -R config/{compose.yaml,chart} "$work/tree/config"
    sed '/^FROM debian/,/^$/c FROM scratch AS build\nCOPY image /image\nFROM build AS etcdctl\nWORKDIR /tools' config/Dockerfile \
        >"$work/tree/config/Dockerfile"
}
