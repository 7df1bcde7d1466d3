# --adopt was needed once and has stayed in the units. Later a machine is down while another node restarts, and old
# copies of a directory are put back: one from after the adoption, and one from before it.
# shellcheck shell=bash source=tests/mistakes/lib.sh
. "$(dirname "$0")/lib.sh"

put_back() { # COPY: as the directory of n1
    rm -rf "$work/d/n1"
    cp -a "$work/$1" "$work/d/n1"
}

# shellcheck disable=SC2034 # form reads it
for try in $tries; do
    form
    put_acknowledged 0 order paid
    for i in 0 1 2; do stop $i; done
    mv "$work/d" "$work/before"
    cp -a "$work/before" "$work/d"
    for i in 0 1 2; do serve $i --adopt; done
    put_acknowledged 0 order shipped
    all_is_well

    stop 2
    stop 1
    cp -a "$work/d/n1" "$work/after"
    serve 1 --adopt
    put_acknowledged 1 two-of-three serve
    like "n1 says that the flag has no effect" 'event=adopt_ignored' "$(cat "$work/node-1.log")"

    # Only n0 and n1 have the last write. Then n1 forgets it, and meets n2 alone.
    for copy in after before/n1; do
        put_acknowledged 1 order "returned to $copy"
        kill_nine 0
        kill_nine 1
        put_back $copy
        serve 1 --adopt
        serve 2 --adopt
        never_lies 2 1 2
        serve 0 --adopt
        all_is_well 1
        stop 2
    done
done
