#!/usr/bin/env bash
# On an idle cluster, a voter's disk hangs. No change of members or of the leader comes to rely on it (Z6, Z12).
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"

free_ports 3
for i in 0 1 2; do
    truncate -s 64 "$work/control-$i" # tests/chaos/control.h
    start "$i" CHAOS_CONTROL="$work/control-$i" LD_PRELOAD="$PWD/build/release/chaos-preload.so"
done
until_true 30 all_ready
leader=$(find_leader)
good=$(((leader + 1) % 3))
bad=$(((leader + 2) % 3))
name() { echo "127.0.0.1:${ports[$1]}"; }
ask() { curl -sS -m 30 -w ' %{http_code}' -X "$1" "$(url "$good")/-/$2" "${@:3}" | tr -d '\n'; }

# Each sync now takes 0xff000000 microseconds, which is more than an hour.
printf '\377' | dd of="$work/control-$bad" bs=1 seek=15 conv=notrunc status=none
ballot=$(field "$leader" ballot)
refusal="the voter $(name "$bad") has stopped storing writes.*Check its disk.* 409\$"
like "the other follower is not removed" "$refusal" "$(ask DELETE "members/$(name "$good")?timeout=20s")"
like "the leader is not demoted" "$refusal" "$(ask POST "members/$(name "$leader")/demote?timeout=20s")"
is "the status agrees" 0 "$(field "$leader" failures_tolerated)"
like "that voter does not become the leader" "has stopped storing writes" \
    "$(ask POST "leader?to=$(name "$bad")")"
is "nothing has interrupted the leader" "$ballot" "$(field "$leader" ballot)"
like "that voter can be removed" ' 200$' "$(ask DELETE "members/$(name "$bad")?timeout=20s")"
like "and at once the leader, too" ' 200$' "$(ask DELETE "members/$(name "$leader")?timeout=20s")"
is "the last node serves" created "$(put_until "$good" key value)"
