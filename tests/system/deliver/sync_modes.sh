#!/usr/bin/env bash
# The files of consens sync reach the users that --mode names, and no others, whatever the umask.
# needs: root
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/deliver/lib_deliver.sh
. "$here/deliver/lib_deliver.sh"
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

said() { consens sync app/ "$1" --once --mode "$2" 2>&1 | paste -s; } # directory, mode
can_read() { as 1002 2002 cat "$1/sub/a" 2>/dev/null || echo no; }
mkdir -m 700 closed
like 'a directory that excludes readers of --mode gets a warning' 'mode 700.*--mode 644.*chmod go\+rx' "$(said closed 644)"
is '... only once, and stays closed' no "$(said closed 644)$(can_read closed)"
chmod go+rx closed
is '... until its advice is followed' 1 "$(said closed 644)$(can_read closed)"
mkdir -m 750 later
is 'no warning while the directory admits all readers' '' "$(said later 640)"
like '... but one for a wider --mode' 'mode 750.*chmod o\+rx' "$(said later 644)"
install -d -m 755 early early/d early/public && chgrp 2002 early && chmod g+s early
like "a directory without its setgid parent's group gets a warning" 'keeps its group 0.*chgrp 2002' "$(said early/d 640)"
chgrp 2002 early/d
is '... whose advice helps' 1 "$(said early/d 640)$(can_read early/d)"
is '... unless no reader depends on the group' 1 "$(said early/public 644)$(can_read early/public)"
install -d -m 755 plain
like "so does root's directory if the command has another group" 'chgrp 2002' \
    "$(as 0 2002 ./program sync app/ plain --once --mode 640 2>&1)"
