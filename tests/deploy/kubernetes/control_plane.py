"""The two jobs of control_plane.sh."""
import collections
import glob
import itertools
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import time
import traceback
from pathlib import Path

import plane
from plane import CRDS, MEMBERS, api, delete, must, run, until

PAGE = (Path(__file__).parents[3] / "config/docs/kubernetes.md").read_text()
LINES = [line for block in re.findall(r"```sh\n(.*?)```", PAGE, re.S) for line in block.splitlines()]
SETTINGS = [line for line in LINES if re.match("pki=|export ", line)]
SHOP, MAPS = "/api/v1/namespaces/shop", 300
KINDS = {"configmaps": "/api/v1", "secrets": "/api/v1", "services": "/api/v1", "serviceaccounts": "/api/v1",
         "persistentvolumeclaims": "/api/v1", "deployments.apps": "/apis/apps/v1", "replicasets.apps": "/apis/apps/v1",
         "statefulsets.apps": "/apis/apps/v1", "jobs.batch": "/apis/batch/v1", "widgets.example.org": "/apis/example.org/v1"}
followed, quotas, tally = set(SETTINGS), itertools.count(), collections.Counter()


def check(what, expected, got):
    is_good = expected == got
    tally["passed" if is_good else "failed"] += 1
    print(f"ok   {what}" if is_good else f"FAIL {what}: expected {expected}, got {got}", flush=True)


def follow(end):
    """Runs the line of the page that ends so. An undelete needs none of the page's variables."""
    line, = (line for line in LINES if line.endswith(end))
    followed.add(line)
    return run("bash", "-ec", "\n".join([*([] if "undelete" in line else SETTINGS), line]))


def consens(*arguments):
    return run("bash", "-ec", "\n".join([*SETTINGS, 'consens "$@"']), "-", *arguments)


def revision():
    return plane.status(1)["header"]["revision"]


def list_objects(namespace, server=0, query=""):
    """By kind and name: the UID and what the user has written."""
    return {(kind, one["metadata"]["name"]): (one["metadata"]["uid"], one.get("spec"), one.get("data"))
            for kind, group in KINDS.items()
            for one in api("GET", f"{group}/namespaces/{namespace}/{kind.split('.')[0]}{query}", server=server)[1]["items"]}


def count_in_controller(kinds):
    """A new quota's counts come from the controller manager's own copy of the objects."""
    name = f"judge-{next(quotas)}"
    must("POST", f"{SHOP}/resourcequotas", {"metadata": {"name": name}, "spec": {"hard": dict.fromkeys(kinds, "9999")}})

    def count():
        return {kind: int(used) for kind, used in api("GET", f"{SHOP}/resourcequotas/{name}")[1]["status"]["used"].items()}
    until("the quota has all counts", lambda: count().keys() == kinds)
    counts = count()
    delete(f"{SHOP}/resourcequotas/{name}")
    return counts


def judge(what, wanted, others):
    until("both caches have the objects", lambda: all(list_objects("shop", server, "?resourceVersion=0").keys() >= wanted.keys()
                                                      for server in (0, 1)))
    got = list_objects("shop")
    check(f"{what}: the objects are back, with their UIDs", [], [name for name in wanted if wanted[name] != got.get(name)])
    counts = collections.Counter(f"count/{kind}" for kind, _ in got)
    end = time.monotonic() + 60  # the longest pause of an informer whose CRD was gone. A missed event never arrives
    while (known := count_in_controller(counts.keys())) != counts and time.monotonic() < end:
        time.sleep(1)
    check(f"{what}: the controller manager knows them all", dict(counts), known)
    until("all pods run", lambda: plane.is_rolled_out() and api("GET", f"{SHOP}/pods/db-0")[1]["status"]["phase"] == "Running" and
          len(api("GET", f"{SHOP}/pods?labelSelector=app%3Dapp-0")[1]["items"]) == plane.PODS // 10)
    check(f"{what}: the other team's objects are as they were", others, list_objects("blog"))


def check_revisions(what, since):
    lines = consens("history", "--prefix", "/registry/", "--json", "--limit", "10000", "--since", "1h").splitlines()
    writes = [write for write in map(json.loads, lines) if write["revision"] > since]
    check(f"{what}: each revision has one object", {1}, {write["count"] for write in writes})


def add_state():
    """A StatefulSet with a retained volume, a claim whose volume will go, a bare pod, and a dependent that is older than its owner."""
    room = {"accessModes": ["ReadWriteOnce"], "storageClassName": ""}
    claim = room | {"resources": {"requests": {"storage": "1Gi"}}}
    for name in ("data-db-0", "scratch"):
        must("POST", "/api/v1/persistentvolumes", {"metadata": {"name": name}, "spec": room | {
            "capacity": {"storage": "1Gi"}, "hostPath": {"path": "/none"}, "claimRef": {"namespace": "shop", "name": name}}})
    must("POST", f"{SHOP}/persistentvolumeclaims", {"metadata": {"name": "scratch"}, "spec": claim})
    must("POST", "/apis/apps/v1/namespaces/shop/statefulsets", {"metadata": {"name": "db"}, "spec": {
        "selector": {"matchLabels": {"app": "db"}}, "template": plane.template("db"),
        "persistentVolumeClaimRetentionPolicy": {"whenDeleted": "Delete"},
        "volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": claim}]}})
    must("POST", f"{SHOP}/pods", plane.template("bare") | {"metadata": {"name": "bare"}})
    must("POST", f"{SHOP}/secrets", {"metadata": {"name": "database"}, "stringData": {"password": "old"}})
    for number in range(MAPS):
        must("POST", f"{SHOP}/configmaps", {"metadata": {"name": f"map-{number}", "labels": {"bulk": "yes"}}})
    until("the claims are bound", lambda: [one["status"]["phase"] for one in
                                           api("GET", f"{SHOP}/persistentvolumeclaims")[1]["items"]] == ["Bound"] * 2)


def adopt():
    owner = api("GET", f"{SHOP}/configmaps/map-{MAPS - 1}")[1]["metadata"]
    must("PATCH", f"{SHOP}/configmaps/map-0", {"metadata": {"ownerReferences": [
        {"apiVersion": "v1", "kind": "ConfigMap", "name": owner["name"], "uid": owner["uid"]}]}})


def interrupt_undelete():
    """The leader dies while the first attempt writes, and then the attempt too."""
    member = plane.leader()
    attempt = subprocess.Popen(["consens-undelete", "namespace", "shop", "--yes"], stdout=subprocess.DEVNULL, start_new_session=True)
    while not api("GET", f"{SHOP}/secrets?limit=1")[1].get("items") and attempt.poll() is None:
        pass
    os.killpg(attempt.pid, signal.SIGSTOP)
    plane.stop_member(member)
    os.killpg(attempt.pid, signal.SIGKILL)
    attempt.wait()
    plane.start_member("consens", member)
    plane.await_member(member)
    check("an interrupted undelete has not brought the namespace back yet", 404, api("GET", SHOP)[0])


def undelete_namespace(is_readable, others):
    if is_readable:
        adopt()
    must("PATCH", SHOP, {"metadata": {"labels": {"edited": "last"}}})
    wanted = list_objects("shop")
    delete(SHOP)
    delete("/api/v1/persistentvolumes/scratch")
    since = revision()
    preview = follow("namespace shop")
    check("the preview writes nothing", [], api("GET", f"{SHOP}/secrets")[1]["items"])
    if is_readable:
        check("it names what cannot return", ["pods/shop/bare", "persistentvolumeclaims/shop/scratch"],
              sorted(re.findall(r"^cannot return.*\n  (.*)", preview, re.M), reverse=True))
        del wanted["persistentvolumeclaims", "scratch"]
    interrupt_undelete()
    follow("namespace shop --yes")
    check("the namespace has its last labels", ("last", "Active"),
          ((space := api("GET", SHOP)[1])["metadata"]["labels"].get("edited"), space["status"]["phase"]))
    judge("a namespace", wanted, others)
    until("the volume is bound again", lambda: api("GET", "/api/v1/persistentvolumes/data-db-0")[1]["status"]["phase"] == "Bound")
    check("a repetition finds nothing to do", True, "returns (0)" in follow("namespace shop --yes"))
    check_revisions("a namespace", since)
    return wanted


def refusal(*arguments):
    done = subprocess.run(["consens-undelete", *arguments, "--yes"], capture_output=True, text=True)
    return done.stderr if done.returncode == 3 else ""


def check_address_conflict():
    services = "/api/v1/namespaces/default/services"
    spec = {"type": "NodePort", "ports": [{"port": 80, "nodePort": 30001}]}
    must("POST", services, {"metadata": {"name": "first"}, "spec": spec})
    delete(f"{services}/first")
    must("POST", services, {"metadata": {"name": "second"}, "spec": spec})
    check("a node port is not given twice", True, "node port 30001" in refusal("service", "first"))


def check_retired_key():
    consens("put", "/registry/secrets/default/retired", "k8s:enc:aescbc:v1:former:x")
    consens("del", "/registry/secrets/default/retired")
    check("a retired key is refused", True, "aescbc:v1:former" in refusal("secret", "retired"))


def undelete_others(wanted, others, is_readable):
    """The CRD is edited while a finalizer delays its deletion."""
    widget = "/apis/example.org/v1/namespaces/shop/widgets/app-0"
    must("PATCH", widget, {"metadata": {"finalizers": ["example.org/wait"]}})
    must("DELETE", f"{CRDS}/widgets.example.org")
    time.sleep(3)
    must("PATCH", f"{CRDS}/widgets.example.org", {"metadata": {"annotations": {"note": "x" * 300}}})
    must("PATCH", widget, {"metadata": {"finalizers": None}})
    delete(f"{CRDS}/widgets.example.org")
    follow("widgets.example.org --yes")
    judge("a CRD", wanted, others)
    delete(f"{SHOP}/secrets/database")
    follow("-n shop --yes")
    judge("a Secret", wanted, others)
    if is_readable:
        delete("/apis/apps/v1/namespaces/shop/statefulsets/db")
        until("the claim is gone", lambda: api("GET", f"{SHOP}/persistentvolumeclaims/data-db-0")[0] == 404)
        check("a dependent names its owner", True, "StatefulSet db, is gone" in refusal("pvc", "data-db-0", "-n", "shop"))
        run("consens-undelete", "sts/db", "-n", "shop", "--yes")
        judge("a StatefulSet with its claim", wanted, others)
        check_address_conflict()
    before = revision()
    must("DELETE", f"{SHOP}/configmaps?labelSelector=bulk")
    since = revision()
    must("PATCH", f"{SHOP}/configmaps/kube-root-ca.crt", {"metadata": {"labels": {"later": "yes"}}})
    consens("rollback", "/registry/configmaps/shop/", "--revision", str(before), "--yes")
    check_revisions("a rollback", since)
    del wanted["configmaps", "map-0"]  # a rollback writes in the order of the keys, so this one precedes its owner
    judge("a rollback", wanted, others)


def look():
    check("the status has the reach of the history", True, "history: age_seconds" in follow("consens status"))
    check("top names the API servers", True, "kube-apiserver-etcd-client" in follow("consens top"))
    check("the history names the noisy object", True, "/registry/configmaps/default/probe" in follow("--since 1m"))
    check("the sizes name a resource", True, "/registry/pods/" in follow("/registry/ --sizes"))
    check("and a namespace", True, "/registry/secrets/shop/" in follow("secrets/ --sizes"))


def restore():
    """The API servers keep running, and their caches must notice."""
    follow("-p /var/backups/consens")
    follow("--keep-days 7")
    delete("/apis/apps/v1/namespaces/blog/deployments/app-0")
    for member in MEMBERS:
        plane.stop_member(member)
        shutil.rmtree(f"data{member}")
        run("consens", "snapshot", "restore", *glob.glob("/var/backups/consens/*.snapshot"), f"--data-dir=data{member}")
    for member in MEMBERS:
        plane.start_member("consens", member)
    until("both caches have the deployment again", lambda: all(
        api("GET", "/apis/apps/v1/namespaces/blog/deployments/app-0?resourceVersion=0", server=server)[0] == 200 for server in (0, 1)))
    must("PATCH", "/apis/apps/v1/namespaces/blog/deployments/app-0", {"spec": {"replicas": 1}})
    until("the controllers work", plane.is_rolled_out)


def test(encrypted="secrets"):
    follow("consens.secret")
    plane.begin("consens", "*.*" if encrypted == "all" else encrypted)
    plane.work_under_faults("consens")
    add_state()
    look()
    others = list_objects("blog")
    undelete_others(undelete_namespace(encrypted != "all", others), others, encrypted != "all")
    check("no process of Kubernetes has ended", [], [name for name, process in plane.running.items() if process.poll() is not None])
    restore()
    check_retired_key()
    check("every command of the page has run", set(LINES), followed)
    print(f"{tally['passed']} passed, {tally['failed']} failed")


def measure(store):
    if store == "consens":
        follow("consens.secret")
    plane.begin(store, "secrets")
    gap_s = plane.work_under_faults(store)
    delete("/api/v1/namespaces/blog")
    time.sleep(20)
    revisions = revision()
    for member in MEMBERS:
        plane.stop_member(member)
    print(json.dumps({**plane.spent, "gap_s": gap_s, "revisions": revisions}))


try:
    {"test": test, "measure": measure}[sys.argv[1]](*sys.argv[2:])
except Exception:
    traceback.print_exc()
    tally["failed"] += 1
sys.stdout.flush()
os._exit(1 if tally["failed"] else 0)  # the kubelets' threads never end; the namespace ends all processes
