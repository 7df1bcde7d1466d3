#!/usr/bin/python3
"""Replays the calls of jetcd, Java's client, with its default timers and its reactions to errors.

The holder, the watcher and the writer are three clients, so none renews the login of another.
"""
import os
import queue
import sys
import threading
import time

import grpc
from grpc_client import Channel

ROW = os.environ["ROW"].encode()
TTL_S = 60  # jetcd has no default; with much less, no lease outlasts the 40 s in which it notices a silent node
PAUSE_S = 0.5
INVALID_TOKEN, DENIED, NO_LEADER = "etcdserver: invalid auth token", "etcdserver: permission denied", "etcdserver: no leader"


def say(line):
    sys.stdout.write(line + "\n")


class Client(Channel):
    def __init__(self):
        super().__init__("ipv4:" + os.environ["ENDPOINTS"], ca=os.environ["CA"], ssl_target_name_override="localhost",
                         lb_policy_name="round_robin", use_local_subchannel_pool=1, keepalive_time_ms=30000, keepalive_timeout_ms=10000,
                         keepalive_permit_without_calls=1, primary_user_agent="grpc-java-netty",
                         **{"http2.max_pings_without_data": 0, "http2.bdp_probe": 0})
        self.token = None

    def call(self, *arguments, **options):
        """Unlike grpcio, Java's gRPC repeats a call once after REFUSED_STREAM."""
        try:
            return super().call(*arguments, **options)
        except grpc.RpcError as error:
            if "RST_STREAM with error code 7" not in error.details():
                raise
        return super().call(*arguments, **options)

    def invoke(self, function, request, metadata=(), is_login=False):
        if is_login:
            return function(request)
        if not self.token:
            login = {1: os.environb[b"CONSENS_USER"], 2: os.environb[b"CONSENS_PASSWORD"]}
            self.token = self.call("Auth/Authenticate", login, is_login=True)[2].decode()
        return function(request, metadata=[("token", self.token), *metadata], wait_for_ready=True)


class Holder(Client):
    """Opens a new stream after any error, always with the first login, and gives up a TTL after the last response."""

    def run(self):
        self.lease = self.call("Lease/LeaseGrant", {1: TTL_S})[2]
        self.call("KV/Put", {1: ROW + b"/lock", 3: self.lease})
        self.requests, self.due, self.deadline = queue.Queue(), 0, time.monotonic() + TTL_S
        threading.Thread(target=self.receive, daemon=True).start()
        while time.monotonic() < self.deadline:
            if time.monotonic() > self.due:
                self.requests.put({1: self.lease})
            time.sleep(PAUSE_S)
        say("lost")

    def receive(self):
        while time.monotonic() < self.deadline:
            try:
                for response in self.stream("Lease/LeaseKeepAlive", iter(self.requests.get, None), metadata=[("hasleader", "true")]):
                    self.due, self.deadline = time.monotonic() + response[3] / 3, time.monotonic() + response[3]
                    is_holding.set()
                return  # jetcd does not reopen a stream that ends without an error
            except grpc.RpcError as error:
                say(f"no renewal: {error.details()}")
            self.requests.put(None)
            self.requests = queue.Queue()
            time.sleep(PAUSE_S)


class Watcher(Client):
    """Logs in again only after a response that both creates and cancels the watch."""

    revision = 0

    def run(self):
        is_holding.wait()
        while self.watch():
            time.sleep(PAUSE_S)
        say("the watcher is closed")

    def watch(self):
        """Returns whether to resume."""
        requests = queue.Queue()
        requests.put({1: {1: ROW + b"/setting", 3: self.revision}})
        try:
            for response in self.stream("Watch/Watch", iter(requests.get, None)):
                if response[4]:
                    reason, self.token = str(response[6]), None
                    say(f"no watch: {reason}")
                    return response[3] and (INVALID_TOKEN in reason or DENIED in reason)
                if response[3]:
                    self.revision = max(self.revision, response.revision)
                    say("ready")
                for event in response.all(11):
                    self.revision = event.part(2)[3] + 1
                    say("saw " + event.part(2)[5].decode())
            return False
        except grpc.RpcError as error:
            say(f"no watch: {error.details()}")
            # Without a token the login has failed, which jetcd turns into the final UNAUTHENTICATED.
            return self.token and error.code() in (grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.INTERNAL) and error.details() != NO_LEADER
        finally:
            requests.put(None)


class Writer(Client):
    """Repeats a put only for an invalid login, and at most twice."""

    def run(self):
        while True:
            say(self.put())
            time.sleep(1)

    def put(self):
        for _ in range(3):
            try:
                self.call("KV/Put", {1: ROW + b"/written"})
                return "wrote"
            except grpc.RpcError as error:
                if error.details() != INVALID_TOKEN:
                    return f"failed: {error.details()}"
            self.token = None
            time.sleep(PAUSE_S)
        return f"failed: {INVALID_TOKEN}"


is_holding = threading.Event()
for client in Holder(), Watcher():
    threading.Thread(target=client.run, daemon=True).start()
Writer().run()
