#!/usr/bin/env bash
# Three secure nodes, through HTTPS and CURVE: nothing leaks from one prefix to another, a revocation
# ends watches and waits on every node, and the logs have the audit lines but no secret.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/lib_secure.sh
. "$here/lib_secure.sh"

secure_init 3
printf 'server\n    log\n        audit = 1\n' >>"$work/consens.cfg"
found_all
is "the cluster is ready" 0 $?

ROOT_TOKEN=$root_token /usr/bin/python3 "$here/access/rights.py" "$work/ca.pem" "${ports[@]}"
is "rights.py" 0 $?

logged() { grep -qE -- "$1" "$work"/node-*.log; }
for line in \
    'event=audit user=root address=127.0.0.1 operation=token_add key="web-https" result=created' \
    'event=audit user=root address=127.0.0.1 operation=token_rm key="web-curve" result=deleted' \
    'event=audit user=web-curve address=127.0.0.1 operation=put key="web/once" result=' \
    'event=refused user=web-https address=127.0.0.1 operation=get key="db/password" result=forbidden'; do
    until_true 10 logged "$line"
    is "logged: $line" 0 $?
done
is "no log has a value, a token or a hash" "" \
    "$(grep -hE 'hunter2|cs1_|[0-9a-f]{64}' "$work"/node-*.log)"
