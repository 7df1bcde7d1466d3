#!/usr/bin/env bash
# The commands of config/docs/teams.md run as written, and a terminal shows what the page shows.
# SHOW=1 also prints each screen, to update the page.
# needs: tools
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
. "$here/lib_secure.sh"
page=$here/../../config/docs/teams.md
# A relay is the proxy, and the node advertises a closed client port, so the commands have only HTTPS.
{ read -r proxy_port && read -r closed_port; } < <(/usr/bin/python3 -S "$here/ports.py" $$ 2)
proxy=https://127.0.0.1:$proxy_port
secure_init 1
/usr/bin/python3 "$here/relay.py" "$work/relayed" 0 0 "$proxy_port:${ports[0]}" &
helpers+=($!)
CONSENS_CLIENT_ADVERTISE=127.0.0.1:$closed_port start 0
bootstrap_cluster --config consens.cfg --bump-revision 0 && until_true 30 curl -sfo /dev/null "$proxy/-/ready"
is 'the node is ready' 0 $?
cd "$work" || exit 1
mkdir bin steps && ln -s "$consens" bin/consens
unset "${!GIT_@}"
export PATH=$work/bin:$PATH HOME=$work TZ=UTC NO_COLOR=1 CONSENS_CONFIG=$work/consens.cfg

commit() { git -C origin add -A && git -C origin -c user.name=Ann -c user.email=ann@example.org commit -qm "$1"; }
git init -q -b main origin && mkdir -p origin/config/db
echo db1.example.org >origin/config/db/host
echo 20 >origin/config/pool-size
commit 'Add the configuration'
git config --global "url.$work/origin.insteadOf" https://git.example.org/pay.git

# The page's command N goes to the file steps/N.command, and its output to steps/N.expected.
awk '/^```/ { inside = !inside; next }
    inside && /^\$ / { at = "steps/" ++count; print substr($0, 3) >(at ".command"); printf "" >(at ".expected"); next }
    inside { print >(at ".expected") }' "$page"

# screen FILE: what stays on the screen, with the page's addresses.
screen() { sed -E "s/\r$//; s/.*\r//; s,$proxy,https://kv.example.org,; s/@127.0.0.1/@192.0.2.9/" "$1"; }
# steady FILE: the same without what differs from run to run, which can also widen a column.
steady() { screen "$1" | sed -E 's/[0-9-]{10}T[0-9:]{8}Z/TIME/g; s/\b[0-9.]+ (ms|s|min|h|d)\b/AGE/g; s/ +/ /g'; }
run() { /usr/bin/python3 -S "$here/terminal.py" show bash -c "stty cols 160; $(<"$1.command")" >"$1.out" 2>&1; }
settles() { run "$1" && [ "$(steady "$1.out")" = "$(steady "$1.expected")" ]; }

for ((n = 1; n <= $(grep -c '^\$ ' "$page"); n++)); do
    step=steps/$n command=$(<"steps/$n.command")
    case $command in
    'export CONSENS_ENDPOINTS='*) # other machines have neither the configuration nor the secret
        unset CONSENS_CONFIG
        eval "${command/https:\/\/kv.example.org/$proxy}" &>"$step.out"
        ;;
    'export '*) eval "$command" &>"$step.out" ;;
    *'&')
        eval "$command" >node-sync.log 2>&1
        helpers+=($!)
        : >"$step.out"
        ;;
    'cat '*) until_true 10 settles "$step" ;; # the delivery takes a moment
    'git '*pull*) echo 0 >origin/config/pool-size && commit 'Save connections' && run "$step" ;;
    *) run "$step" ;;
    esac
    code=$?
    is "$command" "0 $(steady "$step.expected")" "$code $(steady "$step.out")"
    [ -z "${SHOW:-}" ] || { echo "\$ $command" && screen "$step.out"; } | sed 's/^/| /'
done
kill "${helpers[-1]}" && wait "${helpers[-1]}"
below 'the page is short' 700 "$(wc -w <"$page")"
