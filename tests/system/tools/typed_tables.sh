#!/usr/bin/env bash
# A table that writes through offsets does not compile if a row names a field of another type.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
cd "$here/../.." || exit 1

refuses() { # FILE, a field in one of its rows, a field of another type
    local command
    read -ra command < <(/usr/bin/python3 -c '
import json, sys
entry = next(each for each in json.load(open("build/compile_commands.json")) if each["file"].endswith(sys.argv[1]))
words = entry.get("arguments") or entry["command"].split()
print(words[0], *(word for word in words if word.startswith(("-I", "-D", "-std", "-isystem"))))' "$1")
    "${command[@]}" -fsyntax-only "$1" 2>"$work/out"
    is "$1 compiles" 0 $?
    sed "0,/$2/s//$3/" "$1" >"$work/wrong.c"
    like '... but not with the wrong field' '_Generic|generic association' "$("${command[@]}" -fsyntax-only "$work/wrong.c" 2>&1)"
}

refuses src/config/schema.c 'MILLIS(heartbeat_ms' 'MILLIS(log_interval_ms'
refuses src/config/schema.c 'OF_NODE(peer,' 'OF_NODE(line,'
refuses src/wire/peer_message.c 'U64(boot)' 'U64(from)'
refuses src/wire/client_response.c 'response, term,' 'response, is_replay,'
refuses src/cli/remote/remote_options.c '"json", is_json' '"json", text'
refuses loadtest/command_line.c 'U32(clients)' 'U32(rate)'
