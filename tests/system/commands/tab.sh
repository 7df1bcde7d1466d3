#!/usr/bin/env bash
# Tab completes keys in bash, zsh and fish. commands/files_and_text.sh has the completion of files.
# needs: tools
# shellcheck disable=SC2016,SC2088 # the typed lines are for other shells
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
cd "$work" && ln -s "$consens" consens && free_ports 2 || exit 1
export PATH=$work:$PATH HOME=$work TERM=xterm LC_ALL=C.UTF-8 HISTFILE=/dev/null INPUTRC=/dev/null
unset CONSENS_FENCE CONSENS_ENDPOINTS XDG_CONFIG_HOME XDG_DATA_HOME
node=tcp://127.0.0.1:$((ports[0] + 20000)) dead=tcp://127.0.0.1:$((ports[1] + 20000))
consens init "127.0.0.1:${ports[0]}" --data "$work/data" >out 2>&1
spawn_node 0 env CONSENS_LOG_SEGMENT=40M "$consens" server --config consens.cfg --node n1
bootstrap_cluster
consens ready --config consens.cfg --node n1 --wait 30s
is 'the node is ready' 0 $?
consens token add reader --read '' --all --config consens.cfg >reader.token 2>out
export CONSENS_ENDPOINTS=$node CONSENS_SECRET=$work/secret

for key in '~root' '=ls'; do # the only key, for an empty word
    consens put --quiet "$key" v
    for shell in bash zsh; do
        is "$shell quotes the start of $key" "$key" \
            "$(/usr/bin/python3 -S "$here/commands/keyboard.py" complete $shell $'consens get \t')"
    done
    consens del --quiet "$key"
done

odd=('a b' 'b$(touch ran)' 'c`touch ran`' "d'\"\\" 'e:f=g@h' 'f!!*?{1,2};&|>x#' 'grün' "h'")
for key in "${odd[@]/#/odd/}" app/db/host app/color $'line/a\ntouch ran' '~/home' '=ls' -dash %self; do
    consens put --quiet -- "$key" v
done
{ seq -f 'many/0%03g' 300 && echo many/1; } | sed 's/.*/{"key":"&","value":""}/' | consens import >out 2>&1

typed=() wanted=()
gives() { typed+=("${1//TAB/$'\t'}") wanted+=("$2"); } # LINE, the last word afterwards
gives 'consens get apTAB' app/
gives 'consens get apTABdTABTAB' app/db/host
gives 'consens put app/cTABblue' blue
gives 'consens put k apTAB' ap
gives 'consens get --timeout apTAB' ap
gives 'consens get --min-reTAB' --min-revision
gives 'consens undo 3 apTAB' app/
gives 'consens ls --after app/cTAB' app/color
gives 'consens ls --after=apTAB' --after=app/
gives 'consens get -- -dTAB' -dash
gives 'consens get line/TAB' line/
gives 'consens get many/TAB' many/
gives 'consens get \~TABhTAB' '~'/home
gives 'consens get \=TAB' =ls
gives 'consens get odd/a\ TAB' 'odd/a b'
gives 'consens get odd/e:f=TAB' 'odd/e:f=g@h'
for key in "${odd[@]}"; do
    for quote in '' '"' "'"; do gives "consens get ${quote}odd/${key:0:1}TAB" "odd/$key"; done
done
gives "consens get --endpoints $dead apTAB" ap
gives 'consens get --config ~/consens.cfg app/cTAB' app/color
gives 'consens get --token-file missing apTAB' ap
gives 'consens get --token-file $file 2>/dev/null app/cTAB' app/color
gives 'consens get --endpoints $(touch ran)x apTAB'$'\x01\x0b''ap' ap # Ctrl-K: it must not run afterwards
gives 'consens get --user nobody apTAB' ap
for shell in bash zsh fish; do
    assignment='; file=reader.token'
    [ $shell != fish ] || assignment='; set file reader.token'
    mapfile -t got < <(/usr/bin/python3 -S "$here/commands/keyboard.py" complete $shell "x$assignment" "${typed[@]}")
    for i in "${!typed[@]}"; do is "$shell: ${typed[i]//[[:cntrl:]]/^}" "${wanted[i]}" "${got[i + 1]-}"; done
done
is 'no shell has run a key or the line' '' "$(find . -name ran)"

offers() { printf '%s\0%s' "$1" "${2-}" | consens completion fish keys 2>/dev/null | paste -sd ' '; }
for command in get put del incr touch add clear ls watch apply sync env edit lock history erase export rollback \
    'apply a/ --from' 'put k v --owner' 'ls --owned-by' 'clear a --end' 'token add t --read' 'token add t --write'; do
    is "$command takes a key" 'app/color app/db/' "$(offers "consens $command app/")"
done
is 'no name is offered that fish would expand, or the command take for an option' '=ls app/ line/ many/ odd/' \
    "$(offers 'consens get ')"
is 'the command of a lock takes none' '' "$(offers 'consens lock l -- cat app/')"
is 'an option after the cursor counts' '' "$(offers 'consens get app/c' ' --token-file missing')"
is 'and so does an assignment' '' "$(offers 'CONSENS_TOKEN=wrong consens get app/c')"
is 'a dead first endpoint is passed over' app/color "$(offers "consens get --endpoints $dead,$node app/c")"
is 'the number of offers is bounded' 201 "$(offers 'consens get many/' | wc -w)"
kill -STOP "${pids[0]}"
began=$(now_ms)
is 'a frozen node offers nothing' '' "$(offers 'consens get app/')"
below '... long before the timeout of a command' 3000 $(($(now_ms) - began))
