#!/usr/bin/env bash
# The example of apply.md runs as it stands, on a secure node and with a token for its prefix alone.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/apply/lib_apply.sh
. "$here/apply/lib_apply.sh"
# shellcheck source=tests/system/lib_secure.sh
. "$here/lib_secure.sh"
bump=0 secure_cluster 1 && cd "$work" || exit 1
mkdir bin && ln -s "$consens" bin/consens && PATH=$work/bin:$PATH
consens token add pay --write pay/ --config consens.cfg >pay.token
consens token add prod --write prod/ --read pay/ --config consens.cfg >prod.token
CONSENS_ENDPOINTS=tcp://127.0.0.1:$((ports[0] + 20000)) CONSENS_TOKEN=$(<pay.token)
export CONSENS_ENDPOINTS CONSENS_TOKEN

# shellcheck disable=SC2016 # the fences of Markdown
example=$(sed -n '/^```console$/,/^```$/{/^```/!p}' "$here/../../config/docs/apply.md")
is 'the example' "$(grep -v '^\$ ' <<<"$example")" \
    "$(sed -n 's/^\$ //p' <<<"$example" | bash 2>&1 | sed 's/ --endpoints [^ ]*//')"
files conf app.yaml=1 && consens put pay/beat 1 --ttl 1h --quiet && run pay/ conf >out
is 'the token may confirm a preview' '0 created, 1 updated, 0 deleted, 0 skipped' "$(follow | tail -n 1)"
is '... and undo it' '0 created, 1 updated, 0 deleted, 0 skipped' "$(follow)"
refused 'it may not write elsewhere' 6 forbidden prod/ conf
like 'a reader sees drift' '^1 update pay/app.yaml' "$(run pay/ conf --exit-code --token-file prod.token)"
refused '... but cannot write' 6 forbidden pay/ conf --token-file prod.token
like '... and may copy the prefix' '^0 .*2 created' "$(run prod/ --from pay/ --token-file prod.token --yes)"
mv pay.token conf
refused 'the token does not become a key' 2 credential pay/ conf --token-file conf/pay.token
refused '... nor if a variable has it' 2 credential pay/ conf
mkdir empty
like 'an empty source is a mistake, not drift' '^2 ' "$(run pay/ empty --exit-code)"

# Two copies would not fit into the quota.
rm conf/pay.token && head -c 60000 /dev/zero >conf/m
CONSENS_TOKEN=$(env -u CONSENS_TOKEN consens token add small --write small/ --quota 100K --config consens.cfg)
run small/ conf --yes >out
mv conf/m conf/z
like 'a quota refuses a renaming, and the command says what to do' '^4 .*quota_exceeded.*first delete' \
    "$(run small/ conf --yes) $(paste -s err)"
consens del small/m --quiet
like '... which works' '^0 .*1 created, 0 updated, 0 deleted' "$(run small/ conf --yes)"
