#!/usr/bin/env bash
# A failed assertion fails one seed of the simulator, and the other seeds still run.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"

ulimit -c 0
mkfifo "$work/trace"
build/release/sim --seeds 3 --trace >"$work/trace" &
helpers+=($!)
# A trace is far longer than a pipe, so the first seed cannot end before the signal.
exec 3<"$work/trace"
read -r _ <&3
kill -ABRT "$(pgrep -P "${helpers[0]}")"
cat <&3 >"$work/rest"
wait "${helpers[0]}"
is "the run fails" 1 $?
like "the crash names its seed" 'seed=1 found=crash' "$(grep -a found= "$work/rest")"
is "the other seeds pass" '2 passed, 1 failed' "$(tail -n 1 "$work/rest")"
