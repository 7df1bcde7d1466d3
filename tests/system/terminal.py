"""terminal.py ctrl-c|ctrl-z|hang-up FILE COMMAND...
terminal.py show COMMAND...

Runs the command as the session leader of a new terminal. Once the command has written a process
number to FILE, the user acts. Prints how the command ended: its exit code, or minus its signal.
With ctrl-z a shell stands between, and `fg` and Ctrl-C follow once that process has stopped.

With show the user only reads: this program passes on the command's output and its exit code.
"""
import os
import pty
import signal
import sys
import time
import tty

PATIENCE_S = 20


def until(condition):
    deadline = time.monotonic() + PATIENCE_S
    while not condition():
        if time.monotonic() > deadline:
            sys.exit("the condition never held")
        time.sleep(0.02)


def is_stopped(path):
    with open(path) as file, open(f"/proc/{int(file.read())}/stat") as stat:
        return stat.read().rsplit(") ", 1)[1][0] == "T"


def show(*words):
    pid, terminal = pty.fork()
    if pid == 0:
        tty.setraw(1)
        os.execvp(words[0], words)
    signal.alarm(PATIENCE_S)
    try:
        while output := os.read(terminal, 4096):
            sys.stdout.buffer.write(output)
    except OSError:  # the command has closed the terminal
        pass
    sys.exit(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))


def main(action, path, *words):
    if action == "ctrl-z":
        words = ("sh", "-mc", '"$@"; read -r _; fg', "sh", *words)
    pid, terminal = pty.fork()
    if pid == 0:
        for number in (signal.SIGHUP, signal.SIGINT, signal.SIGTSTP):
            signal.signal(number, signal.SIG_DFL)
        os.execvp(words[0], words)
    until(lambda: os.path.exists(path) and os.path.getsize(path) > 0)
    if action == "ctrl-z":
        os.write(terminal, b"\x1a")
        until(lambda: is_stopped(path))
        os.write(terminal, b"\n")
        until(lambda: not is_stopped(path))
    if action == "hang-up":
        os.close(terminal)
    else:
        os.write(terminal, b"\x03")
    signal.alarm(PATIENCE_S)
    print(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))


if sys.argv[1] == "show":
    show(*sys.argv[2:])
main(*sys.argv[1:])
