# A single node has grown to three, but its own settings still list only itself. Its disk is lost. It hears the
# others before it forms a new cluster of one.
. "$(dirname "$0")/lib.sh"

for try in $tries; do
    found
    grow
    kill_nine 0
    put_acknowledged 1 order paid
    rm -rf "$work/d/n0"
    run 0 alone.cfg d
    is_called 'is empty, but .* exists already.*start n0 with --join=URL'
    all_is_well 0
done
