#!/usr/bin/env bash
# A generated client takes its classes, methods and types from the names in the OpenAPI description. Those of
# tests/released/openapi-names.txt keep their meaning.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
export LC_ALL=C
pinned=$here/../released/openapi-names.txt

names() {
    jq -r '. as $all | def named: if .["$ref"] then $all.components.parameters[.["$ref"] | split("/")[-1]] else . end | .name;
        (.paths | to_entries[] | .key as $path | (.value.parameters // []) as $common | .value | to_entries[] |
            select(.value.operationId?) | .value.operationId as $id |
            "operation \($id) \(.key) \($path) \(.value.tags | join(","))",
            "parameter \($id) \(($common + .value.parameters)[] | named)"),
        (.components.schemas | to_entries[] | "schema \(.key)", "field \(.key) \(.value | .. | .properties? | objects | keys[])")' |
        sort -u
}

start_cluster 1
get 0 -/openapi.json | names >"$work/names"
is 'each pinned name keeps its meaning' '' "$(comm -23 "$pinned" "$work/names")"
is 'each operation and schema is pinned' '' "$(comm -13 "$pinned" "$work/names" | grep -E '^(operation|schema) ')"
is 'all names of the last release are pinned' '' \
    "$("$here/../released/last.sh" file src/front/rest/openapi.json | names | comm -13 "$pinned" -)"
