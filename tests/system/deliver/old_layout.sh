#!/usr/bin/env bash
# sync converts a directory of release 0.10.0 in place, and survives a crash or a full disk at each step.
# needs: time; quicker: deliver/sync.sh
# shellcheck disable=SC2016,SC2119 # other shells expand these; the node needs no settings
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/deliver/lib_deliver.sh
. "$here/deliver/lib_deliver.sh"
one_node
reload=(-- sh -c 'echo x >>reloads')
write_earlier() { rm -rf d .d.consens && : >reloads && tar --no-same-owner -xpf "$here/../released/0.10.0/sync.tar.xz" --strip-components 1 "$1"; }
convert() { consens sync app/ d --once "$@" "${reload[@]}" 2>err; }
files() { (cd d && grep -R '' -- * | sort | xargs); }
set_key app/a 1
set_key app/sub/b 1

write_earlier mode-640 && chmod 1710 d && echo 7 >d/built && echo 7 >d/sub/built && sed -i s/1/9/ d/a
before=$(stat -Lc '%i %a' d)
convert --mode 640
is 'the version becomes the directory, with its permissions' "0 directory $before" "$? $(stat -c '%F %i %a' d)"
is '... and its local changes' 'a:9 built:7 sub/b:1 sub/built:7 ..data/sub' "$(files) $(readlink d/sub)"
is '... without a reload, or a rest' '' "$(cat reloads)$(find . -name '.d.*')"

rm -rf d .d.consens && tar --no-same-owner -xf "$here/../released/0.6.0/sync.tar.xz"
convert
is 'a directory of 0.6.0, which notes no origin, is converted too' '0 directory a:1 sub/b:1' "$? $(stat -c %F d) $(files)$(cat reloads)"

write_earlier reload-due
convert --mode 644
is 'a reload that was due runs, and the directory still follows --mode' 'x 755' "$(cat reloads) $(stat -c %a d)"

write_earlier edited # it also has gone, sub/gone and the file kind
set_key app/a 2 && set_key app/kind/x 2
convert
is 'changes since the last run are delivered' 'a:2 kind/x:2 sub/b:1 x' "$(files) $(cat reloads)"
like 'edits that the earlier release had kept stay' '^./.d.consens/v1/a .*has local edits' "$(find ./.d.consens -type f) $(cat err)"
consens del app/kind/x --quiet

write_earlier mode-640
/usr/bin/python3 -c 'import fcntl, time; fcntl.lockf(lock := open(".d.consens/lock", "w"), fcntl.LOCK_EX); print("held", flush=True); time.sleep(100)' >log &
job=$!
helpers+=("$job")
until_true 30 has log held
convert
like 'a directory that the earlier release is using is refused' '^73 symbolic link .*in use' "$? $(stat -c %F d) $(cat err)"
end_job TERM

can_preload || exit
"${CC:-gcc}" -shared -fPIC -o failing.so "$here/failing_call.c"
faults=
for fault in FAIL_WITH=0 FAIL_WITH=28 NO_EXCHANGE=1; do
    for at in $(seq 200); do
        rm -f failed && write_earlier mode-644-reload-due
        chmod 750 d && echo 7 >d/sub/built
        (env "$fault" FAIL_AT="$at" FAIL_LOG="$work/failed" LD_PRELOAD="$work/failing.so" \
            ASAN_OPTIONS=verify_asan_link_order=0 "$consens" sync app/ d --once --mode 644; true) 2>err
        [ "$fault" = NO_EXCHANGE=1 ] || [ "$(files)" = 'a:2 sub/b:1 sub/built:7' ] || faults+=" unreadable:$fault:$at"
        convert --mode 644
        [ "$? $(stat -c %a d) $(files) $(cat reloads)" = '0 750 a:2 sub/b:1 sub/built:7 x' ] || faults+=" lost:$fault:$at"
        [ -e failed ] || break
    done
    like "calls that failed with $fault" '^([3-9]|1[0-9])[0-9]$' "$at"
done
is 'each leaves the files readable, and the next run completes the conversion' '' "$faults"
