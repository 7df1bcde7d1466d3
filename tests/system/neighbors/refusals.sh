#!/usr/bin/env bash
# needs: time; quicker: test_limits_shares.c
# A node that runs out of a resource refuses callers as refusals.txt records. That file explains ROWS and REWRITE.
# long refusals: ROWS='*'
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"

sample='streams/*/logins streams/grpc/certificate watches/grpc/token heartbeats/zeromq/password files/zeromq/none backups/json/none'
read -ra rows <<<"${ROWS:-$sample}"
ulimit -n "$(ulimit -Hn)"
free_ports 2
cd "$work" || exit 1
certify() { openssl req -x509 -newkey ec -pkeyopt group:P-256 -noenc -subj "/CN=$1" -keyout "$1.key" -out "$1.pem" "${@:2}" 2>out; }
certify ca
for name in node root leak app; do certify $name -CA ca.pem -CAkey ca.key -addext subjectAltName=IP:127.0.0.1; done
mkdir init && (cd init && "$consens" init localhost &>out) && mv init/secret .
while IFS='|' read -r what expected got; do
    is "$what" "$expected" "$got"
done < <(timeout 1100 /usr/bin/python3 -B "$here/neighbors/refusals.py" "$consens" "${ports[@]}" ${REWRITE:+--rewrite} "${rows[@]}" ||
    echo "refusals.py ends|0|$?")
