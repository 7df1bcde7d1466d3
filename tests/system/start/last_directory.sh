#!/usr/bin/env bash
# A loopback node without a secret founds by itself, but serves no empty store in place of its data.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
cd "$work" && mkdir home a b c d || exit 1
export HOME=$work/home CONSENS_LOG_SEGMENT=40M
unset XDG_STATE_HOME
free_ports 1
export CONSENS_HTTP=127.0.0.1:${ports[0]}
note=$HOME/.local/state/consens/last-directory/$CONSENS_HTTP

serve() { spawn_node 0 env -C "$1" "$consens" server "${@:2}" && until_true 30 is_ready 0; } # directory, options
halt() { await_disks 0 && kill_nine 0; }
refusal() { timeout 30 env -C "$1" "$consens" server "${@:2}" 2>&1 | tail -n 1; }

serve b
put_until 0 k v >out
like 'a second node fails on the port' 'in use' "$(refusal d)"
halt
advice="data in $work/b/consens-data.* --data $work/b/consens-data\. .*delete the note $note"
like 'another working directory is refused' "$advice" "$(refusal c)"
is '... and stays empty' '' "$(ls c)"

serve c --data "$work/b/consens-data"
is 'the advised path serves the data' v "$(get_until 0 k)"
halt
rm "$note" && serve c
is 'without the note, the store is empty' 404 "$(code "$(url 0)/k")"
put_until 0 k other >out && halt && serve b
is 'a directory with writes is always served' v "$(get_until 0 k)"
halt
serve b --data store1
is 'a different path gives an empty store' 404 "$(code "$(url 0)/k")"
put_until 0 k one >out && halt
like '... which is not forgotten without --data' "data in $work/b/store1" "$(refusal a)"
HOME=$work/missing serve a
is 'a missing home stops no node, and is not created' '404 ' "$(code "$(url 0)/k") $(ls -d missing 2>/dev/null)"
