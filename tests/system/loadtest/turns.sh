#!/usr/bin/env bash
# The benchmark's paired turns on a simulated machine.
exec /usr/bin/python3 -B "$(dirname "$0")/pairing.py"
