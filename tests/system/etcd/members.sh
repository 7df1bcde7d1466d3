#!/usr/bin/env bash
# Nodes that start as etcd grow, move and shrink by etcdctl's member commands, as installers run them.
# needs: tools
. "$(dirname "$0")/../lib.sh"
with_threads 4
. "$here/etcd/lib_members.sh"
free_ports 4

run 0 new "$(list_of 0)"
until_true 30 quietly 0 put a 1

# ---- a reservation ----
like 'an invalid URL' 'given member URLs are invalid' "$(post 0 cluster/member/add '{"peerURLs":["http://b"]}')"
like 'a URL in use' 'Peer URLs already exists' "$(ctl 0 member add x --peer-urls "$(peer 0)")"
like 'another scheme' 'init --secret' "$(ctl 0 member add x --peer-urls https://b:1)"
like 'an unknown id' 'member not found' "$(ctl 0 member update 5 --peer-urls http://b:1)"
quietly 0 member add x --peer-urls "$(spare 3),http://b:1"
like 'it is listed verbatim' ", unstarted, , $(spare 3),http://b:1, , false" "$(ctl 0 member list)"
is 'it stops nothing' OK "$(ctl 0 put a 2)"

# ---- a voter, a learner, and a node that nobody has added ----
run 3 existing "$(list_of 0 3)"
run 1 existing "$(add 0 1)"
list=$(add 0 2 --learner)
learner=$(id_of 0 2)
like 'a second learner' 'too many learner members' "$(ctl 0 member add x --learner --peer-urls http://c:1)"
like 'an early promotion' 'in sync with leader' "$(ctl 0 member promote "$learner")"
run 2 existing "$list"
until_true 30 is_listed 0 1 && until_true 30 is_listed 0 2 true
is 'both start' 0 $?
until_true 30 quietly 1 member promote "$learner"
like 'the learner is promoted, once' 'can only promote a learner member$' "$(ctl 2 member promote "$learner")"
like 'its header has its id' ", $learner, " "$(ctl 2 endpoint status)"
like 'so have its metrics' "server_id=\"$learner\"" "$(curl -sS "$(url 2)/metrics")"
like 'the reservation is removed' removed "$(ctl 1 member remove "$(ctl 1 member list | grep unstarted | cut -d, -f1)")"

# ---- a move while the member is down, with its old initial-advertise-peer-urls ----
kill_nine 2
like 'update' updated "$(ctl 1 member update "$learner" --peer-urls "$(spare 2)")"
run 2 existing "$list" --listen-peer-urls "$(spare 2)"
until_true 40 quietly 2 put a 3
is 'the others reach it' 0 $?

ending 3
like 'the stranger is told the command' "^exit 1 .*etcdctl member add m3 --peer-urls=$(peer 3)" "$ended"

# ---- the asked member leaves ----
like 'it removes itself' removed "$(ctl 0 member remove "$(id_of 0 0)")"
ending 0
like 'and stops' '^exit 0 .*was removed' "$ended"
like 'its URL is free at once' "m0=$(peer 0)" "$(add 1 0)"
