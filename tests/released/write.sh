#!/usr/bin/env bash
# write.sh [COMMIT]: makes tests/released/COMMIT (default: HEAD) from build/consens, or $CONSENS.
. "$(dirname "$0")/lib.sh"
to=$released/${1:-$(git rev-parse --short=7 HEAD)}
[ ! -e "$to/cluster.tar.xz" ] && mkdir -p "$to" || exit 1

mkdir "$work/cluster"
start_released
is "four nodes are ready" 0 $?
data write 0 >"$to/cluster.json"
is "the cluster took every write" 0 $?
data write 3 >"$to/single.json"
is "the single node took every write" 0 $?
xz "$to"/*.json
every_log_is_cut() { ! ls "$work"/cluster/n[123]/log-0000000001 "$work"/single/log-0000000001; }
until_true 30 every_log_is_cut >/dev/null 2>&1
is "each log begins behind a snapshot" 0 $?
if "$consens" help server | grep -q -- --join; then
    # A member that was named later stands in the Config, which has a format of its own then.
    kill_nine 2
    rm -rf "$work/cluster/n3"
    start_member 2 --join
    until_true 20 is_ready 2
    is "n3 is filled after its disk was lost" 0 $?
fi
# So has a Config whose members have changed.
for i in 0 3; do
    join_new $i --replica
    is "a replica joins" 0 $?
    is "and is removed" 200 "$(code -XDELETE "$(url $i)/-/members/127.0.0.1:$new_port")"
    kill_nine 4
done
stop_released
for name in cluster single; do
    tar -C "$work" --owner=0 --group=0 -cJf "$to/$name.tar.xz" $name
    is "$to/$name.tar.xz" 0 $?
done
