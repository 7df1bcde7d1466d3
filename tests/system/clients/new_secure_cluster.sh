#!/usr/bin/env bash
# A watch whose token may read only its key notices a new cluster. An export with a slow reader stays that of the old one.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/lib_secure.sh
. "$here/lib_secure.sh"
unset CONSENS_ENDPOINTS
cd "$work" || exit 1
root() { "$consens" "$@" --config consens.cfg >/dev/null; }
fill() { # color; a page of the export exceeds a pipe's buffer
    root token add app --from app.token --read color --partial
    root put color --text "$1"
    seq 1100 | sed "s/.*/{\"key\":\"k&\",\"value\":\"$1$(printf %02000d 0)\"}/" | root import
}

"$consens" token new >app.token
secure_cluster 1
fill red
CONSENS_DISCOVERY=off "$consens" watch color --since 0 --token-file app.token --ca ca.pem \
    --endpoints "tcp://127.0.0.1:$((ports[0] + 20000))" >seen 2>watch.log &
watch=$!
mkfifo lines
"$consens" export --config consens.cfg >lines 2>export.log &
exporter=$!
helpers+=("$watch" "$exporter")
exec 7<lines
read -r _ <&7
until_true 30 grep -q red seen

kill -STOP "$watch"
kill_nine 0 && rm -r consens-data && found_all
fill blue
kill -CONT "$watch"
until_true 30 grep -q blue seen
is 'the watch delivers the new value' 0 $?
is 'the export has no key of the new cluster' 0 "$(grep -c blue <&7)"
wait "$exporter"
is '... and succeeds' '0 ' "$? $(cat export.log)"
