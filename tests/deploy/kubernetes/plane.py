"""The processes of a control plane, its imitated kubelets, and its workload. control_plane.sh prepares their surroundings."""
import base64
import collections
import concurrent.futures
import datetime
import http.client
import json
import os
import secrets
import signal
import ssl
import subprocess
import threading
import time

NODES, PODS = int(os.environ.get("NODES", 10)), int(os.environ.get("PODS", 100))
PATIENCE = 120 + PODS
PKI = "/etc/kubernetes/pki"
TOKEN, SERVERS, MEMBERS = secrets.token_hex(16), ("192.0.2.10", "192.0.2.11"), (1, 2, 3)
TLS = ssl.create_default_context(cafile=f"{PKI}/ca.crt")
CRDS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"

running = {}
spent = collections.Counter()  # by the members that have ended
acknowledged = []  # the times of the probe's writes
local = threading.local()


# ---- processes ----

def start(name, *command):
    with open(f"{name}.log", "a") as log:
        running[name] = subprocess.Popen(command, stdout=log, stderr=log)


def run(*command):
    done = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE)
    if done.returncode:
        raise RuntimeError(f"{' '.join(command)}: exit code {done.returncode}: {done.stderr[-600:]}")
    return done.stdout


def until(what, condition):
    end, reason = time.monotonic() + PATIENCE, ""
    while time.monotonic() < end:
        try:
            if condition():
                return
        except (RuntimeError, KeyError) as error:
            reason = repr(error)
        time.sleep(0.3)
    raise RuntimeError(f"not in time: {what} {reason}")


def repeat(work, pause):
    """As in a real client, a failed attempt is left to the next one."""
    def loop():
        while True:
            try:
                work()
            except (OSError, http.client.HTTPException, ValueError, KeyError):
                pass
            time.sleep(pause)
    threading.Thread(target=loop, daemon=True).start()


# ---- the store ----

def url(member, port=2379):
    return f"https://192.0.2.{member}:{port}"


def start_member(store, member):
    program = ["etcd"] if store == "etcd" else ["consens", "etcd"]
    start(f"m{member}", *program, f"--name=m{member}", f"--data-dir=data{member}", "--snapshot-count=10000",
          "--initial-cluster=" + ",".join(f"m{one}={url(one, 2380)}" for one in MEMBERS),
          f"--listen-client-urls={url(member)}" + (",https://127.0.0.1:2379" if member == 1 else ""),
          f"--advertise-client-urls={url(member)}", f"--listen-peer-urls={url(member, 2380)}",
          f"--initial-advertise-peer-urls={url(member, 2380)}", "--experimental-watch-progress-notify-interval=5s",
          *(f"--{kind}{option}" for kind, name in (("", "server"), ("peer-", "peer")) for option in (
              f"cert-file={PKI}/etcd/{name}.crt", f"key-file={PKI}/etcd/{name}.key", f"trusted-ca-file={PKI}/etcd/ca.crt",
              "client-cert-auth=true")))


def stop_member(member, how=signal.SIGKILL):
    process = running.pop(f"m{member}")
    os.kill(process.pid, how)
    used = os.wait4(process.pid, 0)[2]
    process.returncode = 0
    spent.update(cpu_s=used.ru_utime + used.ru_stime, written_mb=used.ru_oublock * 512 / 1e6)
    spent["peak_mb"] = max(spent["peak_mb"], used.ru_maxrss * 1024 / 1e6)


def etcdctl(member, *arguments):
    return run("etcdctl", "--endpoints", url(member), f"--cacert={PKI}/etcd/ca.crt",
               f"--cert={PKI}/etcd/healthcheck-client.crt", f"--key={PKI}/etcd/healthcheck-client.key", *arguments)


def await_member(member):
    until(f"m{member} is healthy", lambda: etcdctl(member, "endpoint", "health") is not None)


def status(member):
    return json.loads(etcdctl(member, "endpoint", "status", "-w", "json"))[0]["Status"]


def leader():
    return next(member for member in MEMBERS if (said := status(member))["leader"] == said["header"]["member_id"])


# ---- the API servers and the controllers ----

def connect(server):
    return http.client.HTTPSConnection(SERVERS[server], 6443, context=TLS, timeout=40)


def api(method, path, body=None, server=0):
    """Returns the status, or 0 without a response, and the body."""
    kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
    connections = vars(local).setdefault("connections", {})
    connection = connections.pop(server, None) or connect(server)
    try:
        connection.request(method, path, body and json.dumps(body), {"Authorization": f"Bearer {TOKEN}", "Content-Type": kind})
        response = connection.getresponse()
        text = response.read().decode()
    except (OSError, http.client.HTTPException):
        return 0, {}
    connections[server] = connection
    return response.status, json.loads(text) if text.startswith("{") else {}


def must(method, path, body=None):
    done = {"POST": (201, 409), "DELETE": (200, 202, 404)}.get(method, (200,))
    until(f"{method} {path}", lambda: api(method, path, body)[0] in done)


def start_servers(encrypted):
    with open("tokens", "w") as file:
        file.write(f"{TOKEN},admin,1,system:masters\n")
    key = {"name": "first", "secret": base64.b64encode(secrets.token_bytes(32)).decode()}
    with open("encryption", "w") as file:
        json.dump({"apiVersion": "apiserver.config.k8s.io/v1", "kind": "EncryptionConfiguration",
                   "resources": [{"resources": [encrypted], "providers": [{"aescbc": {"keys": [key]}}]}]}, file)
    for server, address in enumerate(SERVERS):
        start(f"api{server}", "kube-apiserver", "--etcd-servers=" + ",".join(map(url, MEMBERS)), f"--etcd-cafile={PKI}/etcd/ca.crt",
              f"--etcd-certfile={PKI}/apiserver-etcd-client.crt", f"--etcd-keyfile={PKI}/apiserver-etcd-client.key",
              "--etcd-compaction-interval=20s", f"--bind-address={address}", f"--advertise-address={address}",
              f"--tls-cert-file={PKI}/apiserver.crt", f"--tls-private-key-file={PKI}/apiserver.key",
              "--service-cluster-ip-range=198.51.100.0/24", "--token-auth-file=tokens", "--authorization-mode=RBAC",
              "--service-account-issuer=test", f"--service-account-key-file={PKI}/sa.pub",
              f"--service-account-signing-key-file={PKI}/sa.key", "--encryption-provider-config=encryption")
        until("an API server is ready", lambda server=server: api("GET", "/readyz", server=server)[0] == 200)


def start_controllers():
    """Each uses another API server."""
    own = (f"--root-ca-file={PKI}/ca.crt", f"--service-account-private-key-file={PKI}/sa.key")
    for address, name, options in zip(SERVERS, ("kube-controller-manager", "kube-scheduler"), (own, ())):
        with open(f"{name}.json", "w") as file:
            json.dump({"apiVersion": "v1", "kind": "Config", "current-context": "c", "users": [{"name": "u", "user": {"token": TOKEN}}],
                       "clusters": [{"name": "c", "cluster": {"server": f"https://{address}:6443", "certificate-authority": f"{PKI}/ca.crt"}}],
                       "contexts": [{"name": "c", "context": {"cluster": "c", "user": "u"}}]}, file)
        start(name, name, f"--kubeconfig={name}.json", "--secure-port=0", "--kube-api-qps=100", "--kube-api-burst=100", *options)


# ---- the kubelets ----

def now(has_fraction=False):
    return datetime.datetime.now(datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%S" + (".%fZ" if has_fraction else "Z"))


def add_node(number):
    name, leases = f"node-{number}", "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"
    room = {"cpu": "64", "memory": "256Gi", "pods": "110"}
    ready = {"type": "Ready", "status": "True", "lastHeartbeatTime": now(), "lastTransitionTime": now()}
    must("POST", "/api/v1/nodes", {"metadata": {"name": name}, "status": {"capacity": room, "allocatable": room, "conditions": [ready]}})
    must("POST", leases, {"metadata": {"name": name}, "spec": {"holderIdentity": name, "leaseDurationSeconds": 40}})
    repeat(lambda: api("PATCH", f"{leases}/{name}", {"spec": {"renewTime": now(True)}}, server=1), 9.5 + number / NODES)


def tend(pod):
    """A pod runs at once, a job's pod succeeds, and a deleted pod ends."""
    meta, is_done = pod["metadata"], pod["spec"]["restartPolicy"] == "Never"
    home = f"/api/v1/namespaces/{meta['namespace']}"
    path = f"{home}/pods/{meta['name']}"
    if "deletionTimestamp" in meta:
        api("DELETE", path, {"gracePeriodSeconds": 0, "preconditions": {"uid": meta["uid"]}}, server=1)
        return
    address = "10.1.%d.%d" % tuple(bytes.fromhex(meta["uid"][:4]))
    state = {"terminated": {"exitCode": 0, "finishedAt": now()}} if is_done else {"running": {"startedAt": now()}}
    api("PATCH", path + "/status", {"status": {
        "phase": "Succeeded" if is_done else "Running", "startTime": now(), "podIP": address, "podIPs": [{"ip": address}],
        "conditions": [{"type": kind, "status": str(not is_done), "lastTransitionTime": now()}
                       for kind in ("Initialized", "ContainersReady", "Ready")],
        "containerStatuses": [{"name": "main", "image": "app", "imageID": "", "ready": not is_done, "restartCount": 0, "state": state}]}},
        server=1)
    api("POST", home + "/events", {"metadata": {"generateName": meta["name"] + "."}, "reason": "Started", "type": "Normal",
                                   "involvedObject": {"kind": "Pod", "namespace": meta["namespace"], "name": meta["name"]}}, server=1)


def watch_pods(pool):
    """Each watch begins with all pods, so what has failed is tried again."""
    connection, seen, work = connect(1), set(), []
    connection.request("GET", "/api/v1/pods?watch=1&timeoutSeconds=20&fieldSelector=spec.nodeName!=", None,
                       {"Authorization": f"Bearer {TOKEN}"})
    for event in map(json.loads, connection.getresponse()):
        pod = event["object"]
        step = pod["metadata"]["uid"], "deletionTimestamp" in pod["metadata"]
        if event["type"] != "DELETED" and step not in seen and (step[1] or pod["status"]["phase"] == "Pending"):
            seen.add(step)
            work.append(pool.submit(tend, pod))
    concurrent.futures.wait(work)


# ---- the workload ----

def probe():
    if api("PATCH", "/api/v1/namespaces/default/configmaps/probe", {"data": {"at": now(True)}})[0] == 200:
        acknowledged.append(time.monotonic())


def begin(store, encrypted):
    for member in MEMBERS:
        start_member(store, member)
    await_member(1)
    start_servers(encrypted)
    start_controllers()
    must("POST", "/api/v1/namespaces/default/configmaps", {"metadata": {"name": "probe"}})
    must("POST", CRDS, {"metadata": {"name": "widgets.example.org"}, "spec": {
        "group": "example.org", "scope": "Namespaced", "names": {"plural": "widgets", "kind": "Widget"}, "versions": [{
            "name": "v1", "served": True, "storage": True,
            "schema": {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}}]}})
    for number in range(NODES):
        add_node(number)
    pool = concurrent.futures.ThreadPoolExecutor(4)
    repeat(lambda: watch_pods(pool), 0.2)
    repeat(probe, 0.2)


def template(name, restart="Always"):
    settings = [{"name": f"SETTING_{number}", "value": "x" * 30} for number in range(15)]
    return {"metadata": {"labels": {"app": name}},
            "spec": {"restartPolicy": restart, "containers": [{"name": "main", "image": "app", "env": settings}]}}


def deploy(namespace):
    home = f"namespaces/{namespace}"
    must("POST", "/api/v1/namespaces", {"metadata": {"name": namespace}})
    for name in (f"app-{number}" for number in range(5)):
        meta = {"metadata": {"name": name}}
        must("POST", f"/api/v1/{home}/secrets", meta | {"stringData": {"password": secrets.token_hex(1000)}})
        must("POST", f"/api/v1/{home}/services", meta | {"spec": {"selector": {"app": name}, "ports": [{"port": 80}]}})
        must("POST", f"/apis/example.org/v1/{home}/widgets", meta | {"apiVersion": "example.org/v1", "kind": "Widget", "spec": {"of": name}})
        must("POST", f"/apis/apps/v1/{home}/deployments", meta | {"spec": {
            "replicas": PODS // 10, "selector": {"matchLabels": {"app": name}}, "template": template(name)}})
    must("POST", f"/apis/batch/v1/{home}/jobs", {"metadata": {"name": "once"}, "spec": {"completions": 3, "template": template("job", "Never")}})


def roll(namespace):
    for number in range(5):
        must("PATCH", f"/apis/apps/v1/namespaces/{namespace}/deployments/app-{number}",
             {"spec": {"template": {"metadata": {"annotations": {"at": now(True)}}}}})


def is_rolled_out():
    return all(one["status"]["observedGeneration"] == one["metadata"]["generation"] and
               {one["status"][count] for count in ("replicas", "updatedReplicas", "readyReplicas")} == {one["spec"]["replicas"]}
               for one in api("GET", "/apis/apps/v1/deployments")[1]["items"])


def delete(path):
    must("DELETE", path)
    until(f"{path} is gone", lambda: api("GET", path)[0] == 404)


def work_under_faults(store):
    """Returns the longest gap between two writes around the leader's death, in seconds."""
    deploy("shop")
    deploy("blog")
    until("all pods run", is_rolled_out)
    roll("shop")
    time.sleep(2)
    first, member = len(acknowledged) - 1, leader()
    stop_member(member)
    time.sleep(5)
    start_member(store, member)
    await_member(member)
    until("the update is rolled out", is_rolled_out)
    times = acknowledged[first:]
    roll("blog")
    for member in MEMBERS:
        stop_member(member, signal.SIGTERM)
        start_member(store, member)
        await_member(member)
    until("the update is rolled out", is_rolled_out)
    return max(later - earlier for earlier, later in zip(times, times[1:]))
