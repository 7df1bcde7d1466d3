# A single node is copied, and then grows to three. Later its directory is put back from that copy, in which it is
# the only voter.
. "$(dirname "$0")/lib.sh"

put_back() {
    kill_nine 0
    put_acknowledged 1 "$1" paid
    rm -rf "$work/d/n0"
    cp -a "$work/copy" "$work/d/n0"
}

for try in $tries; do
    found
    stop 0
    cp -a "$work/d/n0" "$work/copy"
    run 0 alone.cfg d
    grow
    put_back order
    run 0 alone.cfg d
    never_lies 4 0
    all_is_well 0

    # While the others are silent, the copy cannot know of them. It halts when they are back.
    put_back second-order
    pause 1
    pause 2
    run 0 alone.cfg d
    until_true 20 is_ready 0
    is "the copy goes on alone" 0 $?
    go_on 1
    go_on 2
    is_called 'nodes of another cluster know it'
    all_is_well 0
done
