#!/usr/bin/env bash
# A copied member that cannot get its vote does not hold up `systemctl start` for long.
# needs: more time (start/ready_copy.sh has the wait for the vote)
LIMIT=1 exec bash "$(dirname "$0")/ready_copy.sh"
