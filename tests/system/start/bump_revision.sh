#!/usr/bin/env bash
# server/bump-revision, or a command's flag, chooses the jump of a restore or recovery. Without it, the clock does.
# needs: more time (test_etcdfile_import checks a chosen jump)
# shellcheck source=tests/system/restores/lib.sh
. "$(dirname "$0")/../restores/lib.sh"
force() { "$consens" recover --force --config c.cfg --data d --node n0 2>&1; }
end() { for i in "$@"; do kill_nine "$i"; done; } 2>/dev/null
has_jumped() { # WHAT, node, PATTERN of the next revision
    until_true 30 is_ready "$2"
    like "$1" "^1 $3\$" "$(get_until "$2" first) $(write "$2" key value)"
}

export CONSENS_BUMP_REVISION=1000000
for i in 0 1 2; do begin $i; done
until_true 30 all_ready
write 0 first 1 >out
has_jumped 'a new cluster ignores the setting' 0 .
insist "$(url 0)/-/snapshot" -o backup >out
await_disks 0
end 0 1 2
like 'the value must be a number' 'expected a whole number' "$(CONSENS_BUMP_REVISION=1e9 force)"
like '... that keeps revisions exact' 'at most .* Nothing was changed' "$(CONSENS_BUMP_REVISION=18446744073709551615 force)"
force >out
begin 0
has_jumped 'recover --force takes it' 0 100000.
begin 1
logs '... and an old member knows the successor' 1 'cluster was recovered'
end 0 1

rm -r d
for i in 0 1 2; do CONSENS_JOIN=only begin $i; done
bootstrap_cluster --config c.cfg --from backup --bump-revision 3000
has_jumped 'bootstrap --from takes its flag' 0 300.
await_disks 0
end 0 1 2
rm -r d/n1 d/n2
for i in 0 1 2; do CONSENS_JOIN=only begin $i; done
bootstrap_cluster --config c.cfg --from-node n0
has_jumped 'bootstrap ignores a setting that was left in' 1 '[0-9]{13,14}'
end 0 1 2
restore 1 backup
restore 2 backup --bump-revision 5000
like 'snapshot restore takes it, unless it has the flag' 'n1: revision 100000.,.*n2: revision 500.,' "$(xargs <restores.log)"

unset CONSENS_BUMP_REVISION
force >out
begin 0
has_jumped 'the default follows the clock' 0 '[0-9]{13,14}'
