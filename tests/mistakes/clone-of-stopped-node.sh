# n2 is down, and a copy of it starts at another address: an old snapshot, then a file copy with --join, which takes
# its seat. When the copy is gone, n2 votes again by itself. A copy that finds n2 running does not wait for its seat.
# Last, a fresh snapshot counts as n2 after a move, until it is gone.
. "$(dirname "$0")/lib.sh"

for try in $tries; do
    form
    put_acknowledged 0 first 1
    clone_into old 2
    put_acknowledged 2 order paid
    await_disks 2
    never_lies 1 0 1 # meanwhile n2's heartbeats tell the others how far its disk is (G3)
    stop 2
    cp -a "$work/d" "$work/copy"
    cp -a "$work/d" "$work/late"

    elsewhere 5 old
    until_true 20 grep -q "reason=amnesia" "$work/node-5.log"
    is "the old snapshot is found stale" 0 $?
    never_lies 2 0 1
    no_trace_of_clones
    kill_nine 5

    elsewhere 5 copy --join
    until_true 20 is_ready 5
    is "the file copy takes the seat" 0 $?
    put_acknowledged 5 meanwhile 1
    serve 2
    until_true 20 warns 2 "hear another process as n2"
    is "the original says why it waits" 0 $?
    kill_nine 5
    all_is_well 2
    no_trace_of_clones

    elsewhere 5 late --join
    halts_as_clone 5

    kill_nine 2
    clone_into fresh 2
    elsewhere 5 fresh
    put_acknowledged 5 moved 1
    kill_nine 5
    serve 2
    all_is_well 2
    no_trace_of_clones
done
