#!/usr/bin/python3
"""load.py URL CA TOKEN-FILE FOLDER: a load that knows what every response must be, until FOLDER/stop exists.

Each thread increments its own counter, repeating the request with its idempotency key until it has a result, and reads the
counter back on a new connection. A lost or repeated write and a stale read all show as a wrong number. For each write,
FOLDER/acknowledged gets a line with the milliseconds that it took.
"""
import concurrent.futures
import http.client
import pathlib
import ssl
import sys
import time
import urllib.parse

THREADS, RUN_MAX_S, REST_S = 3, 1200, 0.05
address = urllib.parse.urlsplit(sys.argv[1]).netloc
trust = ssl.create_default_context(cafile=sys.argv[2])
token, folder = pathlib.Path(sys.argv[3]).read_text().strip(), pathlib.Path(sys.argv[4])
end = time.monotonic() + RUN_MAX_S


def insist(method, path, **headers):
    while time.monotonic() < end:
        connection = http.client.HTTPSConnection(address, context=trust, timeout=2)
        try:
            connection.request(method, path, headers={"Authorization": "Bearer " + token, **headers})
            response = connection.getresponse()
            if response.status not in (503, 504):
                return response.read().decode().strip()
        except ssl.SSLCertVerificationError:
            raise
        except (OSError, http.client.HTTPException):
            pass  # the node has gone
        finally:
            connection.close()
        time.sleep(REST_S)
    raise TimeoutError(path)


def count(key):
    number = 0
    while not (folder / "stop").exists():
        number, start = number + 1, time.monotonic()
        written = insist("POST", key + "?incr=1", **{"Idempotency-Key": f'"{key} {number}"'})
        took_ms = round(1000 * (time.monotonic() - start))
        read = insist("GET", key)
        assert written == read == str(number), f"{key}: expected {number}, wrote {written}, read {read}"
        with open(folder / "acknowledged", "a") as acknowledged:
            print(took_ms, file=acknowledged)
        time.sleep(REST_S)
    return number


with concurrent.futures.ThreadPoolExecutor(THREADS) as pool:
    print(sum(pool.map(count, [f"/app/counter{index}" for index in range(THREADS)])), "writes were checked")
