#!/usr/bin/env python3
"""typist.py COMMAND...: runs it on a pseudo-terminal, types stdin, and prints the output."""
import os
import pty
import signal
import sys

keys = sys.stdin.buffer.read()
pid, terminal = pty.fork()
if pid == 0:
    signal.signal(signal.SIGINT, signal.SIG_DFL)  # a script's background jobs ignore it
    os.execvp(sys.argv[1], sys.argv[1:])
signal.alarm(60)  # the end of this program hangs up the terminal
try:
    while data := os.read(terminal, 4096):
        sys.stdout.buffer.write(data)
        if keys:  # the first output is the prompt
            os.write(terminal, keys)
            keys = b""
except OSError:  # the command has ended
    pass
os.waitpid(pid, 0)
