"""health.py ADDRESS CA TOKEN: prints the responses of gRPC's health service, then each change."""
import sys

import grpc

STATUSES = {b"\x08\x01": "SERVING", b"\x08\x02": "NOT_SERVING", b"\x08\x03": "SERVICE_UNKNOWN"}
NAMED = b"\x0a\x01x"

with open(sys.argv[2], "rb") as ca:
    channel = grpc.secure_channel(sys.argv[1], grpc.ssl_channel_credentials(ca.read()),
                                  [("grpc.enable_http_proxy", 0)])
check = channel.unary_unary("/grpc.health.v1.Health/Check")
watch = channel.unary_stream("/grpc.health.v1.Health/Watch")
print(STATUSES[check(b"", timeout=10)], check.future(NAMED, timeout=10).code().name,
      channel.unary_unary("/grpc.health.v1.Health/List")(b"", timeout=10).hex(),
      STATUSES[next(watch(NAMED, timeout=10))])
for service, code in ((b"etcdserverpb.KV", "OK"), (b"v3lockpb.Lock", "OK"), (b"etcdserverpb.K", "NOT_FOUND")):
    assert check.future(bytes([10, len(service)]) + service, timeout=10).code().name == code, service
# A connection that has shown no credential would end after 30 s.
channel.unary_unary("/etcdserverpb.Maintenance/Status")(b"", timeout=10, metadata=[("token", sys.argv[3])])
for response in watch(b"", timeout=120):
    print(STATUSES[response], flush=True)
