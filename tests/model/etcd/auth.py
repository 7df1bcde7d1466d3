#!/usr/bin/python3
"""auth.py --seed N --requests N ETCD NODE...: sends the same random changes of users and roles, and requests under them, to
a fresh etcd and to a fresh cluster, and compares all responses and events. auth_differences.py has the allowed differences."""
import argparse
import collections
import os
import queue
import random
import sys
import threading

import grpc
from etcd3.etcdrpc import rpc_pb2 as pb

sys.path.append(f"{sys.path[0]}/../../support")
import auth_differences
from auth_drawing import AuthDrawer, Login
from drawing import covers
from grpc_client import Channel
from run import Difference, normalize
from store import TIMEOUT_S

WATCHES_MAX = 4
LOGINS_MAX = 12
CHANGES = ("AuthEnable", "AuthDisable", "UserDelete", "UserChangePassword", "UserGrantRole", "UserRevokeRole",
           "RoleDelete", "RoleGrantPermission", "RoleRevokePermission")  # those that can concern a watch


def describe(method):
    """The service and the response's type."""
    if method == "AuthStatus":
        return "Auth", pb.LeaseGrantResponse  # the library lacks it; ID is `enabled`, and TTL is `authRevision`
    if method.startswith(("Auth", "User", "Role")):
        return "Auth", getattr(pb, f"Auth{method.removeprefix('Auth')}Response")
    service = {"Status": "Maintenance"}.get(method, "Lease" if method.startswith("Lease") else "KV")
    return service, getattr(pb, f"{method}Response")


def error_of(error):
    return error.code().name, error.details()


class Server(Channel):
    def ask(self, method, request, token):
        """The response, or the error's code and text."""
        service, response_type = describe(method)
        options = dict(parse=response_type.FromString, token=token, timeout=TIMEOUT_S)
        try:
            if method == "LeaseKeepAlive":
                return next(self.stream(f"{service}/{method}", iter([request]), **options))
            return self.call(f"{service}/{method}", request, **options)
        except grpc.RpcError as error:
            return error_of(error)


class Watch:
    """A stream with one watch. `ending` is the reason of its cancellation, or the stream's error."""

    def __init__(self, server, request, token):
        self.request, self.events, self.created, self.ending = request, [], None, None
        self.changed, self.requests = threading.Condition(), queue.Queue()
        self.requests.put(pb.WatchRequest(create_request=request))
        self.stream = server.stream("Watch/Watch", iter(self.requests.get, None), pb.WatchResponse.FromString, token=token)
        threading.Thread(target=self.read, daemon=True).start()
        assert self.wait_until(lambda: self.created), f"Watch {request} gets no response"

    def read(self):
        try:
            for response in self.stream:
                with self.changed:
                    self.created = self.created or response
                    self.events += response.events
                    self.ending = response.cancel_reason or "cancelled" if response.canceled else self.ending
                    self.changed.notify_all()
        except grpc.RpcError as error:
            with self.changed:
                self.ending = self.ending or error_of(error)
                self.changed.notify_all()

    def wait_until(self, holds):
        with self.changed:
            return self.changed.wait_for(lambda: self.ending or holds(), TIMEOUT_S)

    def close(self):
        self.requests.put(None)
        self.stream.cancel()


class Trial:
    def __init__(self, seed, etcd, nodes):
        self.etcd, self.nodes = Server(etcd), [Server(node) for node in nodes]
        version = self.etcd.ask("Status", b"", None).version
        print("etcd", version)
        self.release = tuple(map(int, version.split(".")))
        self.drawer = AuthDrawer(random.Random(seed), self.release)
        self.revision = 1
        self.counts = collections.Counter()
        self.recent = collections.deque(maxlen=5)  # the last changes, for the report
        self.watches = []  # ours, each with its user or None
        self.everything = Watch(self.etcd, pb.WatchCreateRequest(key=b"\0", range_end=b"\0"), None)  # etcd never ends it

    def ask_etcd(self, method, request, login):
        return self.etcd.ask(method, request, login and auth_differences.their_token(self, method, login))

    def compare(self, method, request, login, theirs, ours):
        self.counts[method] += 1
        if isinstance(theirs, tuple):
            self.counts[theirs[1]] += 1
        theirs, ours = auth_differences.reconcile(self, method, request, login, theirs, ours)
        if normalize(request, theirs) != normalize(request, ours):
            state = "on" if self.drawer.is_enabled else "off"
            raise Difference(f"{method} {request} by {login}, with auth {state} --- etcd {theirs} --- consens {ours}")

    def ask(self, method, request, login):
        if method in CHANGES:
            self.compare_events()  # a watch that loses its right may also lose the events that wait for it
        node = self.drawer.chance.choice(self.nodes)
        theirs = auth_differences.find_refusal(self, method, request, login) or self.ask_etcd(method, request, login)
        ours = node.ask(method, request, login and login.ours)
        if method == "Authenticate" and not isinstance(theirs, tuple) and not isinstance(ours, tuple):
            self.drawer.logins = self.drawer.logins[-LOGINS_MAX:] + [Login(request.name, theirs.token, ours.token)]
            theirs.token = ours.token = ""
        is_done = not isinstance(theirs, tuple)
        self.compare(method, request, login, theirs, ours)
        if is_done:
            self.revision = max(self.revision, theirs.header.revision)
            self.note(method, request)
        if is_done and method in CHANGES:
            self.compare_endings()

    def note(self, method, request):
        drawer = self.drawer
        if method in CHANGES or method in ("UserAdd", "RoleAdd"):
            self.recent.append(f"{method} {request}")
        if method in ("UserAdd", "UserChangePassword"):
            drawer.passwords[request.name] = request.password
        elif method == "UserDelete":
            del drawer.passwords[request.name]
        elif method == "RoleGrantPermission":
            drawer.granted = drawer.granted[-12:] + [(request.name, request.perm.key, request.perm.range_end)]
        elif method in ("AuthEnable", "AuthDisable"):
            drawer.is_enabled = method == "AuthEnable"
        for login in drawer.logins + [owner for _, owner in self.watches if owner]:
            login.is_outdated |= method == "AuthDisable"
            login.is_outdated |= method in ("UserDelete", "UserChangePassword") and login.name == request.name

    # ---- watches ----

    def watch(self, request, login):
        """As in etcd, a node may begin a watch at the revision that it has, so each node first catches up."""
        node = self.drawer.chance.choice(self.nodes)
        root = self.drawer.current("root")
        node.ask("Range", pb.RangeRequest(key=b"a"), root and root.ours)
        theirs = Watch(self.etcd, request, login and auth_differences.their_token(self, "Watch", login))
        ours = Watch(node, request, login and login.ours)
        outcomes = [("refused", one.ending) if one.ending else one.created for one in (theirs, ours)]
        if not theirs.ending and auth_differences.find_refusal(self, "Watch", request, login):
            outcomes[0] = "refused", "rpc error: code = PermissionDenied desc = etcdserver: permission denied"
        self.compare("Watch", request, login, *outcomes)
        theirs.close()
        if ours.ending:
            ours.close()
            return
        self.watches.append((ours, Login(login.name, "", "") if self.drawer.is_enabled else None))
        if len(self.watches) > WATCHES_MAX:
            self.compare_events()
            self.watches.pop(0)[0].close()

    def compare_events(self):
        known = self.everything.events
        if not self.everything.wait_until(lambda: self.revision == 1 or known and known[-1].kv.mod_revision >= self.revision):
            raise Difference(f"The watch of all keys does not reach revision {self.revision}")
        for watch, login in self.watches:
            first = watch.created.header.revision + 1
            expected = [event for event in known if event.kv.mod_revision >= first and covers(watch.request, event.kv.key)]
            watch.wait_until(lambda: len(watch.events) >= len(expected))
            if watch.events != expected or watch.ending:
                raise Difference(f"Watch {watch.request} by {login} --- etcd {len(expected)} events "
                                 f"--- consens {len(watch.events)} events, and the ending {watch.ending}")
        oldest = min((watch.created.header.revision for watch, _ in self.watches), default=self.revision)
        del known[:sum(event.kv.mod_revision < oldest for event in known[:-1])]

    def compare_endings(self):
        for watch, login in list(self.watches):
            if auth_differences.ends_watch(self, watch.request, login):
                watch.wait_until(lambda: False)
                if not watch.ending:
                    raise Difference(f"Watch {watch.request} by {login} goes on without its right")
                self.counts["watches that lost their right"] += 1
                self.watches.remove((watch, login))
                watch.close()

    def run(self, count):
        for _ in range(count):
            method, request, login = self.drawer.call()
            if method == "Watch":
                self.watch(request, login)
            elif method != "RoleGrantPermission" or not auth_differences.repeats_permission(self, request):
                self.ask(method, request, login)
        self.compare_events()


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--requests", type=int, default=10000)
    parser.add_argument("etcd")
    parser.add_argument("nodes", nargs="+")
    arguments = parser.parse_args()
    trial = Trial(arguments.seed, arguments.etcd, arguments.nodes)
    try:
        trial.run(arguments.requests)
    except Difference as difference:
        for line in [*trial.recent, f"seed {arguments.seed}: {difference}"]:
            print(" ".join(line.split()).replace(" --- ", "\n--- "))
        return 1
    for name, count in sorted(trial.counts.items()):
        print(f"{count:8} {name}")
    return 0


if __name__ == "__main__":
    code = main()
    print(end="", flush=True)
    os._exit(code)  # gRPC's threads would keep the process
