#!/usr/bin/env bash
# An empty or mistyped prefix deletes and grants nothing, through any native interface (protocol/api/prefix.h).
# Neither does an ambiguous key in a query, or an empty option.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/lib_secure.sh
. "$here/lib_secure.sh"
cd "$work" || exit 1
secure_cluster 1
export CONSENS_CONFIG=$work/consens.cfg

# gives PATTERN COMMAND...: its exit code and all that it prints, on one line.
gives() {
    local out code
    out=$("${@:2}" 2>&1)
    code=$?
    like "${*:2}" "$1" "$code: ${out//$'\n'/ }"
}
cli() { "$consens" "$@"; }
txn() { cli txn <<<"{\"if\":[[\"exists\",\"none\"]],\"else\":[$1]}"; }
http() { as_root -w ' %{http_code}' -X "$1" "$(url 0)$2" "${@:3}"; }
json() { http POST "/-/json/$1" -d "$2"; }
keys() { cli ls | xargs; }
fill() { txn '["put","/root",""],["put","app/a",""],["put","app:b",""],["put","apple/pie",""]' >/dev/null 2>&1; }
everything='/root app/a app:b apple/pie'

# refuses PREFIX OPTION: each interface names the option.
refuses() {
    gives "^2: .*option $2 \(--$2\)" cli clear "$1"
    gives "^2: .*option $2" txn "[\"put\",\"new\",\"\"],[\"clear\",\"$1\"]"
    gives "option $2.* 400$" http DELETE "/?recurse${1:+&prefix=$1}"
    gives "option $2.* 400$" json clear "{\"prefix\":\"$1\"}"
    gives "option $2.* 400$" http POST /-/txn -d "{\"then\":[[\"clear\",\"$1\"]]}"
    gives "^2: .*option $2" cli token add web --read app/ --write "$1"
    gives "^2: .*option $2" cli token add web --from declared --read "$1"
    gives "option $2.* 400$" http PUT /-/tokens/web -d "{\"read\":[\"$1\"]}"
}
fill
cli token new >declared
refuses '' all
refuses / all
refuses app partial
gives '^2: .*option all' cli clear '' --partial
gives '^2: .*option partial' cli clear app --all
gives '^2: .*bound of the range' cli clear '' --end b
gives '^2: .*bound of the range' cli clear 0 --end :
gives '^2: .*end must be' cli clear app/ --end ''
gives 'prefix is empty.* 400$' http DELETE '/app/?recurse&prefix='
gives 'end must be.*omitted.* 400$' json clear '{"prefix":"app/","end":""}'
gives '^2: .*end must be.*omitted' txn '["clear","app/",{"end":""}]'
for option in '"owner":""' '"ttl_ms":0'; do
    gives 'omitted.* 400$' json put "{\"key\":\"new\",\"value\":\"\",$option}"
    gives '^2: .*omitted' txn "[\"put\",\"new\",\"\",{$option}]"
done
for option in '"owned_by":""' '"at":""' '"revision":0'; do gives 'omitted.* 400$' json list "{$option}"; done
gives '"app/a".* 200$' json list '{"after":"","limit":0,"delimiter":"","consistency":"","prefer_revision":0,"end":null}'
for query in 'DELETE /app/?recurse&end=app/b+c' 'DELETE /?recurse&prefix=c+/' 'GET /?after=a+b' 'GET /?owned-by=a+b' \
    'GET /?delimiter=+' 'GET /?watch&prefix=a+b' 'PUT /new?owner=a+b' 'PUT /new?fence=a+b=1'; do
    gives '%2B.*%20.* 400$' http "${query% *}" "${query#* }"
done
is 'no refused request has changed a key' "$everything" "$(keys)"
is 'or added a token' '' "$(cli token ls)"

# leaves KEYS COMMAND...
leaves() {
    fill
    "${@:2}" >out 2>&1
    is "${*:2}" "$1" "$(keys)"
}
leaves '/root app:b apple/pie' cli clear app/
leaves '/root app/a apple/pie' cli clear app:
leaves '/root apple/pie' cli clear app --end apple
leaves /root cli clear app --partial
leaves /root txn '["clear","app",{"partial":true}]'
leaves /root json clear '{"prefix":"app","partial":true}'
leaves /root http DELETE '/?recurse&prefix=app&partial'
leaves 'app/a app:b apple/pie' cli clear / --all
leaves '' cli clear '' --all
leaves '' txn '["clear","",{"all":true}]'
leaves '' json clear '{"prefix":"","all":true}'
leaves '' http DELETE '/?recurse&all'

fill
cli token add partial --read app --partial >partial.token
http PUT '/-/tokens/all?all' -d "{\"token\":\"$(cat declared)\",\"read\":[\"\"]}" >out
kill_nine 0 && start 0 && until_true 30 all_ready
is 'a restart replays the partial grant' 'app/a app:b apple/pie' "$(cli ls app --token-file partial.token | xargs)"
is 'and that of all keys' "$everything" "$(cli ls --token-file declared | xargs)"

# A listed path is a valid `after`, whatever the key contains.
for key in 'q/a b' q/a+b q/b/ q/é; do cli put "$key" v >out; done
path='' seen=''
for _ in 1 2 3 4 5; do
    path=$(as_root "$(url 0)/q/?limit=1&after=$path")
    seen+="$path "
done
is 'a worker steps through each job once' '/q/a%20b /q/a%2bb /-/kv/q%2fb%2f /q/%c3%a9  ' "${seen,,}"
gives 'a path outside this list.* 400$' http GET '/q/?after=/other/1'
