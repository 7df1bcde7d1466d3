#!/usr/bin/env bash
# needs: tools
# When watches, long polls, connections or logins run out, the caller that holds most is refused first (B5).
# long shares: SHARES=''
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"

# SHARES chooses the cases of shares.py. `make check-release` runs them all.
read -ra cases <<<"${SHARES-connections long_polls logins logins_at_once one_user top}"
ulimit -n "$(ulimit -Hn)"
free_ports 2
cd "$work" || exit 1
openssl req -x509 -newkey ec -pkeyopt group:P-256 -noenc -subj /CN=node -addext subjectAltName=IP:127.0.0.1 \
    -keyout node.key -out node.pem 2>/dev/null
while IFS='|' read -r what expected got; do
    is "$what" "$expected" "$got"
done < <(timeout 280 /usr/bin/python3 "$here/neighbors/shares.py" "$consens" "${ports[@]}" "${cases[@]}" ||
    echo "shares.py ends|0|$?")
