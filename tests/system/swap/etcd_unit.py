#!/usr/bin/python3 -S
"""etcd_unit.py ROOT: runs Debian's etcd.service as systemd would, with the drop-ins and files below ROOT.

It creates ROOT/ready when the service has reported that, passes SIGTERM on, and exits as the service does.
"""
import glob
import os
import pwd
import re
import select
import shlex
import signal
import socket
import subprocess
import sys

KNOWN = {"Environment", "EnvironmentFile", "Type", "User", "PermissionsStartOnly", "ExecStart", "Restart",
         "LimitNOFILE"}


def read_service(root):
    """Returns the values of each directive. An empty value resets its list."""
    service = {}
    for path in ["/lib/systemd/system/etcd.service", *glob.glob(root + "/etc/systemd/system/etcd.service.d/*.conf")]:
        with open(path) as file:
            section = file.read().split("[Service]")[1].split("\n[")[0]
        section = section.replace("%H", socket.gethostname()).replace("%p", "etcd")
        section = re.sub(r"(?=/(etc|var)/|/usr/bin/consens)", root, section)
        for name, value in re.findall(r"^(\w+)=(.*)", section, re.M):
            service[name] = service.get(name, []) + [value] if value else []
    if set(service) - KNOWN or service["Type"] != ["notify"] or len(service["ExecStart"]) != 1:
        sys.exit(f"etcd_unit.py cannot run this unit: {service}")
    return service


def read_environment(service):
    with open(service["EnvironmentFile"][0].lstrip("-")) as file:
        lines = service["Environment"] + re.findall(r"^\w+=.*", file.read(), re.M)
    return dict("".join(shlex.split(line)).split("=", 1) for line in lines)


def main(root):
    service = read_service(root)
    environment = read_environment(service)
    notices = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
    notices.bind(f"\0notify-{os.getpid()}")
    environment["NOTIFY_SOCKET"] = f"@notify-{os.getpid()}"
    command = re.sub(r"\$(\w+)", lambda match: environment[match[1]], service["ExecStart"][0]).split()
    user = pwd.getpwnam(service["User"][0])
    process = subprocess.Popen(command, cwd="/", env=environment, user=user.pw_uid, group=user.pw_gid, extra_groups=[])
    signal.signal(signal.SIGTERM, lambda *_: process.terminate())
    while process.poll() is None:
        if select.select([notices], [], [], 0.05)[0] and b"READY=1" in notices.recv(4096).split(b"\n"):
            open(root + "/ready", "w").close()
    return 0 if process.returncode == -signal.SIGTERM else process.returncode


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
