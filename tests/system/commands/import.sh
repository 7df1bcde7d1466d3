#!/usr/bin/env bash
# An import that exits with 0 has stored what its file means. Any other names the line, and a flaw of the file writes nothing.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
cd "$work" || exit 1
CONSENS_LIMITS_VALUE=1M etcd_cluster 1
is 'the node is ready' 0 $?
export CONSENS_ENDPOINTS=tcp://127.0.0.1:$((ports[0] + 20000)) TMPDIR=$work

c() { "$consens" "$@"; }
outcome() { local text; text=$(c import "$@" 2>&1); echo "$? ${text//$'\n'/ }"; }
revision() { c ls --count --json | jq .revision; }
v3() { insist "http://$(etcd_address 0)/v3/$1" -d "$2"; }
range() { v3 kv/range "{\"key\": \"YXBwLw==\", \"range_end\": \"YXBwMA==\"${1:+, $1}}"; } # of app/
refused() { # WHAT PATTERN [OPTION...], with the file on stdin
    local before
    before=$(revision)
    like "$1" "^2 .*$2.*nothing was written" "$(outcome "${@:3}")"
    is '... and nothing is written' "$before" "$(revision)"
}
printf '{"key":"app/%s","value":"%s"}\n' a one b two c '' d four | c import >out

# ---- exports of consens
c export app/ >whole
is 'every line of an export is a key' 'app/a app/b app/c app/d' "$(jq -r .key whole | xargs)"
is 'a whole export' '0 4 keys' "$(outcome whole)"
for lines in 1 2 3; do
    refused "an export cut after line $lines" "line $lines of stdin: .*cut.*--allow-partial" < <(head -n $lines whole)
done
refused 'a cut export before a whole one' 'cut' < <(head -n 2 whole && cat whole)
is '... unless that is accepted' '0 2 keys' "$(head -n 2 whole | outcome --allow-partial)"
refused 'an export without its start' 'first line is missing.*--allow-partial' < <(tail -n 2 whole)
refused '... or without a key in between' 'has 3 keys, but its last line says 4' < <(grep -v app/b whole)
is '... unless that is accepted' '0 2 keys' "$(grep 'app/[bd]' whole | outcome --allow-partial)"
is 'an export of release 0.11.0' '0 4 keys' "$(sed 's/"start"/"first"/; s/"4 keys"/"last"/' whole | outcome)"
is 'jq may remove the last key' '0 3 keys' "$(jq -c 'select(.key != "app/d")' whole | outcome)"
is 'the reverse order does not matter' '0 4 keys' "$(tac whole | outcome)"
is 'nor do the line ends of Windows' '0 4 keys' "$(sed 's/$/\r/' whole | outcome)"
is 'a file without marks' '0 2 keys' "$(sed 's/, "export":"[^"]*"//' whole | head -n 2 | outcome)"
is 'the output of get --json' '0 1 keys' "$(c get app/a --json | outcome)"
refused 'empty input' 'empty.*--allow-empty' </dev/null
is '... unless that is accepted' '0 0 keys' "$(outcome --allow-empty </dev/null)"
is 'an empty array says that there are no keys' '0 0 keys' "$(outcome <<<'[]')"

# ---- lines by hand
many() { seq -f '{"key":"many/%g","value":"v"}' "$1"; }
refused 'a misspelt field' "line 3001 .*\"ttl\" is unknown.*--drop 'ttl'" < <(many 3000 && echo '{"key":"k","value":"","ttl":5}')
is '... unless it is dropped' '0 1 keys' "$(outcome --drop ttl <<<'{"key":"k","value":"","ttl":5}')"
refused 'a key that is too long' 'line 1234 .*"culprit/.*too long' < <(many 1233 && printf '{"key":"culprit/%09000d","value":""}' 0)
refused 'a value that is too large' 'line 2 .*"big".*too large' < <(many 1 && printf '{"key":"big","value":"%02000000d"}' 0)
refused 'an error in a long line' 'line 1 of stdin, object 3: "value"' <<<"[$(many 2 | paste -sd,),{\"key\":\"k\"}]"
like "the cluster's own limit names the line too" '^2 .*line 1501 .*"big": too_large.*1500 keys were written' \
    "$({ many 1500 && printf '{"key":"big","value":"%01200000d"}' 0; } | outcome)"

# ---- exports of etcd
refused 'an export without values' '--keys-only.*--empty-values' < <(range '"keys_only": true')
refused '... also after one with values' 'line 2 .*--keys-only' < <(range | jq -c . && range '"keys_only": true')
refused 'an export with a limit' 'lacks keys.*--allow-partial' < <(range '"limit": 1')
refused 'a count' 'lacks keys' < <(range '"count_only": true')
c put app/c full >out
is 'an empty value among others is stored' '0 4 keys ' "$(range | jq 'del(.kvs[2].value)' | outcome) $(c get app/c)"
range | jq '.kvs[]' >objects
c clear app/ >out
is 'single objects are decoded' '0 4 keys two' "$(outcome objects) $(c get app/b)"
is 'empty values can be accepted' '0 4 keys ' "$(range '"keys_only": true' | outcome --empty-values) $(c get app/b)"

v3 lease/grant '{"TTL": 900, "ID": 7}' >out
v3 kv/put '{"key": "YXBwL2I=", "value": "eA==", "lease": "7"}' >out
refused "a lease in etcd's export" '--keep-leases.*--drop lease' < <(range)
refused "... in that of consens" 'line 2 .*--keep-leases' < <(c export app/)
refused "... in ls --json" 'line 2 .*--keep-leases' < <(c ls app/ --json)
refused "... in a list of HTTP" 'line 2 .*--keep-leases' < <(insist "$(url 0)/app/" -H 'Accept: application/json')
ttl() { c ls -l app/b | cut -f2; }
is 'the lease can be kept' '0 4 keys lease' "$(c export app/ | outcome --keep-leases) $(ttl)"
is '... or dropped' '0 4 keys -' "$(c export app/ | outcome --drop lease) $(ttl)"

# ---- exports of Consul
cat >consul <<'END'
[{"key": "old/host", "flags": 0, "value": "ZGIx"},
 {"key": "old/leader", "flags": 3304740253564472344, "value": ""},
 {"key": "old/pool/.lock", "flags": 16210313421097356768, "value": "e30="}]
END
like 'locks are left out' '^0 .*"old/leader" is left out.*"old/pool/.lock" is left out.* 1 keys$' "$(outcome consul)"
like '... also after jq' '"code":"ok","keys":1,"locks":2' "$(jq '.[]' consul | outcome --json)"
is '... and the rest is decoded' 'old/host db1' "$(c ls old/) $(c get old/host)"
refused 'other flags' '--drop flags' <<<'{"key": "old/host", "flags": 42, "value": "ZGIy"}'

# ---- memory
{ printf '{"key":"a","value":['; yes '{},' | head -n 3000000 | tr -d '\n'; echo '{}]}'; } >parts
refused 'an object of millions of parts is not parsed' 'line 1 .*too many parts' <parts
seq -f "{\"key\":\"large/%03g\",\"value\":\"$(printf %050000d 0)\"}" 200 >large
is 'a file larger than the memory of the spool' '0 200 keys' "$(outcome large)"
is '... comes back whole' '' "$(c export large/ | jq -c '{key, value}' | cmp - large 2>&1)"
