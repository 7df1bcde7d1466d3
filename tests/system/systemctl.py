#!/usr/bin/python3 -S
"""Stands in for systemctl on a machine without a running systemd: enable, start, stop, restart.

It runs /run/unit/consens.service as systemd would, and refuses a directive that it does not know.
/run/unit/exits gets each exit code, and /run/unit/log the node's output.
"""
import configparser
import fcntl
import os
import pwd
import shlex
import signal
import subprocess
import sys
import time

HOME = "/run/unit/"
KNOWN = {"User", "ExecStart", "StateDirectory", "Restart", "RestartSec", "RestartPreventExitStatus"}
STARTS_MAX = 300


def read_service():
    unit = configparser.ConfigParser(interpolation=None)
    unit.optionxform = str
    unit.read(HOME + "consens.service")
    service = unit["Service"]
    if set(service) - KNOWN or service["Restart"] != "on-failure":
        sys.exit("systemctl.py cannot run this unit")
    if unit["Unit"].get("StartLimitIntervalSec") != "0":
        sys.exit("systemd would give up after five starts")
    return service


def supervise(service):
    user = pwd.getpwnam(service["User"])
    state = "/var/lib/" + service["StateDirectory"]
    os.makedirs(state, exist_ok=True)
    if os.stat(state).st_uid != user.pw_uid:  # only then does systemd look inside
        subprocess.run(["chown", "-R", f"{user.pw_uid}:{user.pw_gid}", state], check=True)
    final = [0] + [int(word) for word in service["RestartPreventExitStatus"].split()]
    for _ in range(STARTS_MAX):
        node = subprocess.Popen(shlex.split(service["ExecStart"]), cwd="/", env={},
                                user=user.pw_uid, group=user.pw_gid, extra_groups=[])
        while node.poll() is None and not os.path.exists(HOME + "stop"):
            time.sleep(0.05)
        node.send_signal(signal.SIGTERM)
        with open(HOME + "exits", "a") as exits:
            print(node.wait(), file=exits)
        if node.returncode in final or os.path.exists(HOME + "stop"):
            return
        time.sleep(float(service["RestartSec"]))


def start():
    service = read_service()
    lock = open(HOME + "lock", "w")  # the supervisor holds it while it lives
    try:
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        return
    if os.fork() == 0:
        os.setsid()
        os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
        log = os.open(HOME + "log", os.O_WRONLY | os.O_APPEND | os.O_CREAT)
        os.dup2(log, 1)
        os.dup2(log, 2)
        supervise(service)


def stop():
    open(HOME + "stop", "w").close()
    with open(HOME + "lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
    os.remove(HOME + "stop")


verb, name = sys.argv[1:]
if name != "consens":
    sys.exit("no such unit")
for step in {"enable": [read_service], "start": [start], "stop": [stop], "restart": [stop, start]}[verb]:
    step()
