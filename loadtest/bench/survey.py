"""The rows of the survey: each feature through each of its interfaces, with a small and a large input."""
import os
from dataclasses import dataclass, replace
from typing import Any, Optional

import survey_jobs as jobs
import waits
from load import Workload
from survey_jobs import command
from survey_stores import PLAIN, SECURE, SETUPS

NEW = "0.11.0"
FAST, STEADY, SLOW, SLOWEST = 1.5, 2, 4, 6  # ROUNDS is divided by this pace, so that long jobs get fewer rounds
KEY = "few/k00000000"


@dataclass(frozen=True)
class Job:
    name: str
    label: str  # with etcd, it must be clear without the row above
    loop: jobs.Loop
    pace: float
    has_etcd: bool = False
    setups: tuple[str, ...] = SETUPS
    since: str = "0.0.0"  # the first release that can do it
    is_of_no_store: bool = False
    keys: Optional[str] = None  # a prefix of jobs.KEYS that it needs, besides the section's


Family = tuple[Job, ...]  # jobs that a reader will compare. They share their rounds


@dataclass(frozen=True)
class Section:
    """One table, for which the stores start anew."""
    name: str
    title: str
    families: tuple[Family, ...]
    prefixes: tuple[str, ...] = ("few/",)  # of jobs.KEYS, which all stores hold
    size: int = 3

    def list_jobs(self) -> list[Job]:
        return [job for family in self.families for job in family]


def once(name: str, label: str, timer: jobs.Timer, pace: float = FAST, **fields: Any) -> Family:
    return (Job(name, label, lambda store, _: timer(store), pace, **fields),)


def whole(name: str, label: str, ours: str, etcdctl: str = "", pace: float = FAST, feed: str = os.devnull,
          **fields: Any) -> Family:
    return once(name, label, command(ours, etcdctl, feed), pace, has_etcd=bool(etcdctl), **fields)


def https_alone(name: str, ours: str) -> Family:
    return once(f"{name}_https", "… over HTTPS alone", jobs.over_https_alone(ours), setups=(SECURE,), since=NEW)


def load(name: str, label: str, workload: Workload, pace: float = STEADY) -> Job:
    return Job(name, label, jobs.load(workload), pace, has_etcd=workload.protocol != "zeromq")


def lone(mix: str) -> Family:
    grpc = Workload("grpc", mix, 1)
    return (load(f"{mix}_grpc", f"{mix.title()} over gRPC", grpc),
            load(f"{mix}_follower", f"{mix.title()} over gRPC at a follower", replace(grpc, is_at_follower=True)),
            load(f"{mix}_http", f"{mix.title()} over HTTP", replace(grpc, protocol="http")),
            *[Job("put_quota", "… under a quota", jobs.put_under_quota, STEADY, setups=(SECURE,),
                  since=NEW)] * (mix == "put"),
            load(f"{mix}_zeromq", f"{mix.title()} over ZeroMQ", replace(grpc, protocol="zeromq")),
            Job(f"{mix}_library", "… through libconsens", jobs.library(f"--calls 1 --mix {mix}"), STEADY),
            Job(f"{mix}_limit", f"The limit of a {mix}", jobs.limit(mix), STEADY, setups=(PLAIN,), is_of_no_store=True))


def megabyte(mix: str) -> Family:
    grpc = Workload("grpc", mix, 1, keys=4, value_bytes=1_000_000, prefix="megabyte-")
    return (load(f"{mix}_mb_grpc", f"{mix.title()} of 1 MB over gRPC", grpc, SLOW),
            load(f"{mix}_mb_http", f"{mix.title()} of 1 MB over HTTP", replace(grpc, protocol="http"), SLOW))


def watched(watchers: int, pace: float = STEADY) -> Family:
    return (load(f"watchers_{watchers}", f"Steady puts, each until {watchers} watchers have it",
                 Workload("grpc", "put", 1, connections=50, watchers=watchers), pace),)


def in_flight(name: str, label: str, options: str) -> Job:
    """Its turns are longer, because the client first opens its sessions."""
    return Job(name, label, lambda store, seconds: jobs.library(options, 100_000)(store, 3 * seconds), STEADY)


def call(name: str, label: str, timer: waits.Call) -> Family:
    return once(name, label, jobs.grpc_call(timer), STEADY, has_etcd=True)


SECTIONS = (
    Section("commands", "Whole commands", (
        whole("version", "`version`", "version", "version", setups=(PLAIN,)),
        whole("get", "`get`", f"get {KEY}", f"get {KEY}")
        + once("get_tcp", "… with `tcp://` endpoints", jobs.get_at_client_ports) + https_alone("get", f"get {KEY}"),
        whole("put", "`put`", "put key value", "put key value") + https_alone("put", "put key value"),
        whole("lock", "`lock -- true`", "lock name -- true", "lock name -- true")
        + https_alone("lock", "lock name -- true"),
        whole("txn", "`txn` of 128 puts", "txn", "txn", feed="txn"),
        whole("ls", "`ls` of 10 keys", "ls few/", "get --prefix --keys-only few/")
        + whole("ls_users", "… with values and authors", "ls --users few/", setups=(SECURE,), since=NEW),
        whole("env", "`env -- true` with 10 keys", "env few/ -- true"),
        whole("sync", "`sync --once` of 10 keys", "sync --once few/ sync{}"),
        once("apply", "`apply` of 10 changed files", jobs.apply("few/"), since=NEW),
        once("undo", "`undo` of 10 deleted keys", jobs.undo("few/"), STEADY),
        once("rollback", "`rollback` of 10 keys", jobs.rollback("few/")),
        once("history", "`history` of 10 keys", jobs.history("few/")),
        once("erase", "`erase`", jobs.erase, since=NEW),
        whole("status", "`status`", "status", "endpoint status"),
        whole("member_ls", "`member ls`", "member ls", "member list"),
        whole("snapshot", "`snapshot save` of a small store", "snapshot save saved", "snapshot save saved"),
        once("shares", "`status` with the shares of 32 users", jobs.with_users("status"), setups=(SECURE,), since=NEW),
        once("token_ls", "`token ls -l` of those users", jobs.with_users("token ls -l"), setups=(SECURE,), since=NEW),
        whole("token_add", "`token add`", "token add new{} --write new/", setups=(SECURE,)),
        once("leader", "`leader`", jobs.transfer_leadership, SLOW, has_etcd=True))),
    Section("lone", "One request at a time", (
        lone("put"), lone("get"),
        once("curl_put", "Put by curl, on a new connection", jobs.curl(lambda store: store.put_request("key", "value")),
             has_etcd=True),
        once("curl_get", "Get by curl, on a new connection", jobs.curl(lambda store: store.get_request(KEY)), has_etcd=True),
        once("undo_http", "Undo of 10 keys over HTTP", jobs.undo_over_http, STEADY, since=NEW),
        call("txn_grpc", "Txn of 128 puts over gRPC", jobs.transaction),
        call("lock_grpc", "Free Lock", waits.lock),
        call("renewal", "Renewal of a lease", waits.renewal),
        call("time_to_live", "TimeToLive of a lease", waits.time_to_live))),
    Section("events", "From a change to its effect", (
        watched(5), watched(100, SLOW), watched(500),
        once("watch", "A put to the line of `watch`", jobs.watch, STEADY, has_etcd=True),
        once("watch_http", "A put to the line of a watch over HTTP", jobs.watch_over_http, STEADY, has_etcd=True),
        once("env_restart", "A put to the new process of `env --restart`", jobs.restart_by_env, SLOW),
        once("sync_file", "A put to the file of `sync`", jobs.sync(jobs.LONG_REST_S), SLOW),
        once("sync_again", "… 30 ms after another change", jobs.sync(jobs.LONG_REST_S, jobs.SHORTLY_S), SLOW),
        once("hand_over", "The end of a command under `lock` to the waiter's", jobs.hand_lock_over, SLOW, has_etcd=True),
        once("hand_over_grpc", "Unlock to the waiter's Lock, over gRPC", jobs.grpc_call(waits.hand_over, 1), SLOW,
             has_etcd=True))),
    Section("large", "Large inputs", prefixes=("many/",), families=(
        whole("ls_many", "`ls` of 100,000 keys", "ls many/", "get --prefix --keys-only many/", SLOWEST)
        + whole("ls_users_many", "… with values and authors", "ls --users many/", "", SLOWEST, setups=(SECURE,),
                since=NEW),
        whole("export", "`export` of 100,000 keys", "export many/", "get --prefix -w json many/", SLOWEST),
        whole("snapshot_many", "`snapshot save` of 100,000 keys", "snapshot save saved", "snapshot save saved", SLOWEST),
        once("verify", "`snapshot verify` of that file", jobs.verify, SLOW),
        once("restore", "`snapshot restore` of three nodes, to the first write", jobs.restore, SLOWEST, has_etcd=True,
             setups=(PLAIN,)),
        once("bootstrap_from", "A restore by `bootstrap --from`, to the first write", jobs.restore_by_bootstrap, SLOWEST,
             has_etcd=True, setups=(SECURE,), since=NEW),
        once("rejoin", "A follower's restart, to its first write", lambda store: jobs.stop_and_start(store)[1], SLOWEST,
             has_etcd=True, setups=(PLAIN,)),
        once("import", "`import` of 100,000 keys", jobs.import_many, SLOW),
        once("erase_many", "`erase` in that store", jobs.erase, SLOW, since=NEW),
        whole("env_some", "`env -- true` with 5,000 keys", "env some/ -- true", "", SLOW, keys="some/"),
        whole("sync_some", "`sync --once` of 5,000 keys", "sync --once some/ sync{}", "", SLOWEST, keys="some/"),
        once("apply_some", "`apply` of 5,000 files, 100 of them changed", jobs.apply("some/"), SLOW, since=NEW),
        once("undo_some", "`undo` of 5,000 deleted keys", jobs.undo("some/"), SLOWEST, keys="some/"),
        once("rollback_some", "`rollback` of 5,000 keys", jobs.rollback("some/"), SLOW, keys="some/"),
        once("history_some", "`history` of 5,000 keys", jobs.history("some/"), SLOW, keys="some/"),
        (in_flight("library_puts", "100,000 puts through libconsens, 1,024 in flight", "--mix put"),
         in_flight("library_puts_once", "… with `CONSENS_AT_MOST_ONCE`", "--mix put --at-most-once 1"),
         in_flight("library_gets", "100,000 gets, likewise", "--mix get")),
        whole("put_mb", "`put` of 1 MB", "put big -", "put big", SLOW, feed="megabyte")
        + once("get_mb", "`get` of 1 MB", jobs.get_megabyte, SLOW, has_etcd=True),
        megabyte("get"), megabyte("put"))),
    Section("starts", "Starts and stops", size=1, families=(
        once("dev_1", "`dev 1`", jobs.dev(1), SLOWEST, setups=(PLAIN,)),
        once("dev_3", "`dev 3`", jobs.dev(3), SLOW, has_etcd=True, setups=(PLAIN,)),
        once("start_3", "First start of three nodes", jobs.first_start(3), SLOW, has_etcd=True),
        once("start_1", "First start of one node", jobs.first_start(1), SLOWEST, has_etcd=True),
        once("restart", "Restart of one node", lambda store: jobs.stop_and_start(store)[1], SLOWEST, has_etcd=True),
        once("stop", "Stop of one node", lambda store: jobs.stop_and_start(store)[0], SLOWEST, has_etcd=True))),
)
