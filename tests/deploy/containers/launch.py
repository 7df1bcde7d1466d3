"""launch.py JSON: runs one container, and exits as it does. SIGTERM is passed on.

The container is PID 1 of its own namespaces, in the network of `sandbox`. Its root is read-only, and it has neither
capabilities nor a way to gain any.
"""
import ctypes
import json
import os
import signal
import sys

NEW_MOUNTS, NEW_PIDS = 0x20000, 0x20000000
READ_ONLY, REMOUNT, BIND, RECURSIVE, PRIVATE = 1, 32, 4096, 16384, 1 << 18
SET_DEATH_SIGNAL, SET_NO_NEW_PRIVILEGES = 1, 38
libc = ctypes.CDLL(None, use_errno=True)


def call(function, *arguments):
    if getattr(libc, function)(*(each.encode() if isinstance(each, str) else each for each in arguments)) != 0:
        raise OSError(ctypes.get_errno(), f"{function}{arguments}")


def bind(source, target, is_read_only=False):
    if os.path.isdir(source):
        os.makedirs(target, exist_ok=True)
    elif not os.path.exists(target):
        os.makedirs(os.path.dirname(target), exist_ok=True)
        open(target, "a").close()
    call("mount", source, target, None, BIND, None)
    if is_read_only:
        call("mount", None, target, None, REMOUNT | BIND | READ_ONLY, None)


def enter(spec):
    root = spec["root"]
    call("unshare", NEW_MOUNTS)
    call("mount", None, "/", None, RECURSIVE | PRIVATE, None)
    bind(root, root)
    os.makedirs(root + "/proc", exist_ok=True)
    call("mount", "proc", root + "/proc", "proc", 0, None)
    for device in ("/dev/null", "/dev/urandom"):
        bind(device, root + device)
    for source, target, is_read_only in spec["mounts"]:
        bind(source, root + target, is_read_only)
    call("mount", None, root, None, REMOUNT | BIND | READ_ONLY, None)
    os.chroot(root)
    os.chdir("/")
    os.setgroups(spec["groups"])
    os.setgid(spec["groups"][0])
    os.setuid(spec["user"])
    call("prctl", SET_NO_NEW_PRIVILEGES, 1, 0, 0, 0)
    call("prctl", SET_DEATH_SIGNAL, signal.SIGKILL, 0, 0, 0)
    for number in (signal.SIGPIPE, signal.SIGXFSZ, signal.SIGINT):
        signal.signal(number, signal.SIG_DFL)
    signal.pthread_sigmask(signal.SIG_SETMASK, [])
    folders = spec["environment"]["PATH"].split(":")
    programs = [os.path.join(folder, spec["command"][0]) for folder in folders]
    os.execve(next(filter(os.path.exists, programs)), spec["command"], spec["environment"])


def main():
    spec = json.loads(sys.argv[1])
    for kind in ("net", "uts"):
        with open(f"/proc/{spec['sandbox']}/ns/{kind}") as namespace:
            call("setns", namespace.fileno(), 0)
    call("unshare", NEW_PIDS)
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
    child = os.fork()
    if child == 0:
        enter(spec)
    signal.signal(signal.SIGTERM, lambda number, _: os.kill(child, number))
    signal.pthread_sigmask(signal.SIG_SETMASK, [])
    code = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
    sys.exit(code if code >= 0 else 128 - code)


main()
