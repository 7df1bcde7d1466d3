#!/usr/bin/python3
"""compose.py WORK: stands in for Docker Compose with config/compose.yaml, and the image in WORK/image.

It answers each line of stdin with a line: `up [VARIABLE=VALUE...]` as `up -d --wait`, `kill SERVICE`, `down`. Volumes are
in WORK/volumes. WORK/SERVICE.exec is a script that runs a command in the service's container. Nothing is restarted.
"""
import pathlib
import shlex
import shutil
import sys
import time

import yaml

from runtime import CONFIG, Container, Image, Network, Sandbox

WORK = pathlib.Path(sys.argv[1])
HEALTHY_MAX_S = 90
image, network = Image(WORK / "image"), Network(WORK)
services = yaml.safe_load((CONFIG / "compose.yaml").read_text())["services"]
running = {}  # by service: its sandbox, its container and its environment


def mount(text):
    name, target, *options = text.split(":")
    folder = WORK / "volumes" / name
    if not folder.exists():
        shutil.copytree(f"{image.root}{target}", folder)
    return folder, target, options == ["ro"]


def announce():
    network.publish((sandbox.address, name) for name, (sandbox, _, _) in running.items())
    network.forward({(host, outer): [(sandbox.address, inner)] for name, (sandbox, _, _) in running.items()
                     for host, outer, inner in (each.split(":") for each in services[name].get("ports", []))})


def remove(name, end):
    sandbox, container, _ = running.pop(name)
    code = end(container)
    sandbox.close()
    announce()
    return code


def start(name, shell):
    service = services[name]
    environment = {key: shell.get(key) if value is None else value for key, value in service.get("environment", {}).items()
                   if value is not None or key in shell}
    if name in running and running[name][2] != environment:
        remove(name, lambda container: container.stop(30))
    if name not in running:
        sandbox = Sandbox(network, service.get("hostname", "0123456789ab"))
        mounts = [mount(each) for each in service["volumes"]]
        container = Container(sandbox, image, WORK / f"node-{name}.log", service.get("command"), environment, mounts)
        running[name] = sandbox, container, environment
        announce()


def up(*variables):
    shell = dict(each.split("=", 1) for each in variables)
    first = {name for service in services.values() for name in service.get("depends_on", [])}
    for name in first:
        start(name, shell)
        if remove(name, lambda container: container.process.wait(30)) != 0:
            return f"{name} failed"
    for name in sorted(services.keys() - first):
        start(name, shell)
    deadline = time.monotonic() + HEALTHY_MAX_S
    for name, (_, container, _) in running.items():
        while (health := container.execute(*image.health_check))[0] != 0:
            if container.process.poll() is not None or time.monotonic() > deadline:
                return f"{name} is unhealthy: {health}"
            time.sleep(0.1)
        (WORK / f"{name}.exec").write_text(f'exec {shlex.join(container.entry())} "$@"\n')
    return "healthy"


def kill(name):
    return remove(name, Container.kill)


def down():
    return max(remove(name, lambda container: container.stop(30)) for name in list(running))


for line in sys.stdin:
    verb, *words = line.split()
    print({"up": up, "kill": kill, "down": down}[verb](*words), flush=True)
