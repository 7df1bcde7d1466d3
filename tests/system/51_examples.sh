#!/usr/bin/env bash
# The manual is true: its examples run as they stand, one after the other on one cluster, and print what
# stands below them, stderr included; and it names every field of the status, every setting and every option.
. "$(dirname "$0")/lib.sh"
. "$here/lib_examples.sh"
shopt -s extglob
root=$here/../..

free_ports 3
{
    printf 'cluster\n    node\n'
    for i in 0 1 2; do printf '        n%d\n            http = "127.0.0.1:%d"\n' $((i + 1)) "${ports[$i]}"; done
    printf 'server\n    log\n        segment = 40M\n'
} >"$work/c.cfg"
for i in 0 1 2; do
    (cd "$work" && exec "$consens" server --config c.cfg --node "n$((i + 1))") >"$work/node-$i.log" 2>&1 &
    pids[i]=$!
done
until_true 20 all_ready
is "three nodes are ready" 0 $?
export CONSENS_CONFIG=$work/c.cfg

# As one types it. The status goes to stderr, where example() takes it out.
curl() { curl_as_on_terminal -w '%{stderr}[status %{http_code}]' "$@"; }
mkdir "$work/bin" && ln -s "$consens" "$work/bin/consens" && PATH=$work/bin:$PATH

# here_and_now TEXT: with the ports of this cluster.
here_and_now() {
    sed -e "s/:3000/:${ports[0]}/g; s/:4000/:${ports[1]}/g; s/:5000/:${ports[2]}/g" \
        -e "s/:23000/:$((ports[0] + 20000))/g; s,build/consens,$consens,g" <<<"$1"
}
# steady TEXT: without what differs from run to run: any node may be the first leader, and a node that has not
# heard the leader for a moment names none.
steady() { tr -d '\r' <<<"$1" | sed -e '/^Consens-Leader: n[123]$/d' -e 's/^\(Consens-Lag-Ms:\) [0-9]*$/\1 N/' \
    -e 's/^\(Date:\) ..., .. ... .... ..:..:.. GMT$/\1 now/' -e 's/\(already ran at\) 20.*/\1 TIME/'; }

# example COMMAND EXPECTED. A refused request (503) changed nothing: it is sent again for a while.
example() {
    local wanted all got deadline=$(($(now_ms) + 10000))
    wanted=$(steady "$2")
    while :; do
        all=$(cd "$work" && eval "$(here_and_now "$1")" 2>&1)
        got=$(steady "$(sed 's/\[status [0-9]*\]//g' <<<"$all")")
        [ "$got" != "$wanted" ] && [[ $all == *'[status 503]'* ]] && [ "$(now_ms)" -lt $deadline ] || break
    done
    is "$1" "$wanted" "$got"
}

# examples PAGE: what follows `$ ` in its blocks. Other tests start and remove nodes.
examples() {
    local line command='' expected='' is_inside='' count=0
    while IFS= read -r line; do
        if [[ $line == '```'* || ($is_inside && $line == '$ '*) ]]; then
            case $command in
            '' | *build/consens\ @(dev|server|member\ rm)*) ;;
            *) example "$command" "${expected%$'\n'}" && count=$((count + 1)) ;;
            esac
            command='' expected=''
        fi
        case $line in
        '```'*) [ "$is_inside" ] && is_inside='' || is_inside=1 ;;
        '$ '*) command=${line#'$ '} ;;
        *) expected+=$line$'\n' ;;
        esac
    done < <(sed '/^```console$/,/^```$/d' "$root/$1") # those need a secure cluster
    is "$1 has examples" yes "$([ $count -ge 5 ] && echo yes)"
}
examples config/docs/http.md # on a new cluster: it shows revisions
examples config/docs/admin-api.md
examples config/docs/recipes.md

program=$(sed -n '/^```python$/,/^```$/{/^```$/q;/^```/!p}' "$root/config/docs/protocol.md")
is "the example of protocol.md" "$(sed -n 's/.*# \(\[.*\]\)$/\1/p' <<<"$program" | tr -s 0-9 N)" \
    "$(/usr/bin/python3 -c "$(here_and_now "$program")" 2>&1 | tr -s 0-9 N)"
is "its table of operations" "25 requests" "$(/usr/bin/python3 "$here/protocol_examples.py" \
    "$root/config/docs/protocol.md" "tcp://127.0.0.1:$((ports[0] + 20000))" "n$(($(find_leader) + 1))" 2>&1)"

# lacks PAGE WORD...: those that the page does not have between backquotes.
lacks() {
    local word
    for word in "${@:2}"; do grep -qE "\`([^\`]*[^a-z_-])?$word([^a-z_-][^\`]*)?\`" "$root/$1" || echo "$word"; done
}
mapfile -t fields < <(command curl -sS "$(url 0)/-/status" | python3 -c 'import json, sys; print("\n".join(json.load(sys.stdin)))')
is "there are fields" yes "$([ ${#fields[@]} -gt 20 ] && echo yes)"
is "openapi.json explains every field of the status" '' "$(python3 -c '
import json, sys
schemas = json.load(open(sys.argv[1]))["components"]["schemas"]
for name in sys.argv[2:]:
    field = schemas["Status"]["properties"].get(name, {})
    if "description" not in schemas.get(field.get("$ref", "").split("/")[-1], field):
        print(name)' "$root/src/front/rest/openapi.json" "${fields[@]}" 2>&1)"

mapfile -t settings < <("$consens" config show | sed -n 's/^ *\([a-z-]*\) = .*/\1/p' | sort -u)
is "there are settings" yes "$([ ${#settings[@]} -gt 10 ] && echo yes)"
is "config/docs/settings.md explains every setting" '' "$(lacks config/docs/settings.md "${settings[@]}")"
mapfile -t options < <("$consens" help server | grep -oE -- '--[a-z-]+|\b(CONSENS_[A-Z]+|PORT|CLUSTER|JOIN)\b' | sort -u)
is "there are options" yes "$([ ${#options[@]} -gt 10 ] && echo yes)"
is "and every option and variable" '' "$(lacks config/docs/settings.md "${options[@]}")"
