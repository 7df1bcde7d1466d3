# A process that gets no more memory says so, says what to change, and loses no write.
. "$(dirname "$0")/../lib.sh"

mib=$((1024 * 1024))
free_ports 1
head -c 1000000 /dev/zero >"$work/value"

# used FIELD: the KiB of VmData or VmSize of the node.
used() { awk -v name="$1:" '$1 == name { print $2 }' "/proc/${pids[0]}/status"; }
has_ended() { ! grep -qs '^State:.[^Z]' "/proc/${pids[0]}/status"; }

start 0
until_true 30 is_ready 0
is "the node starts" 0 $?
if grep -q 'san\.so' "/proc/${pids[0]}/maps"; then
    exit # a sanitizer needs terabytes of address space
fi
data_bytes=$(($(used VmData) * 1024))

# The limit is lowered under the running node, so it is a little above what that needs.
written=0
prlimit --pid "${pids[0]}" --data=$((data_bytes + 32 * mib))
while [ $written -lt 200 ] &&
    [ "$(code -XPUT "$(url 0)/k$written" --data-binary "@$work/value")" = 201 ]; do
    written=$((written + 1))
done
until_true 10 has_ended || kill -KILL "${pids[0]}"
wait "${pids[0]}"
is "under load: exit code" 71 $?
like "under load: the limit and the setting are named" \
    'out of memory: .*ulimit -d.* MiB.*server/limits/memory' "$(cat "$work/node-0.log")"

# From where the libraries just load to where the node nearly starts.
for limit in data=$((80 * mib)) data=$((data_bytes * 3 / 4)) as=$((110 * mib)) as=$((200 * mib)); do
    out=$(cd "$work" && PORT=${ports[0]} timeout 20 prlimit "--$limit" "$consens" server 2>&1)
    is "at the start, $limit: exit code" 71 $?
    like "at the start, $limit: the limit is named" 'out of memory.*ulimit -[dv]' "$out"
done

start 0
until_true 30 is_ready 0
below "some writes were acknowledged" $written 0
is "with more memory the node has the last of them" 200 "$(code "$(url 0)/k$((written - 1))")"
