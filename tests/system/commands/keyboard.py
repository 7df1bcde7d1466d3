"""keyboard.py complete bash|zsh|fish LINE...
keyboard.py top ACTION

Types on a terminal, in the current directory and with `consens` on the PATH.

complete: types each line into the shell, and prints the last word that the command would get.
top: prints how `consens top` ended after the action, and whether the terminal has its modes again.
"""
import os
import pty
import select
import signal
import sys
import termios
import time

PATIENCE_S = 30
SHELLS = {
    "bash": ("bash --norc -i", "source <(consens completion bash)"),
    "zsh": ("zsh -fi", "bindkey -e; autoload -U compinit; compinit -uD; source <(consens completion zsh)"),
    "fish": ("fish --no-config --private -i", "consens completion fish | source"),
}


class Terminal:
    def __init__(self, words):
        self.screen = b""
        self.pid, self.master = pty.fork()
        if self.pid == 0:
            for number in (signal.SIGHUP, signal.SIGINT, signal.SIGQUIT, signal.SIGTSTP, signal.SIGTTOU):
                signal.signal(number, signal.SIG_DFL)
            os.execvp(words[0], words)

    def type(self, keys):
        os.write(self.master, os.fsencode(keys))

    def until(self, condition):
        deadline = time.monotonic() + PATIENCE_S
        while not condition():
            if time.monotonic() > deadline:
                sys.exit(f"the condition never held: {self.screen[-600:]!r}")
            if select.select([self.master], [], [], 0.01)[0]:
                self.screen += os.read(self.master, 65536)

    def edits_lines(self):
        modes = termios.ICANON | termios.ECHO
        return termios.tcgetattr(self.master)[3] & modes == modes

    def take_line(self, path):
        self.until(lambda: os.path.exists(path) and os.path.getsize(path) > 0)
        with open(path, "rb") as file:
            line = file.read()
        os.remove(path)
        return line


def complete(shell, *lines):
    with open("record", "w") as file:
        file.write('#!/bin/sh\nfor last; do :; done\nprintf "%s\\n" "$last" >word\n')
    os.chmod("record", 0o755)
    terminal = Terminal(SHELLS[shell][0].split())
    terminal.type(SHELLS[shell][1] + "; ./record ready\n")
    terminal.take_line("word")
    for line in lines:
        terminal.until(lambda: not terminal.edits_lines())  # the prompt
        terminal.type(line + "\x01./record \n")  # Ctrl-A: to the start of the line
        sys.stdout.buffer.write(terminal.take_line("word"))


def top(action):
    # Unlike bash, this shell does not repair the modes after a job.
    command = {"background": "consens top & read -r _; fg", "no-stdin": "consens top </dev/null",
               "ctrl-z": "consens top; echo >stopped; read -r _; fg"}.get(action, "consens top")
    terminal = Terminal(["dash", "-mc", f"trap : INT; {command}; echo $? >code; read -r _"])
    if action != "frozen":
        terminal.until(lambda: b"CALLER" in terminal.screen)
    if action in ("background", "no-stdin"):
        print("untouched" if terminal.edits_lines() else "changed", end=" ")
    else:
        terminal.until(lambda: not terminal.edits_lines())
    if action == "ctrl-z":
        terminal.type("\x1a")
        terminal.take_line("stopped")
        print("restored" if terminal.edits_lines() else "changed", end=" ")
    if action in ("background", "ctrl-z"):
        terminal.type("\n")
        terminal.until(lambda: not terminal.edits_lines())
    if action == "term":
        os.killpg(os.tcgetpgrp(terminal.master), signal.SIGTERM)
    else:
        terminal.type("\x03" if action in ("ctrl-c", "no-stdin") else "xq")
    print(int(terminal.take_line("code")), "restored" if terminal.edits_lines() else "changed")


{"complete": complete, "top": top}[sys.argv[1]](*sys.argv[2:])
