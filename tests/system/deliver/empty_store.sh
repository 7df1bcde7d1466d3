#!/usr/bin/env bash
# sync and env keep what they have delivered when the store has lost its keys, but follow deletions.
# shellcheck disable=SC2016,SC2119 # other shells expand these; the node needs no settings
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/deliver/lib_deliver.sh
. "$here/deliver/lib_deliver.sh"
one_node
start_node() { start 0 && until_true 20 all_ready; }
lose_data() { kill_nine 0 && rm -r "consens-data-${ports[0]}" && start_node; }
overtake() { for i in $(seq "$1"); do set_key other "$i"; done; }
have_warned() { [ "$(cat sync.log env.log | grep -c 'has gone back.*restart this command')" = "$1" ]; }
has_delivered() { [ "$(cat reloads starts 2>/dev/null | xargs)" = "$1 $1" ]; }

overtake 3
set_key app/A 1
background sync.log sync app/ d -- sh -c 'echo "=$(cat d/A 2>/dev/null)" >>reloads'
CONSENS_ENDPOINTS=$(url 0) background env.log env app/ --restart -- sh -c 'echo "=${A-}" >>starts; exec sleep 300'
soon 'both deliver' has_delivered '=1'

lose_data
soon 'both warn of an empty store' have_warned 2
overtake 6
kill_nine 0
start_node
touch d/added
soon 'the directory is still repaired' test ! -e d/added
is 'the files stay after the store has overtaken the old revision and restarted' 1 "$(cat d/A)"
set_key app/A 2
soon 'a new key is the next delivery' has_delivered '=1 =2'
consens del app/A --quiet
soon 'its deletion is delivered' has_delivered '=1 =2 ='

set_key app/A 3
until_true 30 has_delivered '=1 =2 = =3'
kill -STOP "${helpers[@]}"
lose_data
overtake 15
kill -CONT "${helpers[@]}"
soon 'a store that has overtaken the revision unseen is recognized' have_warned 4
soon '... and nothing is delivered' has_delivered '=1 =2 = =3'
job=${helpers[0]}
end_job TERM
consens sync app/ d --once 2>err
is 'a new command accepts the empty state' '0 ' "$? $(ls -A d/)"
