#!/usr/bin/python3
"""primaries.py PORT PORT: tells which of two PostgreSQL servers accept writes.

It asks five times a second, for an hour at most, and prints a line whenever the answer changes:
pg0, pg1, none or both.
"""
import sys
import time

import psycopg2

LIFE_SECONDS = 3600
connections = {}


def is_writable(port):
    try:
        if port not in connections:
            connections[port] = psycopg2.connect(host="127.0.0.1", port=port, user="postgres")
            connections[port].autocommit = True
        cursor = connections[port].cursor()
        cursor.execute("select case when not pg_is_in_recovery() then txid_current() end")
        return cursor.fetchone()[0] is not None
    except psycopg2.Error:
        if port in connections and connections[port].closed:
            del connections[port]
        return False


def sample(first, second):
    before, other = is_writable(first), is_writable(second)
    if before and other:  # or the role has moved between the two questions
        return "both" if is_writable(first) else "pg1"
    return "pg0" if before else "pg1" if other else "none"


def main():
    last = None
    end = time.monotonic() + LIFE_SECONDS
    while time.monotonic() < end:
        state = sample(*sys.argv[1:])
        if state != last:
            print(state, flush=True)
        last = state
        time.sleep(0.2)


main()
