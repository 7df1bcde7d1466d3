"""Programs for own_space.sh.

    own_space.py fill DIRECTORY PAUSE takes all space there, and whatever becomes free, for ten minutes
    own_space.py work COUNT PORT...   so many MB of overwrites, with a lock and a read for each. No request is
                                      repeated. Prints "ok", or the first answer that is wrong
"""
import concurrent.futures
import os
import sys
import time

from volumes import ask

KEYS = 10


def fill(directory, pause_s):
    deadline = time.monotonic() + 600
    file = os.open(f"{directory}/other", os.O_WRONLY | os.O_CREAT)
    step = 1 << 28
    while time.monotonic() < deadline:
        try:
            os.posix_fallocate(file, os.fstat(file).st_size, step)
        except OSError:
            time.sleep(float(pause_s) if step == 4096 else 0)
            step = step // 16 if step > 4096 else 1 << 20


def work(count, *ports):
    wrong = []

    def turn(index):
        port = int(ports[index % len(ports)])
        lock = f"/locks/{os.getpid()}-{index}"
        for method, path, body, headers, right in (
                ("PUT", lock + "?ttl=30s", b"mine", {"If-None-Match": "*"}, (201,)),
                ("PUT", f"/big/{index % KEYS}", bytes([65 + index % 26]) * 1000000, {}, (200, 201)),
                ("GET", lock, None, {}, (200,)),
                ("DELETE", lock, None, {}, (200,))):
            if not wrong:
                status, text = ask(port, method, path, body, headers)
                if status not in right:
                    wrong.append(f"{method} {path} in turn {index}: {status} {text[:300]}")

    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        list(pool.map(turn, range(int(count))))
    print(wrong[0] if wrong else "ok")


if __name__ == "__main__":
    {"fill": fill, "work": work}[sys.argv[1]](*sys.argv[2:])
