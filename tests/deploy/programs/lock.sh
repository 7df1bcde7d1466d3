#!/usr/bin/env bash
# One `consens lock` holds a lock. Another waits for the key of the setting, which the trial deletes after the fault.
set -u
"$CONSENS" lock "$ROW/lock" -- sh -c 'echo ready; exec sleep 3600' &
holder=$!
until "$CONSENS" get "$ROW/setting" &>/dev/null; do sleep 2; done
"$CONSENS" lock "$ROW/setting" -- echo saw 2 &
echo saw 1
wait $holder
echo "lost: exit code $?"
