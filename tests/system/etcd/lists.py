"""lists.py ADDRESSES: sends RangeStream to all nodes in turn, as kube-apiserver does, and never repeats one."""
import concurrent.futures
import sys
import time

sys.path.append(f"{sys.path[0]}/../../support")
from grpc_client import Channel

THREADS, LISTS, PAUSE_S = 4, 50, 0.04  # long enough for several new connections to a node that refuses

channel = Channel("ipv4:" + sys.argv[1], 10, lb_policy_name="round_robin")


def count_lists(_):
    for _ in range(LISTS):
        assert list(channel.stream("KV/RangeStream", {1: b"any"}))
        time.sleep(PAUSE_S)
    return LISTS


with concurrent.futures.ThreadPoolExecutor(THREADS) as pool:
    print(sum(pool.map(count_lists, range(THREADS))), "lists")
