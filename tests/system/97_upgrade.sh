# A cluster of an earlier release is replaced node by node while clients write: it goes on working, and
# takes requests that this release has brought only once all its nodes read them.
. "$(dirname "$0")/lib.sh"
earlier=${EARLIER:-$("$here/../released/build.sh" 04b40bf)}
is "the earlier release is built" 0 $?

free_ports 3
this=$consens consens=$earlier
start_all
until_true 20 all_ready
is "three nodes of the earlier release are ready" 0 $?
python3 "$here/load.py" write "$work/acked" 60 4 "${ports[@]}" &
writing=$!
helpers+=($writing)

consens=$this
for i in 0 1 2; do
    kill -TERM "${pids[$i]}"
    wait "${pids[$i]}"
    is "node $i ends" 0 $?
    start $i
    until_true 10 is_ready $i
    is "it is ready with this release" 0 $?
    [ $i = 2 ] || like "which asks for all nodes before it takes a life time" 'needs all nodes' \
        "$(curl -sS -m 5 -XPUT "$(url $i)/life?ttl=60s" -d 1)"
done
has_life() { [ "$(code -XPUT "$(url 0)/life?ttl=60s" -d 1)" = 201 ]; }
until_true 5 has_life
is "then it does" 0 $?
kill $writing
wait $writing 2>/dev/null
like "every write is there" ' 0 wrong$' "$(python3 "$here/load.py" check "$work/acked" "${ports[0]}")"
until_true 5 same_digests
is "on all nodes" 0 $?
