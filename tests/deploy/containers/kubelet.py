#!/usr/bin/python3
"""kubelet.py WORK PORT: stands in for the kubelets, the volume provisioner, the DNS server and the service proxy of the
Kubernetes whose API server has PORT. It needs TOKEN in its environment, and WORK/api.pem.

The image NAME:TAG is WORK/images/TAG. In WORK/pods, NAMESPACE.POD.log has a pod's output, and NAMESPACE.POD a script that runs
a command in it. A line in WORK/exits notes each container that exits by itself. A pod's name changes its address in DNS only
after the seconds in WORK/dns-delay, as behind a cache. While WORK/power-cut exists, all nodes are dead; WORK/power-cut-POD
concerns one.
"""
import base64
import http.client
import json
import os
import pathlib
import re
import shlex
import ssl
import sys
import threading
import time
import traceback

from runtime import GATEWAY, Container, Image, Network, Sandbox

WORK, PORT = pathlib.Path(sys.argv[1]), int(sys.argv[2])
MACHINES, RUN_MAX_S, TURN_S = 6, 1800, 0.25
TRUST, TRUST_ALL = ssl.create_default_context(cafile=WORK / "api.pem"), ssl._create_unverified_context()
connections = threading.local()
network = Network(WORK)


def api(method, path, body=None):
    """Returns the object, or None if it is gone."""
    if time.monotonic() > getattr(connections, "until", 0):  # the server closes idle connections
        connections.until = time.monotonic() + 30
        connections.own = http.client.HTTPSConnection("127.0.0.1", PORT, context=TRUST, timeout=60)
    kind = "application/strategic-merge-patch+json" if method == "PATCH" else "application/json"
    connections.own.request(method, path, body and json.dumps(body),
                            {"Authorization": "Bearer " + os.environ["TOKEN"], "Content-Type": kind})
    response = connections.own.getresponse()
    text = response.read()
    assert response.status < 300 or response.status in (404, 409), text
    return json.loads(text) if response.status < 300 else None


def items(path):
    return api("GET", path)["items"]


def now():
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())


class Pod(threading.Thread):
    def __init__(self, pod):
        super().__init__(daemon=True)
        self.spec, self.metadata = pod["spec"], pod["metadata"]
        self.space = "/api/v1/namespaces/" + self.metadata["namespace"]
        self.path = f"{self.space}/pods/{self.metadata['name']}"
        self.file = WORK / "pods" / "{namespace}.{name}".format(**self.metadata)
        self.security = self.spec["securityContext"]
        self.is_deleted = threading.Event()
        self.sandbox, self.volumes, self.conditions, self.restarts = None, {}, {}, 0

    def open_sandbox(self):
        domain = self.metadata["namespace"] + ".svc.cluster.local"
        hostname = self.spec.get("hostname", self.metadata["name"])
        full_name = f"{hostname}.{self.spec['subdomain']}.{domain}" if "subdomain" in self.spec else ""
        self.sandbox = Sandbox(network, hostname, full_name, f"{domain} svc.cluster.local cluster.local")

    def make_volume(self, volume):
        if "persistentVolumeClaim" in volume:
            claim = api("GET", f"{self.space}/persistentvolumeclaims/{volume['persistentVolumeClaim']['claimName']}")
            folder = WORK / "volumes" / claim["spec"]["volumeName"]
            (folder / "lost+found").mkdir(mode=0o700, parents=True, exist_ok=True)
        else:
            folder = self.sandbox.files / volume["name"]
            folder.mkdir()
        if "secret" in volume:
            for key, text in api("GET", f"{self.space}/secrets/{volume['secret']['secretName']}")["data"].items():
                (folder / (".." + key)).write_bytes(base64.b64decode(text))
                (folder / key).symlink_to(".." + key)
                os.chown(folder / key, 0, self.security["fsGroup"])
                os.chmod(folder / key, volume["secret"]["defaultMode"])
        for path in [folder] if "secret" in volume else [folder, *folder.rglob("*")]:  # as fsGroup does at each mount
            os.chown(path, -1, self.security["fsGroup"])
            path.chmod(path.stat().st_mode | (0o2770 if path.is_dir() else 0o660))
        return folder

    def value_of(self, variable):
        if "valueFrom" not in variable:
            return variable.get("value", "")
        source = variable["valueFrom"]["configMapKeyRef"]
        return api("GET", f"{self.space}/configmaps/{source['name']}")["data"][source["key"]]

    def start_container(self, spec):
        environment = {}
        for each in spec.get("envFrom", []):
            environment |= api("GET", f"{self.space}/configmaps/{each['configMapRef']['name']}")["data"]
        environment |= {each["name"]: self.value_of(each) for each in spec.get("env", [])}
        arguments = [re.sub(r"\$\$|\$\((\w+)\)", lambda found: environment.get(found[1], found[0]) if found[1] else "$", each)
                     for each in spec["args"]]
        mounts = [(self.volumes[each["name"]], each["mountPath"], each.get("readOnly", False))
                  for each in spec.get("volumeMounts", [])]
        return Container(self.sandbox, Image(WORK / "images" / spec["image"].rpartition(":")[2]), f"{self.file}.log", arguments,
                         environment, mounts, self.security["runAsUser"], [self.security["runAsGroup"], self.security["fsGroup"]])

    def report(self, phase, is_ready=False):
        for kind in ("Ready", "ContainersReady"):
            if self.conditions.get(kind, {}).get("status") != str(is_ready):
                self.conditions[kind] = {"type": kind, "status": str(is_ready), "lastTransitionTime": now()}
        state = {"running": {}} if phase == "Running" else {"terminated": {"exitCode": int(phase == "Failed")}}
        statuses = [{"name": each["name"], "image": each["image"], "ready": is_ready, "restartCount": self.restarts, "state": state}
                    for each in self.spec["containers"]]
        address = self.sandbox.address
        api("PATCH", self.path + "/status", {"metadata": {"uid": self.metadata["uid"]}, "status": {
            "phase": phase, "conditions": list(self.conditions.values()), "containerStatuses": statuses, "hostIP": GATEWAY,
            "podIP": address, "podIPs": [{"ip": address}, {"$patch": "replace"}]}})

    def probe(self, spec, probe):
        get = probe["httpGet"]
        port = next(each["containerPort"] for each in spec["ports"] if get["port"] in (each["name"], each["containerPort"]))
        kind = http.client.HTTPSConnection if get["scheme"] == "HTTPS" else http.client.HTTPConnection
        connection = kind(self.sandbox.address, port, timeout=probe["timeoutSeconds"],
                          **({"context": TRUST_ALL} if get["scheme"] == "HTTPS" else {}))
        try:
            connection.request("GET", get["path"])
            return 200 <= connection.getresponse().status < 400
        except (OSError, http.client.HTTPException):
            return False
        finally:
            connection.close()

    def lacks_power(self):
        return (WORK / "power-cut").exists() or (WORK / f"power-cut-{self.metadata['name']}").exists()

    def supervise(self, spec, container):
        """Runs the probes until the container has ended, or should. Returns the reason."""
        due, failures, is_ready = {"readinessProbe": 0, "livenessProbe": 0}, {"readinessProbe": 0, "livenessProbe": 0}, False
        while not self.is_deleted.wait(TURN_S):
            if self.lacks_power():
                return "power cut"
            if container.process.poll() is not None:
                return f"exit {container.process.returncode}"
            if not is_ready:
                self.file.write_text(f'exec {shlex.join(container.entry() or ["false"])} "$@"\n')
            for kind in due:
                if time.monotonic() >= due[kind]:
                    due[kind] = time.monotonic() + spec[kind]["periodSeconds"]
                    failures[kind] = 0 if self.probe(spec, spec[kind]) else failures[kind] + 1
            if failures["livenessProbe"] >= spec["livenessProbe"]["failureThreshold"]:
                return "not live"
            limit = spec["readinessProbe"]["failureThreshold"] if is_ready else 1
            if is_ready != (failures["readinessProbe"] < limit):
                is_ready = not is_ready
                self.report("Running", is_ready)
        time.sleep(spec.get("lifecycle", {}).get("preStop", {}).get("sleep", {}).get("seconds", 0))
        return "deleted"

    def note(self, reason):
        with open(WORK / "exits", "a") as exits:
            print(self.file.name, reason, file=exits)

    def serve(self):
        spec, = self.spec["containers"]
        while not self.is_deleted.is_set():
            container = self.start_container(spec)
            self.report("Running")
            reason = self.supervise(spec, container)
            if reason == "power cut":
                container.kill()
                self.report("Running")
                self.sandbox.close()
                while self.lacks_power():
                    time.sleep(TURN_S)
                self.open_sandbox()
            else:
                code = container.stop(self.spec["terminationGracePeriodSeconds"])
                if reason != "deleted" or code != 0:
                    self.note(f"{reason}, code {code}")
                self.report("Running")
                self.is_deleted.wait(min(10 * self.restarts, 300))
            self.restarts += 1
        self.report("Succeeded")

    def run_job(self):
        self.report("Running")
        for group in [[each] for each in self.spec.get("initContainers", [])] + [self.spec["containers"]]:
            containers = [self.start_container(each) for each in group]
            while any(each.process.poll() is None for each in containers) and not self.is_deleted.wait(TURN_S):
                pass
            codes = [each.stop(self.spec["terminationGracePeriodSeconds"]) for each in containers]
            if any(codes):
                self.note(f"codes {codes}")
                return self.report("Failed")
        self.report("Succeeded")

    def run(self):
        self.open_sandbox()
        self.volumes = {each["name"]: self.make_volume(each) for each in self.spec.get("volumes", [])}
        if self.spec["restartPolicy"] == "Always":
            self.serve()
        else:
            self.run_job()
        self.sandbox.close()
        self.is_deleted.wait()
        api("DELETE", self.path, {"gracePeriodSeconds": 0, "preconditions": {"uid": self.metadata["uid"]}})


def add_machines():
    capacity = {"cpu": "8", "memory": "32Gi", "pods": "100"}
    for name in (f"machine-{number}" for number in range(MACHINES)):
        api("POST", "/api/v1/nodes", {"metadata": {"name": name, "labels": {"kubernetes.io/hostname": name}}, "status": {
            "capacity": capacity, "allocatable": capacity, "conditions": [{"type": "Ready", "status": "True"}]}})


def provision(known):
    for claim in items("/api/v1/persistentvolumeclaims"):
        metadata, spec = claim["metadata"], claim["spec"]
        if metadata["uid"] not in known:
            known.add(metadata["uid"])
            api("POST", "/api/v1/persistentvolumes", {"metadata": {"name": metadata["uid"]}, "spec": {
                "capacity": spec["resources"]["requests"], "accessModes": spec["accessModes"], "hostPath": {"path": "/unused"},
                "claimRef": {key: metadata[key] for key in ("namespace", "name", "uid")}}})


def route(cache):
    """Names and forwarding follow the EndpointSlices. cache: by a pod's name, its address and when that expires."""
    slices, names, targets, wanted = items("/apis/discovery.k8s.io/v1/endpointslices"), [], {}, {}
    for service in items("/api/v1/services"):
        address, metadata = service["spec"]["clusterIP"], service["metadata"]
        name = "{name}.{namespace}.svc.cluster.local".format(**metadata)
        ends = [(end, each["ports"]) for each in slices for end in each["endpoints"] or [] if end["conditions"]["ready"] and
                each["metadata"].get("ownerReferences", [{}])[0].get("uid") == metadata["uid"]]
        if address == "None":
            wanted.update((f"{end['hostname']}.{name}", end["addresses"][0]) for end, _ in ends)
            continue
        names.append((address, name))
        for port in service["spec"]["ports"]:
            targets[address, port["port"]] = [(end["addresses"][0], each["port"]) for end, ports in ends for each in ports
                                              if each["name"] == port["name"]]
    expiry = time.monotonic() + float((WORK / "dns-delay").read_text() or 0)
    for name in {*wanted, *cache}:
        address, until = cache.get(name, (None, expiry))
        cache[name] = (wanted.get(name), expiry) if address == wanted.get(name) or until <= time.monotonic() else (address, until)
    network.publish(names + [(address, name) for name, (address, _) in cache.items() if address])
    network.forward(targets)


def main():
    threading.excepthook = lambda failure: (traceback.print_exception(failure.exc_value), os._exit(1))
    (WORK / "pods").mkdir()
    add_machines()
    pods, claims, cache, end = {}, set(), {}, time.monotonic() + RUN_MAX_S
    while time.monotonic() < end:
        for pod in items("/api/v1/pods?fieldSelector=spec.nodeName!="):
            uid = pod["metadata"]["uid"]
            if uid not in pods:
                pods[uid] = Pod(pod)
                pods[uid].start()
            if "deletionTimestamp" in pod["metadata"]:
                pods[uid].is_deleted.set()
        provision(claims)
        route(cache)
        time.sleep(TURN_S)


main()
