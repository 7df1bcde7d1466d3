"""Failover: increments a counter COUNT times, each exactly once, while nodes crash or hang.

usage: python3 counter.py URL,URL,... KEY COUNT
"""
import sys
import time

from client import Client, Refused, Unavailable


def main(endpoints: str, key: str, count: str) -> None:
    client = Client(endpoints)
    for _ in range(int(count)):
        print(client.call("json/incr", {"key": key})["value"], flush=True)
        time.sleep(0.1)


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    try:
        main(*sys.argv[1:])
    except (Refused, Unavailable) as failure:
        sys.exit(str(failure))
