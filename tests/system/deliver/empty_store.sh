#!/usr/bin/env bash
# sync and env deliver no configuration that is missing or incomplete, and never the whole store unasked.
# shellcheck disable=SC2016,SC2119 # other shells expand these; the node needs no settings
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/deliver/lib_deliver.sh
. "$here/deliver/lib_deliver.sh"
one_node
exits() { consens "$@" 2>err; echo $?; }
has_delivered() { [ "$(cat reloads starts 2>/dev/null | xargs)" = "$1 $1" ]; }
have_said() { [ "$(cat sync.log env.log | grep -c -- "$1")" = 2 ]; }
follow() {
    rm -f reloads starts
    background sync.log sync app/ d "$@" -- sh -c 'echo "=$(cat d/A 2>/dev/null)" >>reloads'
    syncer=$job
    CONSENS_ENDPOINTS=$(url 0) background env.log env app/ --restart "$@" -- sh -c 'echo "=${A-}" >>starts; exec sleep 300'
}

# ---- one run
set_key web/a 1
set_key folders/sub/ ''
consens sync web/ conf --once
for prefix in wbe/ folders/; do
    like "$prefix: sync fails" '^1 .*no key begins with.*--allow-empty' "$(exits sync $prefix conf --once -- touch ran) $(cat err)"
    is '... and so does env, after --wait' 1 "$(exits env $prefix --wait 200ms -- touch ran)"
done
for prefix in '' / we.; do
    is "the prefix \"$prefix\" is refused" '2 2' "$(exits sync "$prefix" conf --once) $(exits env "$prefix" -- touch ran)"
done
set_key web/a 2
set_key web/..9 1
like 'an invalid key stops sync' '^3 .*"web/..9".*--skip-invalid' "$(exits sync web/ conf --once -- touch ran) $(paste -s err)"
set_key web/9 1
is '... and env' 3 "$(exits env web/ -- touch ran)"
is 'none of these has changed a file or run a command' 1 "$(cat conf/a)$(find . -name ran)"
is '--skip-invalid delivers the other keys' '0 2 2' \
    "$(exits sync web conf --once --skip-invalid) $(cat conf/a) $(consens env web --skip-invalid -- printenv a 2>err)"
is '--all and --partial do as they say' '2 2' \
    "$(consens env '' --all -- printenv web_a) $(consens env we --partial -- printenv b_a)"
is '--allow-empty delivers nothing' '0 0 ./ran' \
    "$(exits sync wbe/ conf --once --allow-empty) $(exits env wbe/ --allow-empty -- touch ran) $(find . -name ran)$(ls conf)"

# ---- following
background once.log env app/ -- touch started
follow
soon 'both wait for the first key' have_said 'waiting until one does'
until_true 30 has once.log 'waiting until one does'
set_key app/A 1
soon '... and deliver it' has_delivered '=1'
soon '... as does env without --restart' test -e started
consens clear app/ >/dev/null 2>&1
soon 'both keep their delivery after a clear' have_said 'keeping the last delivery'
rm d/A
soon '... which is still repaired' has d/A 1
echo '{"then": [["put", "app/A", "2"], ["put", "app/../?", "1"]]}' | consens txn >/dev/null
soon '... and while a key is invalid' have_said 'nothing is delivered, because 1 of the keys'
is 'neither has run its command meanwhile' '=1 =1' "$(cat reloads starts | xargs)"
consens del 'app/../?' --quiet
soon 'its deletion lets the others through' has_delivered '=1 =2'
end_job TERM
job=$syncer
end_job TERM

is 'a lock in the prefix does not stop a delivery' '0 A job' \
    "$(exits lock app/job -- "$consens" sync app/ locked --once) $(cd locked && echo *)"

set_key app/A 3
follow --allow-empty
until_true 30 has_delivered '=3'
consens del app/A --quiet
soon 'with --allow-empty, the deletion of the last key is delivered' has_delivered '=3 ='
