#!/usr/bin/env bash
# The static program works without what Linux has gained since 4.18, and config/docs/install.md lists what it misses.
# shellcheck source=tests/deploy/lib_dist.sh
. "$(dirname "$0")/lib_dist.sh"
cd "$project" || exit 1
gcc -o "$work/old_kernel" tests/deploy/old_kernel.c || exit 1
traced=(strace -DfqqZ -A -o "$work/failures" "$work/old_kernel")

free_ports 1
printf '%s\n' cluster '    node' '        n1' "            http = 127.0.0.1:${ports[0]}" \
    server '    limits' '        history = 1G' >"$work/consens.cfg"
spawn_node 0 "${traced[@]}" "$consens" server --config "$work/consens.cfg" --data "$work/data"
passes 'a node starts' until_true 60 all_ready
head -c 30000 /dev/urandom >"$work/value"
is 'it takes enough writes for huge pages in the history' 1000 \
    "$(for _ in {1..1000}; do printf 'url = %s\nupload-file = %s\n' "$(url 0)/app/key" "$work/value"; done |
        curl -sS -m 60 -K - | grep -oE 'created|updated' | wc -l)"
"${traced[@]}" "$consens" sync app/ "$work/files" --once --endpoints "$(url 0)" -- true
passes 'a command reads the value' cmp "$work/value" "$work/files/key"
passes 'a backup is saved' "${traced[@]}" "$consens" snapshot save "$work/backup" --endpoints "$(url 0)"
passes '... and restored' "${traced[@]}" "$consens" snapshot restore "$work/backup" --data "$work/restored"
kill "${pids[0]}"
passes 'the node stops' wait "${pids[0]}"
is 'the manual lists the calls that failed' \
    "$(grep -E '\| [56]\.[0-9]' config/docs/install.md | cut -d '|' -f 2 | grep -oE '\w+' | sort | xargs)" \
    "$(grep -oP '^\d+ +\K\w+(?=\(.* ENOSYS)|MADV_\w+(?=.* EINVAL)|\bSO_\w+(?=.* ENOPROTOOPT)' "$work/failures" | sort -u | xargs)"

passes 'system tests of starts, connections, files and child processes' env CONSENS="$consens" "$work/old_kernel" \
    tests/tools/each.sh tests/system/{20_kill_nine,40_start_errors,http/https,75_backup,90_client_port,commands/jobs,deliver/sync}.sh
