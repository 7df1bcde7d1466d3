#!/usr/bin/env bash
# `apply` of a directory: the preview, the write and its undo, the way back through `sync`, and each likely mistake.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/apply/lib_apply.sh
. "$here/apply/lib_apply.sh"
one_node CONSENS_LIMITS_HISTORY=8M
clean='0 0 to create, 0 to update, 0 to delete, 0 to skip. Nothing is written without --yes'

# ---- the preview, the write and the undo
files conf a=1 db/password=hunter2 old=gone keep=1
is 'the first write creates the keys' '0 create app/a|create app/db/password|create app/keep|create app/old|4 created, 0 updated, 0 deleted, 0 skipped' \
    "$(run app/ conf --yes)"
is '... in one revision' 1 "$(revision)"
is 'there is no drift then' "$clean" "$(run app/ conf --exit-code)"
files conf db/password=swordfish new=1 && rm conf/old
is 'drift has exit code 1' '1 update app/db/password|create app/new|delete app/old|1 to create, 1 to update, 1 to delete, 0 to skip. Nothing is written without --yes' \
    "$(run app/ conf --exit-code)"
is 'JSON has no value either' '0 {"action":"update","key":"app/db/password","reason":null}' "$(run app/ conf --json | cut -d'|' -f1)"
like '--values shows them' '^0 update app/db/password: "hunter2" -> "swordfish"' "$(run app/ conf --values)"
consens put other 1 --quiet
is 'the printed command writes the change, despite a write elsewhere' '1 created, 1 updated, 1 deleted, 0 skipped' "$(follow | tail -n 1)"
is 'its printed undo takes it back' '1 created, 1 updated, 1 deleted, 0 skipped hunter2' "$(follow) $(consens get app/db/password)"

# ---- no preview shows a value unasked
on_terminal() { /usr/bin/python3 -uS "$here/terminal.py" show consens "$@"; }
count_values() { "$@" 2>&1 | grep -c 'hunter2\|swordfish'; }
for preview in 'apply app/ conf' 'rollback app/ --revision 3' 'undo 4'; do
    read -ra words <<<"$preview"
    is "$preview: not in a pipe, in JSON or on the terminal of CI, but with --values" '0 0 0 1 1' "$({
        count_values consens "${words[@]}"
        count_values consens "${words[@]}" --json
        CI=true count_values on_terminal "${words[@]}"
        count_values consens "${words[@]}" --values
        count_values consens "${words[@]}" --values --json
    } | xargs)"
done
is 'on a terminal, undo shows them and apply does not' '1 0' \
    "$(CI='' count_values on_terminal undo 4) $(CI='' count_values on_terminal apply app/ conf)"
like 'an error of import quotes no value' 'not JSON: invalid escape$' "$(consens import <<<'{"key":"k","value":"hunter2\q"}' 2>&1)"

# ---- the way back through sync
files odd 'a b=1' $'line\nbreak=1' $'\xff\e[2J=1' -rf=1 '%2F?#=1' .hidden=1 empty= d/..d=1 $'crlf=\xef\xbb\xbfa\r\n\r\n'
head -c 70000 /dev/urandom >odd/binary
cp -r odd plain && files odd .git/config=1 module/.git='gitdir: ..' && files odd module/a=1 && files plain module/a=1
like 'odd names are escaped' '^0 .*line\\nbreak.*\\xff\\x1b.*11 created' "$(run odd/ odd --yes)"
consens sync odd/ synced --once
is 'sync gives the same files, without .git' '' "$(diff -r plain synced/..data 2>&1)"
{ consens put odd/folder/ '' && consens put odd/beat 1 --ttl 1h; } >out
is 'a directory of sync has no drift, even under a lock' "${clean#0 }" \
    "$(consens lock odd/lock -- sh -c 'consens sync odd/ synced --once && consens apply odd/ synced --exit-code')"
consens sync odd/ synced --once
rm synced/empty synced/.hidden && files synced .hidden=2 added=1
like 'edits in it count' '^0 update odd/.hidden\|create odd/added\|delete odd/empty\|1 to' "$(run odd/ synced)"
files mounts/map/..2026_01_05_14_00_00.123 a=1 d/b=2
ln -s ..2026_01_05_14_00_00.123 mounts/map/..data && ln -s ..data/a ..data/d mounts/map/
like 'a volume of Kubernetes is read through its links' '^0 create k8s/map/a\|create k8s/map/d/b\|2 to' "$(run k8s/ mounts)"
ln -sfn ../../conf mounts/map/..data
refused '... unless they lead elsewhere' 2 'mounts/map/' k8s/ mounts

# ---- keys that are not the directory's
run app/ conf --yes >out
is 'a lock is no drift' "$clean" "$(consens lock app/lock -- consens apply app/ conf --exit-code | sed 's/^/0 /')"
consens put app/beat 1 --ttl 1h --quiet && files conf a=2
is 'a key with a TTL stays' '0 update app/a|0 created, 1 updated, 0 deleted, 0 skipped 1' "$(run app/ conf --yes) $(consens get app/beat)"
files conf beat=2 a=3
refused 'a file does not replace it' 3 '1 key would be skipped' app/ conf
rm conf/beat
for owned in app/member far; do
    { consens put app/owner 1 && consens put $owned 1 --owner app/owner; } >out
    refused "the owner of $owned is not deleted" 3 'would be skipped' app/ conf
    consens del app/owner --quiet
done
{ consens put app/x//y 1 && consens put app/db 1; } >out
refused 'keys that cannot be files are not deleted unasked' 2 'cannot be files' app/ conf
like '--skip-invalid keeps them' '^0 update app/a\|0 created, 1 updated, 0 deleted' "$(run app/ conf --skip-invalid --yes)"
like '--force deletes them' '^0 delete app/db\|delete app/x//y' "$(run app/ conf --force --yes)"
rm -r conf/db conf/a && files conf db=1 a/b=1
like 'files and directories can swap' '2 created, 0 updated, 2 deleted' "$(run app/ conf --yes)"

# ---- mistakes
refused 'an unset prefix' 2 'variable were unset' '' conf
refused 'an unset part of it' 2 'variable were unset' app// conf
refused 'a prefix without its slash' 2 'does not end in' app conf
refused 'an unset directory' 2 'variable were unset' app/ ''
refused '... with a slash' 2 'variable were unset' app/ /
refused '... without quotes' 2 'expected a prefix and then a directory' app/
refused 'a missing directory' 2 'No such file' app/ missing
refused 'a file as the directory' 2 'Not a directory' app/ conf/keep
mkdir app nothing
refused 'swapped arguments' 2 swapped ./conf/ app/
refused '... that are both directories' 2 swapped conf/ app/
refused 'an empty directory' 2 'source is empty' app/ nothing
refused 'a wrong directory' 2 'deletes most keys' app/ plain
is '... whose preview fails, and prints no command' '2 0' "$(run app/ plain | cut -c1) $(grep -c -e --yes err)"
refused '--exit-code' 2 'only compares' app/ conf --exit-code
refused '--revision for --if-revision' 2 'use --if-revision' app/ conf --revision 1
refused 'an unset revision' 2 'if-revision' app/ conf --if-revision ''
mkfifo conf/bad
refused 'a FIFO' 2 '"conf/bad" is neither' app/ conf
ln -sf ../plain/empty conf/bad
refused 'a link' 2 'symbolic link' app/ conf
rm conf/bad && files conf ..bad=1
refused 'a name that sync refuses' 2 'could not be delivered' app/ conf
rm conf/..bad && truncate -s 2M conf/bad
refused 'a huge file' 2 'larger than any value' app/ conf
rm conf/bad
# Root reads any file, unless it gives up its capabilities.
# shellcheck disable=SC2317 # run() calls it
((EUID != 0)) || consens() { setpriv --bounding-set=-all --inh-caps=-all "$consens" "$@"; }
for change in '0 conf/keep' '0 conf/a' '444 conf/a'; do
    chmod "${change% *}" "${change#* }"
    refused "mode $change" 2 "\"${change#* }/?\" cannot be read: Permission denied" app/ conf
    chmod 755 "${change#* }"
done
unset -f consens
mv -- conf -conf && files ./-conf keep=2
run -- app/ -conf >out
is 'a directory with a dash survives in the printed command' 2 "$(follow >out && consens get app/keep)"

# ---- large changes
mkdir many && (cd many && seq 1001 | xargs touch)
refused 'more than one transaction' 2 'exceeds one transaction.*--split' many/ many
like '--split writes it' '1001 created' "$(run many/ many --split --yes)"
is '... and its undo takes all parts back' '0 created, 0 updated, 1001 deleted, 0 skipped' "$(follow)"
mkdir big && for name in a b c; do head -c 1000000 /dev/urandom >big/$name; done
refused 'more than 1.5 MiB' 2 'exceeds one transaction' big/ big
truncate -s 1200000 big/z
refused 'a split change with a value above the limit of the nodes' 2 too_large big/ big --split
rm big/z && run big/ big --split --yes >out && files small a=1 b=1 c=1
like 'large old values are replaced at once' '3 updated' "$(run big/ small --yes)"
follow >out
is '... and one undo brings them back' "$clean" "$(run big/ big --exit-code)"
for name in d e f g h i; do cp big/a big/$name && files small $name=1; done
run big/ big --split --yes >out
refused 'a change that the history could not take back' 2 'history cannot hold' big/ small
