#!/usr/bin/env bash
# Without settings, and with those of each new installation, a deletion of 20 MB can be undone, also after backups.
# needs: more time (released/same_as_release.sh checks the file of init)
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
config=$here/../../config
cd "$work" || exit 1
export TMPDIR=$work CONSENS_LOG_SEGMENT=40M
seq -f "{\"key\":\"app/%g\",\"value\":\"$(printf %0100000d 0)\"}" 200 >keys
c() { "$consens" "$@" --timeout 30s; }
serve() { # NAME=VALUE...
    spawn_with_new_log 0 env "$@" "$consens" server --data "$work/data"
    "$consens" ready --wait 30s >out
}
undoes() { # WHAT, NAME=VALUE...
    serve "${@:2}"
    mkdir backups && c import <keys &>out
    local deletion
    deletion=$(field_of "$(c clear app/ --json)" revision)
    c snapshot save backups --keep-days 1 --keep-hours 1 >out && c put other 1 >out && c snapshot save later >out &&
        c undo "$deletion" app/ --yes &>out
    is "$1" '0 200' "$? $(c ls app/ --count)"
    kill_nine 0
    rm -r data backups
}
free_ports 1
CONSENS_ENDPOINTS=$(url 0) undoes 'no settings' "PORT=${ports[0]}"
"$consens" init "127.0.0.1:${ports[0]}" &>out
mark_bootstrap data
CONSENS_CONFIG=consens.cfg undoes 'the file of init'
printf 'server\n    limits\n        retention = 90m\n' >>consens.cfg
like '... to which a script can append its own retention' 'retention = 5400s' "$("$consens" config show --config consens.cfg)"
sed "s/:3000/:${ports[0]}/" "$config/debian/consens.cfg" >package.cfg
CONSENS_CONFIG=package.cfg undoes 'the package'
mapfile -t limits < <(sed -En 's/^  (CONSENS_LIMITS_\w+): (\S+).*/\1=\2/p' "$config/compose.yaml")
CONSENS_ENDPOINTS=$(url 0) undoes 'the limits of Compose' "PORT=${ports[0]}" "${limits[@]}"

CONSENS_CONFIG=package.cfg serve CONSENS_LIMITS_HISTORY=16M CONSENS_LIMITS_RETENTION=7d
like 'a fixed history gets a warning at the start' 'warn.*event=retention_ignored' "$(<node-0.log)"
