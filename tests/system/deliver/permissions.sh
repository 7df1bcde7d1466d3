#!/usr/bin/env bash
# The directory of sync stays as usable and as protected as its administrator made it.
# needs: root
# shellcheck disable=SC2016,SC2119 # other shells expand these; the node needs no settings
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/deliver/lib_deliver.sh
. "$here/deliver/lib_deliver.sh"
one_node
cp "$consens" program
chmod 755 "$work" program
install -d -m 777 up
as() { setpriv --reuid "${1%:*}" --regid "${1%:*}" --groups "${1#*:}" "${@:2}"; } # USER:GROUP, command
deliver() { # USER:GROUP, directory, options: two new versions
    for _ in 1 2; do
        set_key app/changed "$(now_ms)"
        (umask 077 && as "$1" ./program sync app/ "${@:2}" --once 2>err) || return
    done
}
readers() { # directory: whether the user 1001, the group 2002 and the user 1003 can read
    for who in 1001:1001 1002:2002 1003:1003; do as $who cat "$1/sub/a" 2>/dev/null || printf -; done
}
show() { getfacl -n "$1/" | tail -n +2 | xargs; }
keeps() { # WHAT, readers, arguments of deliver
    local before
    before=$(show "$4")
    deliver "${@:3}"
    is "$1" "0 $2 $before" "$? $(readers "$4") $(show "$4")$(cat err)"
}
set_key app/sub/a 1

install -d -o 1001 -g 2002 -m 550 up/service
keeps "root delivers to a service's directory" 1-- 0:0 up/service
deliver 0:0 up/service --mode 644
keeps '--mode does not open it' 11- 0:0 up/service --mode 644
chown 1003:1003 up/service
keeps 'a later chown stays' --1 0:0 up/service --mode 644
deliver 0:0 up/service --check 'stat -c "%u %a" "$CONSENS_STAGED_DIR" >staged'
is '... and reaches unchanged files' --1 "$(readers up/service)"
is 'the copy for the check is protected alike' '1003 700' "$(cat staged)"

install -d -g 2002 -m 3770 up/acl
setfacl -m u:1003:rx,g::-,d:u:1003:rx,d:g::- up/acl
python3 -c 'import os; os.setxattr("up/acl", "user.label", b"kept")'
keeps 'ACLs stay, and the files inherit them' --1 0:0 up/acl --mode 640
is '... as do other attributes' "b'kept'" "$(python3 -c 'import os; print(os.getxattr("up/acl", "user.label"))')"
setfacl -x u:1003,d:u:1003 -m u:1001:rx,d:u:1001:rx up/acl/
keeps 'a later setfacl stays, and reaches unchanged files' 1-- 0:0 up/acl --mode 640

install -d -m 755 inherits && install -d -g 2002 -m 750 inherits/d
setfacl -m d:u:1003:rx,d:o::- inherits
keeps "the parent's default ACL neither admits nor excludes" -1- 0:0 inherits/d --mode 644

install -d -o 1001 -g 2002 -m 2770 up/team
keeps 'a member of the group delivers' 11- 1004:2002 up/team --mode 644
deliver 1002:2002 up/team --mode 644
like '... and another is told who can' '^74 .*the user who ran this command first' "$? $(cat err)"
install -d -o 1001 -g 2002 -m 2750 up/setgid
keeps 'an owner outside the group keeps it by the setgid bit' 11- 1001:1001 up/setgid --mode 640
install -d -o 1001 -g 2002 -m 755 up/foreign
deliver 1001:1001 up/foreign --mode 640
like "... and otherwise delivers nothing" "^74 .*member of the directory's group" "$? $(ls up/foreign)$(cat err)"
keeps '... unless no reader depends on the group' 111 1001:1001 up/foreign --mode 644
install -d -m 755 closed && install -d -o 1001 -g 1001 -m 700 closed/d
keeps 'the parent need not be writable' 1-- 1001:1001 closed/d

install -d -g 2002 -m 2770 up/mixed
deliver 1004:2002 up/mixed --mode 640
echo built >up/mixed/sub/b && sed -i s/1/edited/ up/mixed/sub/a && chown 0 up/mixed/sub/a
deliver 1004:2002 up/mixed --mode 640
is "another user's files and edits stay, although they cannot be linked" '0 edited built' "$? $(grep -h '' up/mixed/sub/* | xargs)"

can_preload || exit
"${CC:-gcc}" -shared -fPIC -o failing.so "$here/failing_call.c"
faults=
for errno in 0 28; do
    for at in $(seq 50); do
        rm -rf failed d && install -d -g 2002 -m 755 d
        (FAIL_AT=$at FAIL_WITH=$errno FAIL_LOG=$work/failed LD_PRELOAD=$work/failing.so \
            ASAN_OPTIONS=verify_asan_link_order=0 consens sync app/ d --once --mode 640; true) 2>err
        faults+=$(as 1003:1003 find d -type f -readable 2>/dev/null)
        consens sync app/ d --once --mode 640
        [ "$(readers d)" = -1- ] || faults+=" $errno-$at"
        [ -e failed ] || break
    done
done
is 'no crash or full disk at the first switch exposes a file or loses the permissions' '' "$faults"
