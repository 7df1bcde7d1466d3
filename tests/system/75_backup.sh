#!/usr/bin/env bash
# The commands of config/docs/backup.md, as they stand there: a backup of a cluster that
# is written to, and a new cluster that begins with it.
. "$(dirname "$0")/lib.sh"
page=$here/../../config/docs/backup.md

free_ports 3
{
    printf 'cluster\n    node\n'
    for i in 0 1 2; do printf '        n%d\n            http = "127.0.0.1:%d"\n' $((i + 1)) "${ports[$i]}"; done
    printf 'server\n    http\n        threads = 8\n    log\n        segment = 40M\n'
} >"$work/c.cfg"

# command PATTERN [NODE]: the line of the page, for this cluster.
command() {
    local line
    line=$(sed -E 's/^runuser -u consens -- //; s/ &&$//' "$page" |
        grep -E "^consens $1")
    line=${line//\/var\/backups\/consens/.}
    line=${line//--node n1/--node ${2:-n1}}
    echo "${line/#consens/CONSENS_CONFIG=c.cfg exec $consens}"
}
run() { (cd "$work" && eval "$(command "$@")") 2>&1; }
begin() { # node index, DATA [OPTION...]
    (cd "$work" && exec "$consens" server --config c.cfg --node "n$(($1 + 1))" --data "${@:2}") \
        >>"$work/node-$1.log" 2>&1 &
    pids[$1]=$!
}
id_of() { curl -sS -m 5 "$(url "$1")/-/status" | sed -E 's/.*"cluster_id":"([0-9a-f]+)".*/\1/'; }
stop() {
    kill "${pids[$1]}"
    wait "${pids[$1]}"
    pids[$1]=
}
has_written() { [ "$(tail -n 1 "$work/written" 2>/dev/null || echo 0)" -ge "$1" ]; }

for i in 0 1 2; do begin $i old; done
until_true 20 all_ready
is "three nodes are ready" 0 $?

# Values that need several parts, and writes that go on.
head -c 700000 /dev/urandom | base64 -w0 >"$work/large"
for i in 1 2 3; do insist "$(url 0)/large$i" -XPUT --data-binary "@$work/large" >"$work/out"; done
(
    for ((i = 1; i < 5000; i++)); do
        [ -e "$work/enough" ] && break
        curl -sf -m 5 -XPUT "$(url 1)/counter" -d $i >/dev/null && echo $i >>"$work/written"
        nap 0.02
    done
) &
writer=$!
helpers+=($writer)
until_true 10 has_written 20
is "the cluster is written to" 0 $?

before=$(tail -n 1 "$work/written")
curl -sS -m 20 -o "$work/curl.snapshot" -D "$work/head" "$(url 1)/-/snapshot"
is "curl gets a backup from a node that serves" 0 $?
like "which has a name" '^Content-Disposition: attachment; filename="consens-[0-9]+.snapshot"' "$(cat "$work/head")"
like "and is whole" '^damaged places that cannot: 0$' "$("$consens" snapshot verify "$work/curl.snapshot" 2>&1)"
like "a directory is no backup" "is a directory. Give the file" "$("$consens" snapshot verify "$work" 2>&1)"
like "the command of the page makes one, too" '^revision [0-9]+, [0-9]+ bytes$' "$(run 'snapshot save .*/keys')"
like "and that for each day" '^revision [0-9]+, [0-9]+ bytes$' "$(run 'snapshot save .*--keep')"
is "which is named by its time" 1 "$(find "$work" -name 'consens-*Z.snapshot' | wc -l)"
touch "$work/enough"
wait $writer
after=$(tail -n 1 "$work/written")
old_id=$(id_of 0)

# ---- a new cluster
facts=$("$consens" snapshot verify --json "$work/keys.snapshot")
revision=$(sed -E 's/.*"revision":([0-9]+).*/\1/' <<<"$facts")
clock=$(((EPOCHSECONDS - $(date -ud 2025-01-01 +%s)) * 100000)) # the revision of this second
for i in 3 1 2; do
    sed -i 's/^server$/&\n    data = new/' "$work/c.cfg"
    like "n$i is restored" "^n$i: revision $revision, 4 keys" "$(run 'snapshot restore' "n$i")"
    sed -i '/^    data = new$/d' "$work/c.cfg"
done
stop 2
begin 2 new
says_why() { curl -s "$(url 2)/-/ready" | grep -q 'restored from the same backup'; }
until_true 10 says_why
is "a node of the new cluster does not join the old one" 0 $?
is "which serves" updated "$(put_until 0 counter "$after")"
stop 0
stop 1
begin 0 new
begin 1 new
until_true 20 all_ready
is "the new nodes form a cluster" 0 $?
new_id=$(id_of 0)
is "with one id" "$new_id" "$(id_of 2)"
like "of its own" '^[0-9a-f]{32}$' "${new_id/#$old_id/the old one}"
get_until 2 large3 | tr -d "\n" | cmp - "$work/large"
is "the keys are there" 0 $?
counter=$(get_until 1 counter)
is "as of the time of the backup" yes "$([ "$counter" -ge "$before" ] && [ "$counter" -le "$after" ] && echo yes)"
insist "$(url 2)/next" -i -XPUT -d 1 >"$work/out"
next=$(tr -d '\r' <"$work/out" | sed -n 's/^Consens-Revision: //p')
is "revisions go on at the clock" yes "$([ "$next" -gt "$clock" ] && echo yes)"

# ---- another machine
kill_nine 2
(cd "$work" && exec "$consens" server --config c.cfg --node n3 --join --data another) \
    >>"$work/node-2.log" 2>&1 &
pids[2]=$!
until_true 20 is_ready 2
is "a node moves to an empty directory" 0 $?
is "and has all keys" 1 "$(get 2 next '?consistency=local')"
