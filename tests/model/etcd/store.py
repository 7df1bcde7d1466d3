"""One server of etcd's API, with a stream of watches."""
import queue
import threading

import grpc
from etcd3.etcdrpc import rpc_pb2 as pb, rpc_pb2_grpc as stubs

from grpc_client import Channel
from stream_rules import WatchRules

TIMEOUT_S = 30


class Store:
    def __init__(self, address):
        channel = Channel(address).channel
        self.methods = {**vars(stubs.KVStub(channel)), **vars(stubs.LeaseStub(channel)),
                        **vars(stubs.ClusterStub(channel)), **vars(stubs.MaintenanceStub(channel))}
        self.changed = threading.Condition()
        self.events = {}  # by watch id
        self.endings = {}
        self.confirmations = queue.Queue()
        self.watch_requests = queue.Queue()
        stream = stubs.WatchStub(channel).Watch(iter(self.watch_requests.get, None))
        threading.Thread(target=self.read_watches, args=[stream], daemon=True).start()

    def start(self, method, request):
        """Sends the request. The result waits for the response, or for the error's code and text."""
        if method == "Watch":
            self.watch_requests.put(pb.WatchRequest(create_request=request))
            return lambda: self.confirmations.get(timeout=TIMEOUT_S)
        if method == "LeaseKeepAlive":
            wait = self.methods[method](iter([request]), timeout=TIMEOUT_S).__next__
        else:
            wait = self.methods[method].future(request, timeout=TIMEOUT_S).result

        def outcome():
            try:
                return wait()
            except grpc.RpcError as error:
                return error.code().name, error.details()
        return outcome

    def read_watches(self, stream):
        """A broken rule ends this thread, so the watches lack their events and endings."""
        rules = WatchRules()
        for response in stream:
            rules.check(response.watch_id, response.header.revision, [event.kv.mod_revision for event in response.events],
                        response.created, response.canceled, False)
            with self.changed:
                if response.created:
                    self.events[response.watch_id] = []
                    self.confirmations.put(response)
                elif response.canceled:
                    self.endings.setdefault(response.watch_id, response.compact_revision)
                elif response.events:
                    self.events[response.watch_id] += response.events
                self.changed.notify_all()

    def wait_until(self, holds):
        with self.changed:
            return self.changed.wait_for(holds, TIMEOUT_S)

    def cancel(self, watch):
        self.watch_requests.put(pb.WatchRequest(cancel_request=pb.WatchCancelRequest(watch_id=watch)))

    def take_events(self, watch):
        """After cancel(): the compact revision that ended the watch or 0, and its events."""
        self.wait_until(lambda: watch in self.endings)
        return self.endings.pop(watch, "it did not end"), self.events.pop(watch)
