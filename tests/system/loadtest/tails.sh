#!/usr/bin/env bash
# The benchmark's tables of tail latency and of the survey, and its modelled disk.
exec /usr/bin/python3 -B "$(dirname "$0")/reporting.py"
