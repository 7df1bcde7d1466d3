#!/usr/bin/env bash
# `consens dev --port 0` as a test suite uses it: dev_for_tests.py, and the fixture of testing-applications.md as written.
# needs: root
[ -n "${IS_ISOLATED:-}" ] || IS_ISOLATED=1 exec unshare --net bash "$0"
ip link set lo up
# So few ports that an unreserved one would soon be chosen twice. None has room for a port 20000 higher.
echo '50000 50399' >/proc/sys/net/ipv4/ip_local_port_range
echo 0 >/proc/sys/net/ipv4/tcp_max_tw_buckets
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
cd "$work" || exit 1
mkdir bin && ln -s "$consens" bin/consens
awk '/^```/ { inside = /python/; next } inside' "$here/../../config/docs/testing-applications.md" >manual.py

for file in manual.py "$here/commands/dev_for_tests.py"; do
    PATH=$work/bin:$PATH TMPDIR=$work timeout 200 /usr/bin/python3 -B -m pytest -q -p no:cacheprovider "$file"
    is "pytest passes ${file##*/}" 0 $?
done
is 'the fixture leaves no directory' '' "$(compgen -G 'consens-dev*')"
