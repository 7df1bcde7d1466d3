#!/usr/bin/env bash
# What move-from-etcd.md says under "Limits of an in-place migration" holds, and its remedies work.
# needs: tools
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/swap/lib_takeover.sh
. "$here/swap/lib_takeover.sh"

put_large() { head -c 1900000 /dev/zero | tr '\0' x | ctl 0 put large 2>&1; }

flags=(--max-request-bytes 10485760)
begin 1 && put_large >/dev/null && ctl 0 snapshot save etcd.db &>/dev/null || exit 1
like 'verify finds a value above the limit' 'does not fit: .*: large' "$("$consens" snapshot verify etcd.db 2>&1)"
stop
like 'the swap is refused with the raised limit' '^2 .*max-request-bytes is 10485760.*files are unchanged' "$(refusal consens 0)"
flags=()
like '... and without it, with the key and the limit' '^2 .*the value of "large" has 1900000 bytes, and the limit is 1572864' \
    "$(refusal consens 0)"
all_as etcd && ctl 0 del large >/dev/null && ctl 0 put a 2 >/dev/null && ctl 0 put a 3 >/dev/null || exit 1
stop
all_as consens
is '... and succeeds once etcd has deleted it' 3 "$(ctl 0 get a --print-value-only)"
stop
all_as consens --max-request-bytes 10485760
like 'later, max-request-bytes raises no limit' 'request is too large' "$(put_large)"
like 'a watcher that missed changes must list again' compacted "$(timeout 20 etcdctl --endpoints "$(url 0)" watch a --rev 3 2>&1)"
is "installers find neither etcd's database nor its WAL" '' "$(ls -d d0/member/{snap/db,wal} 2>/dev/null)"

ctl 0 put a 4 >/dev/null
stop
"$consens" recover rescued.snap --data-dir d0 &>node-recover.log &&
    "$consens" snapshot convert rescued.snap rescued.db &>>node-recover.log &&
    restore rescued.db 0 && rm -r d0 && mv restored d0 && all_as consens
is "a stopped node yields a snapshot for an installer's recovery" 4 "$(ctl 0 get a --print-value-only)"
is '... whose revisions do not repeat' true "$(ctl 0 get a -w json | jq '.header.revision > .kvs[0].mod_revision + 1e9')"
