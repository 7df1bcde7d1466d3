#!/usr/bin/env bash
# The files of consens sync reach the users that --mode names, and no others, whatever the umask.
# needs: root
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/system/lib_deliver.sh
. "$here/lib_deliver.sh"
# shellcheck disable=SC2119 # no settings
one_node
set_key app/sub/a 1
cp "$consens" program
chmod 755 "$work" program
install -d -o 1001 -g 2002 -m 2775 shared
as() { setpriv --reuid "$1" --regid "$2" --clear-groups "${@:3}"; } # user, group, command
deliver() { (umask 077 && as 1001 1001 ./program sync app/ shared/new/parents/d --once "$@" 2>/dev/null); }
readers() { for group in 2002 3003; do as 1002 $group cat shared/new/parents/d/sub/a 2>/dev/null || printf -; done; }

deliver
is 'by default, only the owner reads' -- "$(readers)"
deliver --mode 640
is "with 640, so does the setgid directory's group, of which the owner is no member" 1- "$(readers)"
deliver --mode 644
is 'with 644, everybody does' 11 "$(readers)"
