#!/usr/bin/python3 -IS
"""isolate.py [NAME...] -- COMMAND...: runs tests apart from their user's surroundings.

The command gets a plain path to the source tree, an empty home, no terminal, default signals and ordinary limits.
Of the environment it gets only the variables that are named, and those that find the machine's compiler, libraries and programs.
"""
import fcntl
import fnmatch
import os
import resource
import shlex
import signal
import site
import subprocess
import sys
import tempfile
import termios

TOOLS = """PATH LD_LIBRARY_PATH PYTHONPATH TZDIR CC AR LD OBJCOPY CPPFLAGS CFLAGS LDFLAGS WERROR JOBS
    CPATH C_INCLUDE_PATH LIBRARY_PATH PKG_CONFIG_PATH CCACHE_* NIX_*""".split()
INPUTS = "CONSENS TMPDIR TEST_TIMEOUT TEST_CASE EACH_JOBS *SAN_OPTIONS".split()
# A core limit of 0 would not keep the planted crashes from a collector such as systemd-coredump, but 1 does.
LIMITS = {resource.RLIMIT_CORE: 1, resource.RLIMIT_STACK: 8 << 20, resource.RLIMIT_NOFILE: 4096}
ENDINGS = signal.SIGINT, signal.SIGTERM, signal.SIGHUP


def environment(names, home):
    patterns = TOOLS + INPUTS + names
    kept = {name: value for name, value in os.environ.items() if any(fnmatch.fnmatchcase(name, each) for each in patterns)}
    return kept | {"HOME": home, "CURL_HOME": home, "PWD": f"{home}/tree", "PYTHONUSERBASE": site.getuserbase(),
                   "TEST_VARIABLES": shlex.join(f"{name}={kept[name]}" for name in sorted(names) if name in kept),  # for explain.sh
                   "CONSENS_SYSCONFDIR": home, "LC_ALL": "C.UTF-8", "TZ": "UTC0", "TERM": "dumb"}


def scratch():
    chooser = f"{os.path.dirname(__file__)}/scratch.sh"
    script = '. "$0"; choose_scratch && echo "$TMPDIR"'
    return subprocess.run(["bash", "-p", "-c", script, chooser], stdout=subprocess.PIPE, text=True).stdout.strip() or None


def leave_terminal():
    """Otherwise a test's password prompt would go to the user. Ctrl-C still reaches this process group."""
    try:
        with open("/dev/tty", "rb", buffering=0) as terminal:
            if os.getsid(0) != os.getpid():  # a session's leader would hang up on the others
                fcntl.ioctl(terminal, termios.TIOCNOTTY)
    except OSError:
        pass  # there is none


def reset_process():
    os.umask(0o022)
    for limit, value in LIMITS.items():
        hard = resource.getrlimit(limit)[1]
        resource.setrlimit(limit, (value if hard == resource.RLIM_INFINITY else min(value, hard), hard))
    for number in signal.valid_signals() - {signal.SIGKILL, signal.SIGSTOP}:
        signal.signal(number, signal.SIG_DFL)
    signal.pthread_sigmask(signal.SIG_SETMASK, [])
    leave_terminal()


def main(arguments):
    split = arguments.index("--")
    signal.signal(signal.SIGCHLD, signal.SIG_DFL)
    with tempfile.TemporaryDirectory(prefix="consens-home.", dir=scratch()) as home:
        open(f"{home}/.curlrc", "w").close()  # without one, curl looks in the account's home
        os.symlink(os.getcwd(), f"{home}/tree")  # LD_PRELOAD and the manuals' commands take no spaces or quotes
        os.chmod(home, 0o755)  # root's tests change their user
        command = subprocess.Popen(arguments[split + 1:], env=environment(arguments[:split], home), preexec_fn=reset_process)
        for number in ENDINGS:
            if signal.getsignal(number) != signal.SIG_IGN:  # as under nohup
                signal.signal(number, lambda *_: command.terminate())
        code = command.wait()
    return code if code >= 0 else 128 - code


sys.exit(main(sys.argv[1:]))
