"""writer.py put|lost PORT PREFIX BYTES COUNT: puts that many keys and prints each acknowledgement, or counts the lost ones."""
import http.client
import os
import sys

verb, port, prefix, size, count = sys.argv[1:]
connection = http.client.HTTPConnection("127.0.0.1", int(port), timeout=60)
lost = 0
for number in range(1, int(count) + 1):
    key = f"/{prefix}/{number}"
    value = (key.encode() * (int(size) // len(key) + 1))[:int(size)]
    connection.request(*(("PUT", key, value) if verb == "put" else ("GET", key)))
    response = connection.getresponse()
    lost += response.read() != value
    if response.status not in ((201,) if verb == "put" else (200, 404)):
        sys.exit(f"{key}: status {response.status}")
    if verb == "put":
        os.write(1, f"acknowledged {port} {prefix} {number}.\n".encode())
print(lost if verb == "lost" else "finished")
