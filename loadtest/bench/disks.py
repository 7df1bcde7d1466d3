"""Modelled disks. The nodes of one machine share its disk and that disk's stalls, which hide their own pauses."""
from pathlib import Path

from clusters import C
from load import BUILD

MEMORY = Path("/dev/shm")
PRELOAD = {"LD_LIBRARY_PATH": str(BUILD), "LD_PRELOAD": "modelled-disk.so"}  # LD_PRELOAD takes no path with spaces


def on_modelled_disks(cluster: C, sync_ms: float, mb_per_s: int = 0, switch: str = "", spread: float = 0) -> C:
    """Before a cluster of consens starts, gives each node a disk of raw/modelled_disk.c, with its data in memory.
    With a switch, a node's disk is slow only while its directory has a file of that name.
    A sync's time varies by the share `spread` in both directions."""
    cluster.home = MEMORY
    cluster.settings |= PRELOAD | {"DISK_SYNC_US": str(round(sync_ms * 1000)),
                                   "DISK_SPREAD_US": str(round(sync_ms * spread * 1000)), "DISK_MB_PER_S": str(mb_per_s)}
    cluster.settings |= {"DISK_WHILE": switch} if switch else {}
    return cluster
