"""health.py ADDRESS CA TOKEN: prints the responses of gRPC's health service, then each change."""
import sys

sys.path.append(f"{sys.path[0]}/../../support")
from grpc_client import Channel

STATUSES = {b"\x08\x01": "SERVING", b"\x08\x02": "NOT_SERVING", b"\x08\x03": "SERVICE_UNKNOWN"}
CHECK, LIST, WATCH = (f"/grpc.health.v1.Health/{name}" for name in ("Check", "List", "Watch"))

channel = Channel(sys.argv[1], 10, ca=sys.argv[2])
print(STATUSES[channel.call(CHECK, {}, bytes)], channel.start(CHECK, {1: b"x"}).code().name,
      channel.call(LIST, {}, bytes).hex(), STATUSES[next(channel.stream(WATCH, {1: b"x"}, bytes))])
for service, code in ((b"etcdserverpb.KV", "OK"), (b"v3lockpb.Lock", "OK"), (b"etcdserverpb.K", "NOT_FOUND")):
    assert channel.start(CHECK, {1: service}).code().name == code, service
# A connection that has shown no credential would end after 30 s.
channel.call("Maintenance/Status", {}, token=sys.argv[3])
for response in channel.stream(WATCH, {}, bytes, timeout=120):
    print(STATUSES[response], flush=True)
