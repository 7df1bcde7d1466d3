#!/usr/bin/env bash
# A table that writes through offsets does not compile if a row names a field of another type.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
cd "$here/../.." || exit 1

compile() { "${CC:-gcc}" -std=c23 -D_POSIX_C_SOURCE=200809L -Iinclude -Isrc -I. -fsyntax-only "$1" 2>&1; }
refuses() { # FILE, a field in one of its rows, a field of another type
    is "$1 compiles" '' "$(compile "$1")"
    sed "0,/$2/s//$3/" "$1" >"$work/wrong.c"
    like "$3 does not" '_Generic|generic association' "$(compile "$work/wrong.c")"
}

refuses src/config/schema.c 'MILLIS(heartbeat_ms' 'MILLIS(log_interval_ms'
refuses src/config/schema.c 'OF_NODE(peer,' 'OF_NODE(line,'
refuses src/protocol/wire/peer_message.c 'U64(boot)' 'U64(from)'
refuses src/protocol/wire/client_response.c 'response, term,' 'response, is_replay,'
refuses src/cli/remote/remote_options.c '"json", is_json' '"json", text'
refuses loadtest/command_line.c 'U32(clients)' 'U32(rate)'
