"""The programs of the table. README.md says what each one must print."""
import dataclasses
import json


@dataclasses.dataclass
class Row:
    command: str  # for bash, in the root of the source tree
    access: str = "password"  # or "open", or "secret"
    key: str = "$ROW/setting"  # the program watches it
    value: str = "%d"
    lock: str = ""  # the program holds this key
    writes: bool = False
    balances: bool = False  # it keeps connections to all nodes
    fails_over: bool = False  # after SIGUSR1
    is_ours: bool = False


def patroni(suite, access):
    config = {"postgresql": {"parameters": {"work_mem": "%dMB"}}}  # without timers, so the defaults apply
    return Row(f"$HERE/patroni.sh build/patroni-{suite}/unpacked", access, "/service/$ROW/config", json.dumps(config),
               lock="/service/$ROW/leader", fails_over=True)


def library(command, access, **more):
    return Row(command, access, **{"lock": "$ROW/lock", "writes": True, **more})


CONFIG_MAP = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "setting", "namespace": "default"}, "data": {"n": "%d"}}

ROWS = {
    "patroni3": patroni("bookworm", "password"),
    "patroni4": patroni("trixie", "password"),
    "kube-apiserver": Row("$HERE/kube_apiserver.sh", "open", "/registry/configmaps/default/setting", json.dumps(CONFIG_MAP),
                          writes=True, balances=True),
    "traefik": Row("$HERE/traefik.sh", key="$ROW/http/middlewares/setting/headers/customResponseHeaders/Setting", balances=True),
    "python-etcd3": library("$HERE/python_etcd3.py", "password", lock="/locks/$ROW"),
    "python-etcd3-name": library("$HERE/python_etcd3.py --name", "password", lock="/locks/$ROW"),
    "node-etcd3": library("node $HERE/node_etcd3.cjs", "password", balances=True),
    "node-etcd3-open": library("node $HERE/node_etcd3.cjs", "open", balances=True),
    "jetcd": library("$HERE/jetcd.py", "password", balances=True),
    "jetcd-secret": library("$HERE/jetcd.py", "secret", balances=True),
    "libconsens": library("${LOCK_HOLDER:-build/release/lock-holder} $CONSENS_ENDPOINTS $CONSENS_USER $CONSENS_PASSWORD", "password",
                          is_ours=True),
    "lock": Row("$HERE/lock.sh", lock="$ROW/lock", is_ours=True),
    "sync": Row("""$CONSENS sync $ROW/ /run/files --allow-empty -- sh -c 'echo ready; echo saw $(cat /run/files/setting)'""", is_ours=True),
}
