#!/usr/bin/env bash
# `apply` stores what git has and a program would read, and `env` delivers a file of one line as that line.
# needs: tools
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
free_ports 1
start 0
until_true 30 all_ready
cd "$work" || exit 1
CONSENS_ENDPOINTS=$(url 0)
export CONSENS_ENDPOINTS HOME=$work GIT_{AUTHOR,COMMITTER}_NAME=test GIT_{AUTHOR,COMMITTER}_EMAIL=test@example.org
push() { { "$consens" apply "$@" --yes 2>&1; echo "exit $?"; } | paste -sd " "; }
keys() { "$consens" ls "$1" | xargs; }
commit() { git -C "$1" add . && git -C "$1" commit -qm next; }

git init -q shared && echo 1.3 >shared/tls && echo '*.key' >shared/.gitignore && commit shared
git init -q repo && mkdir -p repo/conf/{available,enabled,cache} repo/build
printf '%s\n' .env cache/ build/ >repo/.gitignore
echo shop >repo/conf/available/shop && echo db1 >repo/conf/host && printf 'one\ntwo\n' >repo/conf/lines && printf 'x\r\n' >repo/conf/dos
ln -s ../available/shop repo/conf/enabled/shop && ln -s available repo/conf/all
git -C repo -c protocol.file.allow=always submodule -q add ../shared conf/shared && commit repo
touch repo/conf/{.env,cache/a,available/.env,shared/tls.key} repo/build/made

like 'a checkout is stored' 'exit 0$' "$(push a/ repo/conf)"
stored='a/all/shop a/available/shop a/dos a/enabled/shop a/host a/lines a/shared/.gitignore a/shared/tls'
is '... with its links, and without what git ignores' "$stored shop" "$(keys a/) $("$consens" get a/enabled/shop)"
push b/ repo/build >out
is 'an ignored directory is stored if it is named' b/made "$(keys b/)"
# shellcheck disable=SC2016 # the job's variables
is 'env drops the newline of a single line' $'db1|x|one\ntwo\n|' \
    "$("$consens" env a/ --skip-invalid -- sh -c 'printf "%s|" "$host" "$dos" "$lines"' 2>out)"

for target in .env cache/a ../.gitignore shared/.git . .. nothing bad; do
    ln -sn "$target" repo/conf/bad
    like "a link to $target is refused by name" '"repo/conf/bad" .*exit 2$' "$(push a/ repo/conf)"
    rm repo/conf/bad
done
like 'without git nothing is guessed' 'git cannot say' "$(PATH=/none "$consens" apply a/ repo/conf 2>&1)"

git clone -q repo clone
like 'a submodule that was not fetched' '"a/shared/" has no file.*exit 2$' "$(push a/ clone/conf)"
git -C clone sparse-checkout set conf/available
like 'a sparse checkout' 'conf/enabled/shop" is not checked out.*exit 2$' "$(push a/ clone/conf)"
head -c 1100000 /dev/zero >repo/conf/large
like 'a file that the node refuses is named' 'largest file is "a/large"' "$(push a/ repo/conf)"
is 'no refusal has changed a key' "$stored" "$(keys a/)"
