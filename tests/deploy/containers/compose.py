#!/usr/bin/python3
"""compose.py WORK: stands in for Docker Compose with config/compose.yaml, and the image in WORK/image.

It answers each line of stdin with a line: `start` as `up -d`, `up` as `up -d --wait`, `kill SERVICE`, `down`, and
`use IMAGE FILE` for another image and compose file. Volumes are in WORK/volumes. WORK/SERVICE.exec is a script that runs a
command in the service's container. Nothing is restarted.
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
network = Network(WORK)
running = {}  # by service: its sandbox and its container


def use(files, compose_file):
    global image, services
    image, services = Image(WORK / files), yaml.safe_load((WORK / compose_file).read_text())["services"]
    return "used"


def mount(text):
    name, target, *options = text.split(":")
    folder = WORK / "volumes" / name
    if not folder.exists():
        shutil.copytree(f"{image.root}{target}", folder)
    return folder, target, options == ["ro"]


def announce():
    network.publish((sandbox.address, name) for name, (sandbox, _) in running.items())
    network.forward({(host, outer): [(sandbox.address, inner)] for name, (sandbox, _) in running.items()
                     for host, outer, inner in (each.split(":") for each in services[name].get("ports", []))})


def remove(name, end):
    sandbox, container = running.pop(name)
    code = end(container)
    sandbox.close()
    announce()
    return code


def launch(name):
    service = services[name]
    if name not in running:
        sandbox = Sandbox(network, service.get("hostname", "0123456789ab"))
        mounts = [mount(each) for each in service["volumes"]]
        environment = {key: value for key, value in service.get("environment", {}).items() if value is not None}
        running[name] = sandbox, Container(sandbox, image, WORK / f"node-{name}.log", service.get("command"), environment, mounts)
        announce()


def start():
    first = {name for service in services.values() for name in service.get("depends_on", [])}
    for name in first:
        launch(name)
        if remove(name, lambda container: container.process.wait(30)) != 0:
            return f"{name} failed"
    for name in sorted(services.keys() - first):
        launch(name)
    for name, (_, container) in running.items():
        while (entry := container.entry()) is None:
            if container.process.poll() is not None:
                return f"{name} has ended"
            time.sleep(0.02)
        (WORK / f"{name}.exec").write_text(f'exec {shlex.join(entry)} "$@"\n')
    return "started"


def up():
    if (result := start()) != "started":
        return result
    deadline = time.monotonic() + HEALTHY_MAX_S
    for name, (_, container) in running.items():
        while (health := container.execute(*image.health_check))[0] != 0:
            if container.process.poll() is not None or time.monotonic() > deadline:
                return f"{name} is unhealthy: {health}"
            time.sleep(0.1)
    return "healthy"


def kill(name):
    return remove(name, Container.kill)


def down():
    return max(remove(name, lambda container: container.stop(30)) for name in list(running))


use("image", CONFIG / "compose.yaml")
for line in sys.stdin:
    verb, *words = line.split()
    print({"use": use, "start": start, "up": up, "kill": kill, "down": down}[verb](*words), flush=True)
