#!/usr/bin/python3
"""advice.py: compares tests/system/advice/list.txt with the messages, the manuals and the tests.

Prints each fault, and then exits with 1."""

import functools
import os
import re
import sys
from pathlib import Path

LIST = Path("tests/system/advice/list.txt")
# A comment, a character, or adjacent string literals with the macros between them.
TOKEN = re.compile(
    r"""/\*.*?\*/|//[^\n]*|'(?:\\.|[^'\\])*'|((?:"(?:\\.|[^"\\\n])*"(?:[\s\\]|[A-Z]\w+)*)+)""", re.S)
DISCARDS = re.compile(
    r"""\bmove\b[^.]*\b(aside|elsewhere|away)\b | \b(on|with|choose)\ (an\ )?empty\ (data|dir|one|volume)
    | \bbegin\ empty\b | \bundo\b | \bgive\b[^.]*\bup\b | (?-i:GIVE_UP|UNRELATED|WAL_RESCUE|WAY_BACK)
    | \b(delet(e|ing)|remove|wipe|discard|erase)\b[^.,]*\b(directory|directories|data-dir|volumes?|them\ once)\b
    | \bstop\ (all|it|them|the|that|this|one|each|etcd)\b | \bshut\ it\ down\b
    | \brestore\ (a|all|it|on|the|there)\b | \b(run|with)\ \w+\ snapshot\ restore\b
    | \b(run|see|use)\ `?consens\ recover\b | \bwith\ (--adopt|--force|CONSENS_RECOVER)""", re.I | re.X)


def find_strings(path):
    """Yields the line and the text of each string in a C file."""
    source = path.read_text(encoding="utf-8")
    for token in TOKEN.finditer(source):
        if token[1]:
            yield source.count("\n", 0, token.start()) + 1, re.sub(r'"[\s\\]*"', "", token[1])


def find_messages(path):
    return ((line, text) for line, text in find_strings(path) if text.count(" ") > 2)


@functools.cache
def read_text(name):
    path = Path(name)
    if not path.is_file():
        return ""
    if path.parts[0] == "src" and path.suffix in (".c", ".h"):
        return "\n".join(text for _, text in find_messages(path))
    return " ".join(path.read_text(encoding="utf-8").split())


def check_entry(source, words, proof):
    if words not in read_text(source):
        yield f"{source} no longer says: {words}"
    test, _, case = proof.partition(": ")
    if not case:
        yield "expected WORDS | TEST: CASE"
    elif test not in ("harmless", "untested") and case not in read_text(f"tests/{test}"):
        yield f"tests/{test} lacks: {case}"


def check_tree():
    listed = {}
    source = ""
    for number, line in enumerate(LIST.read_text(encoding="utf-8").splitlines(), 1):
        if line.startswith(" "):
            words, _, proof = line.strip().partition(" | ")
            listed.setdefault(source, []).append(words)
            yield from (f"{LIST}:{number}: {fault}" for fault in check_entry(source, words, proof))
        elif line and not line.startswith("#"):
            source = line
    for path in sorted(Path("src").rglob("*.[ch]")):
        for number, text in find_messages(path):
            found = DISCARDS.search(text)
            if found and not any(words in text for words in listed.get(str(path), [])):
                yield f'{path}:{number}: "{found[0]}" may discard data: add this message to {LIST}'


def main():
    os.chdir(Path(__file__).resolve().parents[2])
    faults = list(check_tree())
    for fault in faults:
        print(fault)
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
