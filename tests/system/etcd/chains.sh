#!/usr/bin/env bash
# A node that starts as etcd admits the same generated chains of client certificates as etcd, except weak keys.
# CHAINS is their number, up to 1000. OLD may name an earlier release, whose clients must stay admitted.
# needs: tools
. "$(dirname "$0")/../lib.sh"
with_threads 4
chains=$(realpath "$(dirname "$0")/chains.py")
cd "$work" && /usr/bin/python3 "$chains" make "${CHAINS:-120}" || exit 1
free_ports 6
ctl() { etcdctl --endpoints "https://127.0.0.1:${ports[$1]}" --insecure-skip-tls-verify --cert 0.pem --key 0.pem "${@:2}"; }
answers() { curl -sk -m 5 --cert 0.pem -o /dev/null "https://127.0.0.1:${ports[$1]}/version"; }
run() { # node, command
    local url=https://127.0.0.1:${ports[$1]}
    spawn_with_new_log "$1" "${@:2}" --data-dir "data$1" --listen-client-urls "$url" --advertise-client-urls "$url" \
        --listen-peer-urls "http://127.0.0.1:${ports[$1 + 3]}" --cert-file 0.pem --key-file 0.pem \
        --trusted-ca-file ca.pem --client-cert-auth --client-crl-file crl.der
    until_true 30 answers "$1" || exit 1
}
run 0 "$consens" etcd
run 1 etcd
[ -z "${OLD:-}" ] || run 2 "$OLD" etcd
/usr/bin/python3 "$chains" compare "${ports[@]:0:${#pids[@]}}" >report
like "the verdicts agree ($(tail -n 1 report))" '^admitted: [1-9]' "$(xargs <report)"

for command in 'user add root:p' 'user add john.doe:p' 'role add root' 'user grant-role root root' \
    'user grant-role john.doe root' 'auth enable'; do
    read -ra words <<<"$command"
    ctl 0 "${words[@]}" >/dev/null || exit 1
done
is 'the last of two CNs names the user' OK "$(ctl 0 put k v 2>&1)"
