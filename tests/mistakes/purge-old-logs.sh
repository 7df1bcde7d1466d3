# The disks fill up, and somebody removes the oldest log file of each node while they run. Each makes a new
# snapshot, behind which the file is not needed. Later the nodes are restarted one by one.
. "$(dirname "$0")/lib.sh"

warns_of_nothing() { [ "$(field "$1" warnings)" = "[]" ]; }
# It writes too: after an idle second, a snapshot could replace the file before the node misses it.
misses_file() { takes 1 busy x && grep -qE 'error .*log-0000000001' "$work/node-$1.log"; }

for try in $tries; do
    form
    put_acknowledged 0 order paid
    for i in 0 1 2; do fill_log 1 $i; done
    rm "$work"/d/n?/log-0000000001
    for i in 0 1 2; do
        until_true 15 misses_file $i
        is "n$i names the missing file in its log" 0 $?
        like "and says that it must not be restarted now" 'restart' "$(grep vanished "$work/node-$i.log")"
    done
    put_acknowledged 1 later 1
    for i in 0 1 2; do
        until_true 20 warns_of_nothing $i
        is "n$i no longer needs the file" "0 []" "$? $(field $i warnings)"
    done
    for i in 0 1 2; do
        stop $i
        serve $i
        until_true 20 is_ready $i
        is "n$i starts again" 0 $?
    done
    nothing_is_lost
done
