# Copies of all folders are started on another machine by production's own file, from where the production
# nodes can be reached: each copy calls them, under the name of one of them. Production does not notice.
. "$(dirname "$0")/lib.sh"

for try in $tries; do
    form
    put_acknowledged 0 first 1
    cp -a "$work/d" "$work/copies"
    put_acknowledged 1 order paid

    config copy-0.cfg 3 1 2
    config copy-1.cfg 0 4 2
    config copy-2.cfg 0 1 5
    for i in 0 1 2; do run $((3 + i)) copy-$i.cfg copies; done
    for i in 3 4 5; do
        holds_within 5 grep -q event=peer_connected "$work/node-$i.log" # unless it refuses
        never_lies 1 0 1 2
        put_acknowledged $((i % 3)) "meanwhile-$i" "$i"
    done
    for i in 0 1 2; do
        has_ended $i
        is "production's n$i runs" 1 $?
    done
    for i in 3 4 5; do kill_nine $i; done
    all_is_well 0 1 2
done
