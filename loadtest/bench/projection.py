"""The calculation for larger machines. The section "Larger machines" of results.md explains it."""
from dataclasses import dataclass
from statistics import median

from groups import CORES_PER_HTTP_WORKER, LARGE_PUT, LIST, OURS
from tables import Samples, markdown, short

GROUPS = {"puts", "requests", "large", "threads"}  # that measure the loads
CORES = 16
HTTP_WORKERS = CORES // CORES_PER_HTTP_WORKER
GRPC_THREADS = HANDSHAKE_THREADS = CORES // 2
OVERHEAD_BYTES = 50  # an estimate of a value's key and framing
GET_BYTES = 100 + OVERHEAD_BYTES
PUT_BYTES = 2 * GET_BYTES  # to both followers
HANDSHAKE_BYTES = 3000  # an estimate
PUBLISHED_COLUMNS = ["", f"calculated for {CORES} cores, /s", "network, Gbit/s", "disk, MB/s"]
COLUMNS = [*PUBLISHED_COLUMNS, "measured, /s", "engine, µs", "front, µs",
           "busiest other thread, µs", "all threads, µs"]


@dataclass(frozen=True)
class Load:
    label: str
    row: str  # gives the CPU times
    sent_bytes: int  # by the leader
    front_threads: int = 0
    similar: tuple[str, ...] = ()  # rows that send the same requests from another client


LOADS = (
    Load("gRPC put, 1,024 in flight", "threads_put", PUT_BYTES, GRPC_THREADS),
    Load("gRPC get, 1,024 in flight", "threads_get", GET_BYTES, GRPC_THREADS),
    Load("gRPC get, 64 connections", "threads_get_64", GET_BYTES, GRPC_THREADS),
    Load("gRPC list of 1 MB", "threads_list", LIST.keys * (LIST.value_bytes + OVERHEAD_BYTES), GRPC_THREADS),
    Load("gRPC watch event, 500 streams", "threads_watch", GET_BYTES, GRPC_THREADS),
    Load("TLS handshake", "threads_handshake", HANDSHAKE_BYTES, HANDSHAKE_THREADS),
    Load("HTTP PUT", "http_put", PUT_BYTES, HTTP_WORKERS),
    Load("HTTP GET", "http_get", GET_BYTES, HTTP_WORKERS),
    Load("ZeroMQ put, batched", "put_3", PUT_BYTES),
    Load("ZeroMQ put, single", "single_put", PUT_BYTES, similar=("library_put_once",)),
    Load("ZeroMQ get, single", "single_get", GET_BYTES, similar=("library_get",)),
    Load("ZeroMQ put of 64 kB", "large", 2 * (LARGE_PUT.value_bytes + OVERHEAD_BYTES)),
)


def format_load(samples: Samples, load: Load) -> list[str]:
    def read(figure: str, row: str = load.row) -> float:
        return median(samples.get(f"{row}.{figure}", {}).get(OURS, [0]))

    parts = [("engine", 1, read("engine_us")), ("front", load.front_threads, read("front_us")),
             ("other thread", 1, read("other_us")), ("cores", CORES, read("leader_us"))]
    measured = max(read("rate", row) for row in (load.row, *load.similar))
    written_bytes = read("steady_bytes") or read("written_bytes")
    rate, limit = max(min((count * 1e6 / us, name) for name, count, us in parts if us), (measured, "as measured"))
    return [load.label, f"**{short(rate)}** ({limit})", short(rate * load.sent_bytes * 8 / 1e9),
            short(rate * written_bytes / 1e6) if "put" in load.label.lower() else "", short(measured),
            *(short(us) if us else "" for _, _, us in parts)]


def format_limits(samples: Samples, columns: list[str]) -> str:
    lines = [dict(zip(COLUMNS, format_load(samples, load))) for load in LOADS if f"{load.row}.other_us" in samples]
    return markdown(columns, [[line[column] for column in columns] for line in lines]) if lines else ""
