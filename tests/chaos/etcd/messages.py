"""etcd's messages, as far as the test uses them, and the plain values that the checker compares."""
import collections
import os
import re
import types
import zlib

os.environ.update(GRPC_VERBOSITY="NONE", GRPC_ENABLE_FORK_SUPPORT="0")
from google.protobuf import descriptor_pb2, message_factory  # noqa: E402

# name=number, then :b for bytes or :Message (the default is int64), then * for a list
SCHEMA = dict(
    Header="revision=3",
    Empty="",
    Plain="header=1:Header",
    Number="n=1",
    KV="key=1:b create=2 mod=3 version=4 value=5:b lease=6",
    Range="key=1:b end=2:b limit=3 revision=4 order=5 serializable=7 keys_only=8 count_only=9",
    RangeR="header=1:Header kvs=2:KV* more=3 count=4",
    Put="key=1:b value=2:b lease=3 prev=4",
    PutR="header=1:Header prev=2:KV",
    Del="key=1:b end=2:b prev=3",
    DelR="header=1:Header deleted=2 prev=3:KV*",
    Compare="result=1 target=2 key=3:b version=4 create=5 mod=6 end=64:b",
    Step="range=1:Range put=2:Put delete=3:Del txn=4:Txn",
    StepR="range=1:RangeR put=2:PutR delete=3:DelR txn=4:TxnR",
    Txn="compare=1:Compare* success=2:Step* failure=3:Step*",
    TxnR="header=1:Header succeeded=2 steps=3:StepR*",
    Grant="ttl=1 id=2",
    LeaseR="header=1:Header id=2 ttl=3",
    Lock="name=1:b lease=2 value=3:b",
    Unlock="key=1:b",
    Leader="name=1:b key=2:b rev=3 lease=4",
    CampaignR="header=1:Header leader=2:Leader",
    Proclaim="leader=1:Leader value=2:b",
    Create="key=1:b end=2:b start=3 notify=4 filters=5* prev=6 id=7 fragment=8",
    Watch="create=1:Create cancel=2:Number progress=3:Empty",
    Event="deleted=1 kv=2:KV prev=3:KV",
    WatchR="header=1:Header id=2 created=3 canceled=4 compacted=5 reason=6:b fragment=7 events=11:Event*")


def make_messages():
    kinds = descriptor_pb2.FieldDescriptorProto
    file = descriptor_pb2.FileDescriptorProto(name="robust.proto", package="r")
    for name, fields in SCHEMA.items():
        message = file.message_type.add(name=name)
        for word, number, kind, many in re.findall(r"(\w+)=(\d+):?(\w*)(\*?)", fields):
            field = message.field.add(name=word, number=int(number),
                                      label=kinds.LABEL_REPEATED if many else kinds.LABEL_OPTIONAL,
                                      type={"": kinds.TYPE_INT64, "b": kinds.TYPE_BYTES}.get(kind, kinds.TYPE_MESSAGE))
            if field.type == kinds.TYPE_MESSAGE:
                field.type_name = ".r." + kind
    return types.SimpleNamespace(**{name[2:]: made for name, made in message_factory.GetMessages([file]).items()})


M = make_messages()
CALLS = dict(
    range=("KV/Range", M.Range, M.RangeR),
    put=("KV/Put", M.Put, M.PutR),
    delete=("KV/DeleteRange", M.Del, M.DelR),
    txn=("KV/Txn", M.Txn, M.TxnR),
    compact=("KV/Compact", M.Number, M.Plain),
    defrag=("Maintenance/Defragment", M.Empty, M.Plain),
    grant=("Lease/LeaseGrant", M.Grant, M.LeaseR),
    revoke=("Lease/LeaseRevoke", M.Number, M.Plain),
    renew=("Lease/LeaseKeepAlive", M.Number, M.LeaseR),
    lock=("/v3lockpb.Lock/Lock", M.Lock, M.Plain),
    unlock=("/v3lockpb.Lock/Unlock", M.Unlock, M.Plain),
    campaign=("/v3electionpb.Election/Campaign", M.Lock, M.CampaignR),
    proclaim=("/v3electionpb.Election/Proclaim", M.Proclaim, M.Plain),
    resign=("/v3electionpb.Election/Resign", M.Proclaim, M.Plain))

Item = collections.namedtuple("Item", "key create mod version value lease")
ALL = dict(key=b"\0", end=b"\0")


def short(value):
    return value if len(value) < 40 else value[:20] + b"#%x" % zlib.crc32(value)


def item(kv):
    return Item(kv.key, kv.create, kv.mod, kv.version, short(kv.value), kv.lease)


def prefix(start):
    return dict(key=start, end=start[:-1] + bytes([start[-1] + 1]))


def within(keys, key):
    if not keys.get("end"):
        return key == keys["key"]
    return keys["key"] <= key and (keys["end"] == b"\0" or key < keys["end"])


def plain(kind, response):
    """A response in the form that the model gives."""
    if kind == "range":
        return [item(kv) for kv in response.kvs], bool(response.more), response.count
    if kind == "put":
        return item(response.prev) if response.HasField("prev") else None
    if kind == "delete":
        return response.deleted, [item(kv) for kv in response.prev]
    if kind == "txn":
        return bool(response.succeeded), [(field.name, plain(field.name, inner))
                                          for step in response.steps for field, inner in step.ListFields()]
    return getattr(response, "ttl", None)


def has_changed(kind, result):
    if kind == "txn":
        return any(has_changed(*step) for step in result[1])
    return kind == "put" or (kind == "delete" and result[0] > 0)


def outcome_of(error_text):
    """`no` for the errors that etcd.md lists as not applied, else `unknown`."""
    is_from_node = re.match("etcdserver: |consens|mutex: |election: ", error_text)
    return "no" if is_from_node and not re.search("timed out|was applied", error_text) else "unknown"
