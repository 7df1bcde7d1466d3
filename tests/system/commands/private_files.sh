#!/usr/bin/env bash
# Tokens, exports and backups that the shell redirects to a file are readable only by its owner.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/lib_secure.sh
. "$here/lib_secure.sh"
cd "$work" || exit 1
secure_cluster 1 || exit 1
export CONSENS_CONFIG=$work/consens.cfg
umask 022

mode_after() { # ARGUMENT...: the exit code, and the mode of the output
    rm -f out
    "$consens" "$@" >out 2>err
    echo "$? $(find out -size +0 -printf %m)"
}
"$consens" put app/color red >/dev/null
for words in 'token add web --write app/' 'token add other --monitor --json' 'token new' 'token root' 'export app/' \
    'snapshot save -' 'snapshot save /dev/stdout'; do
    # shellcheck disable=SC2086 # several words
    is "$words" '0 600' "$(mode_after $words)"
done
is 'a list of tokens keeps its mode' '0 644' "$(mode_after token ls)"

# The mode of a file in /proc cannot be changed. This one is the name of the subshell.
"$consens" token add lost --monitor >/proc/self/comm 2>err
is 'a file that cannot be made private gets no token' 74 $?
like '... and the message says what to do' 'chmod 600' "$(cat err)"
is '... and none is added' '' "$("$consens" token ls | grep lost)"
