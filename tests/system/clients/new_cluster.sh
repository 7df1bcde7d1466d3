#!/usr/bin/env bash
# Commands outlive their cluster. The new one has the same revisions and fencing tokens before they see it.
# shellcheck disable=SC2016,SC2119 # other shells expand these; the node needs no settings
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/deliver/lib_deliver.sh
. "$here/deliver/lib_deliver.sh"
one_node
data=consens-data-${ports[0]}
start_node() { start 0 && until_true 20 all_ready; }
has_ended() { ! kill -0 "$1" 2>/dev/null; }
ends_with() { # what, process, exit code
    local code=running
    if until_true 30 has_ended "$2"; then
        wait "$2"
        code=$?
    fi
    is "$1" "$3" "$code"
}

background lock.log lock guard --ttl 10m -- sh -c 'echo held >held; exec sleep 300'
lock=$job
until_true 30 has held held
set_key color red
set_key app/A 1
set_key same/A old
CONSENS_DISCOVERY=off background watch.log watch color --since 0 >seen
CONSENS_ENDPOINTS=$(url 0) background every.log watch color --since 1 --every >every
every=$job
background sync.log sync app/ d
background same.log sync same/ same
mkfifo saved
VISUAL='f() { echo open >open; read -r _ <saved; echo mine >"$1"; }; f' TMPDIR=$work background edit.log edit color
edit=$job
have_begun() { has seen red && has every red && has d/A 1 && has same/A old && has open open; }
soon 'all commands have seen the old cluster' have_begun

kill -STOP "${helpers[@]}"
kill_nine 0 && rm -r "$data" && start_node
consens put guard --text other --ttl 10m --quiet
set_key color blue
set_key app/A 2
set_key same/A new
consens del app/A --quiet
kill -CONT "${helpers[@]}"
echo >saved

soon 'a watch delivers the new value' has seen 'put color blue'
ends_with 'a watch of every change ends' "$every" 4
like '... and says why' 'changes_lost: another cluster' "$(cat every.log)"
ends_with 'lock ends its command' "$lock" 3
is '... and leaves the new holder alone' other "$(consens get guard)"
ends_with 'edit fails' "$edit" 4
is '... and overwrites nothing' blue "$(consens get color)"
soon 'sync delivers the new keys' has same/A new
soon '... but warns of an empty prefix' has sync.log 'no key begins with'
is '... and keeps those files' 1 "$(cat d/A)"

background lock.log lock kept --ttl 10m -- sh -c 'echo again >held; read -r _ <saved'
lock=$job
until_true 30 has held again
background every.log watch color --since 1 --every >every
set_key color green
until_true 30 has every green
consens snapshot save backup >/dev/null
kill_nine 0 && rm -r "$data"
PORT=${ports[0]} consens snapshot restore backup --bump-revision 0 >/dev/null
start_node
set_key color white
soon 'a watch of every change resumes after a restore without a jump' has every white
echo 1<>saved
ends_with '... and a lock is still held' "$lock" 0
