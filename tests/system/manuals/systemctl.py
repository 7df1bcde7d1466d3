#!/usr/bin/python3 -S
"""Stands in for systemctl on a machine without a running systemd.

It runs consens.service as systemd would, and refuses a directive that it does not know. It applies
no sandbox: hosting/unit_sandbox.sh checks those directives.
/run/unit/exits gets each exit code, and /run/unit/log the node's output.
It also runs consens-backup.service. Its timer never fires: /run/unit/timer gets its schedule.
"""
import configparser
import fcntl
import os
import pwd
import re
import select
import shlex
import signal
import socket
import subprocess
import sys
import time

HOME = "/run/unit/"
UNIT_PATH = ["/etc", "/run", "/usr/local/lib", "/lib"]
KNOWN = re.compile(
    "Type|TimeoutStartSec|User|EnvironmentFile|ExecStart|StateDirectory(Mode)?|UMask|WorkingDirectory"
    "|Restart(Sec|PreventExitStatus)?|(Protect|Private|Restrict|SystemCall).*"
    "|CapabilityBoundingSet|NoNewPrivileges|LockPersonality|MemoryDenyWriteExecute|RemoveIPC")
STARTS_MAX = 300


def find_unit(name):
    return [path for top in UNIT_PATH if os.path.exists(path := f"{top}/systemd/system/{name}")][0]


def read_values(name, key):
    with open(find_unit(name)) as file:
        return re.findall(f"^{key}=(.*)", file.read(), re.M)


def read_service():
    unit = configparser.ConfigParser(interpolation=None, strict=False)
    unit.optionxform = str
    unit.read(find_unit("consens.service"))
    service = unit["Service"]
    if not all(map(KNOWN.fullmatch, service)) or service["Restart"] != "on-failure":
        sys.exit("systemctl.py cannot run this unit")
    if unit["Unit"].get("StartLimitIntervalSec") != "0":
        sys.exit("systemd would give up after five starts")
    if service.get("Type") == "notify" and service.get("TimeoutStartSec") != "infinity":
        sys.exit("systemd would end a long log replay")
    return service


def read_environment(path):
    path = path.lstrip("-")
    if not os.path.exists(path):
        return {}
    with open(path) as file:
        return dict(re.findall(r'^(\w+)="?(.*?)"?$', file.read(), re.M))


def supervise(service, report):
    """Writes + to `report` when the node has started, and - when it has ended."""
    user = pwd.getpwnam(service["User"])
    state = "/var/lib/" + service["StateDirectory"]
    os.makedirs(state, int(service.get("StateDirectoryMode", "755"), 8), exist_ok=True)
    if os.stat(state).st_uid != user.pw_uid:  # only then does systemd look inside
        subprocess.run(["chown", "-R", f"{user.pw_uid}:{user.pw_gid}", state], check=True)
    final = [0] + [int(word) for word in service["RestartPreventExitStatus"].split()]
    notices = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
    notices.bind(f"\0notify-{os.getpid()}")
    for _ in range(STARTS_MAX):
        environment = read_environment(service.get("EnvironmentFile", ""))
        if service.get("Type") == "notify":
            environment["NOTIFY_SOCKET"] = f"@notify-{os.getpid()}"
        else:
            os.write(report, b"+")
        node = subprocess.Popen(shlex.split(service["ExecStart"]), cwd=service.get("WorkingDirectory", "/"),
                                env=environment,
                                user=user.pw_uid, group=user.pw_gid, extra_groups=[],
                                umask=int(service.get("UMask", "22"), 8))
        while node.poll() is None and not os.path.exists(HOME + "stop"):
            if select.select([notices], [], [], 0.05)[0] and b"READY=1" in notices.recv(4096).split(b"\n"):
                os.write(report, b"+")
        node.send_signal(signal.SIGTERM)
        with open(HOME + "exits", "a") as exits:
            print(node.wait(), file=exits)
        os.write(report, b"-")
        if node.returncode in final or os.path.exists(HOME + "stop"):
            return
        time.sleep(float(service["RestartSec"]))


def try_lock():
    """The supervisor holds the lock while it lives."""
    lock = open(HOME + "lock", "w")
    try:
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        return None
    return lock


def start():
    service = read_service()
    lock = try_lock()
    if lock is None:
        return
    result, report = os.pipe()
    if os.fork() == 0:
        os.setsid()
        os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
        log = os.open(HOME + "log", os.O_WRONLY | os.O_APPEND | os.O_CREAT)
        os.dup2(log, 1)
        os.dup2(log, 2)
        supervise(service, report)
        return
    os.close(report)
    if os.read(result, 1) != b"+":
        sys.exit("Job for consens.service failed.")


def stop():
    open(HOME + "stop", "w").close()
    with open(HOME + "lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
    os.remove(HOME + "stop")


def back_up():
    name = "consens-backup.service"
    environment = dict(word.split("=", 1) for line in read_values(name, "Environment") for word in line.split())
    for path in read_values(name, "EnvironmentFile"):
        environment |= read_environment(path)
    command = re.sub(r"\$\{?(\w+)\}?", lambda word: environment[word[1]], read_values(name, "ExecStart")[0])
    user = pwd.getpwnam(read_values(name, "User")[0])
    sys.exit(subprocess.call(shlex.split(command), cwd="/", env=environment | {"PATH": os.defpath},
                             user=user.pw_uid, group=user.pw_gid, extra_groups=[],
                             umask=int(read_values(name, "UMask")[0], 8)))


def start_timer():
    with open(HOME + "timer", "w") as file:
        print(*read_values("consens-backup.timer", "OnCalendar"), file=file)


STEPS = {"enable consens": [read_service], "reenable consens": [read_service], "daemon-reload": [],
         "start consens": [start], "stop consens": [stop], "restart consens": [stop, start],
         "start consens-backup": [back_up],
         "enable --now consens-backup.timer consens-backup-hourly.timer": [start_timer]}
for step in STEPS[" ".join(sys.argv[1:]).removesuffix(".service")]:
    step()
