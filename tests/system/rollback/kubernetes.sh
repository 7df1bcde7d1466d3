#!/usr/bin/env bash
# Whatever writes on a user's behalf gives each object of Kubernetes its own revision, and other keys one for all (V16).
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
free_ports 1
start 0
until_true 30 all_ready
cd "$work" || exit 1
CONSENS_ENDPOINTS=$(url 0)
export CONSENS_ENDPOINTS
now() { curl -s "$(url 0)/-/status" | jq .revision; }
takes() { # WHAT REVISIONS COMMAND...
    local before
    before=$(now)
    "${@:3}" &>out
    is "$1" "0 $2" "$? $(($(now) - before))"
}
clear_all() { "$consens" clear "$prefix" --json | jq .revision; }
undo_by_http() {
    local after=''
    while after=$(curl -fsS -XPOST "$(url 0)/-/undo?revision=$1&yes${after:+&after=$after}" | jq -er '.after // empty'); do :; done
}

while read -r name revisions value; do
    prefix=/any/$name/
    mkdir "$name"
    for key in a b c; do printf '%b' "$value" >"$name/$key"; done
    [ "$revisions" = 1 ] || like "$name: apply needs --split" 'one object of Kubernetes.*--split' "$("$consens" apply "$prefix" "./$name" --yes 2>&1)"
    takes "$name: apply" "$revisions" "$consens" apply "$prefix" "./$name" --yes --split
    full=$(now)
    "$consens" export "$prefix" >keys.json
    takes "$name: undo" "$revisions" "$consens" undo "$(clear_all)" --yes
    takes "$name: POST /-/undo" "$revisions" undo_by_http "$(clear_all)"
    empty=$(clear_all)
    takes "$name: import" "$revisions" "$consens" import keys.json
    takes "$name: a rollback that deletes" "$revisions" "$consens" rollback "$prefix" --revision "$empty" --yes --force
    takes "$name: one that creates" "$revisions" "$consens" rollback "$prefix" --revision "$full" --yes
    rm "$name"/*
    takes "$name: an apply that deletes" "$revisions" "$consens" apply "$prefix" "./$name" --yes --split --force
done <<'END'
protobuf 3 k8s\0\n\x0f
encrypted 3 k8s:enc:aescbc:v1:key:\xff
custom 3 {"action":"allow","apiVersion":"example.org/v1","kind":"Widget","metadata":{"uid":"1"}}\n
json 3 {"kind":"Pod","apiVersion":"v1","metadata":{"uid":"1"}}\n
cbor 3 \xd9\xd9\xf7\xa2JapiVersion
manifest 1 {"apiVersion":"v1","kind":"Pod","metadata":{"name":"a"}}\n
text 1 k8s is a cluster\n
END
