#!/usr/bin/env bash
# The commands beside an installed secure node: what they say of its files, and that their advice works as printed.
# The test has its own /etc and network. A stand-in for sudo sets its variable.
# needs: root
[ -n "${is_inside:-}" ] || exec unshare --mount --net env is_inside=1 bash "$0"
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/lib_secure.sh
. "$here/lib_secure.sh"
unset CONSENS_FENCE CONSENS_ENDPOINTS
file=/etc/consens/consens.cfg
ip link set lo up && cd "$work" && chmod 755 . && mkdir -p bin etc/consens && install "$consens" bin/consens &&
    secure_init 3 && install -m 644 consens.cfg etc/consens && install -m 600 secret etc/consens &&
    mount -t overlay overlay -o "lowerdir=$work/etc:/etc" /etc || exit 1
# shellcheck disable=SC2016 # the stand-in's arguments
printf '#!/bin/sh\nSUDO_COMMAND="/usr/bin/$*" exec "$@"\n' >bin/sudo
chmod +x bin/sudo
export PATH=$work/bin:$PATH
found_all || exit 1

# gives CODE PATTERN COMMAND...: its exit code, and all that it prints, which stays in `out`.
gives() {
    "${@:3}" &>out
    local code=$?
    like "${*:3}" "^$1: .*$2" "$code: $(paste -sd' ' out)"
}
# follows PATTERN COMMAND: runs the first such command in `out`, without any variable.
follows() { gives 0 "$1" env -i PATH="$PATH" bash -c "$(grep -oP -m 1 "(^  |[\"\`])\K(sudo )?consens $2[^\"\`]*" out || echo false)"; }
on_terminal() { /usr/bin/python3 -uS "$here/terminal.py" show "$@"; }
as_nobody() { setpriv --reuid 65534 --regid 65534 --clear-groups consens "$@"; }

# ---- the installed file
gives 0 "$file was not read.*environment: ok" sudo consens config check
follows 'ok, 3 nodes' config
is '... and then has no remark' 1 "$(wc -l <out)"
gives 0 "$file was not read" consens config show
follows n3 config
is 'the remark is not in the result' 'environment: ok, 1 node' "$(consens config check 2>out)"
gives 1 not_found consens get k # the installed cluster responds
gives 4 'that default endpoint' env CONSENS_SYSCONFDIR="$work/none" consens get k --timeout 500ms

# ---- options first, and endpoints without a scheme
node=localhost:${ports[0]}
(umask 077 && mkdir backups && consens --config $file token add ops --admin >"o p's")
gives 0 created consens --endpoints "$node" --token-file "o p's" put k v
gives 0 v env CONSENS_ENDPOINTS="127.0.0.1:1,$node" consens --secret secret get k
gives 0 '' consens --endpoints="$node" --secret secret snapshot save saved
gives 0 '' consens --endpoints "$node" ready
gives 0 'node: n1' consens --endpoints "$node" --secret secret status

# ---- without sudo
install -m 644 "o p's" public
for words in "status --config $file" "ca --config $file" "token root --config $file" "config check $file" \
    'snapshot verify saved' 'ls --token-file secret' 'ls --config secret' 'export --from saved' \
    "export --from backups --config $file --token-file public"; do
    # shellcheck disable=SC2086 # several words
    as_nobody $words 2>&1 | cat >out
    is "$words advises sudo, and not chown" sudo "$(grep -oE 'sudo|chown' out)"
done

# ---- advised commands
gives 2 '.sudo consens member ls' sudo consens status --node n9 --config $file
follows n3 member
CONSENS_ENDPOINTS=$node gives 2 'consens member ls' consens status --node n9 --token-file "o p's"
follows n3 member
for wrapper in 'env LANG=C' 'timeout 60'; do
    # shellcheck disable=SC2086 # several words
    gives 2 '.sudo consens member ls' sudo $wrapper consens status --node n9 --config $file
done
SUDO_COMMAND='/usr/bin/su consens' gives 2 '["`]consens member ls' consens status --node n9 --config $file
gives 2 'member ls .* --token-file FILE' consens status --node n9 --endpoints "$node" --token-file <(cat "o p's")
gives 2 'member ls .* --token-file FILE' consens status --node n9 --endpoints "$node" --token-file /dev/stdin <"o p's"
CONSENS_TOKEN=$root_token gives 2 "\"consens whoami --endpoints $node\"" consens token rm "$root_token" --endpoints "$node"
kill_nine 1
start 1 --durability none
relays() { on_terminal sudo consens status --all --config $file >out && grep -q 'sudo consens status --node n2' out; }
until_true 30 relays
follows 'node: n2' status
advice() { sudo consens status "$@" --config $file | grep 'For details'; }
like 'advice in a pipe names the cluster too' "run .sudo consens status --node n2 --config $file.$" "$(until_true 30 advice)"
like 'JSON has the words of the node' 'run .consens status --node n2."' "$(until_true 30 advice --json)"
for i in 0 1 2; do kill_nine $i; done # a recovery is refused beside a quorum
gives 0 'sudo consens snapshot restore' on_terminal sudo consens recover rescued --config consens.cfg --node n3
follows 'cluster of one' 'recover --force'

gives 0 'Run nodes: +server .*keys: +get .*Settings and help: +config .*config/docs/README.md in the source tree' consens help
