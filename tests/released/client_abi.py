#!/usr/bin/python3
"""client_abi.py HEADER: prints what a program that was compiled with this client.h relies on.

That is each function, the value of each constant of a named enum, and the offset and size of each field.
"""
import re
import subprocess
import sys
import tempfile
from pathlib import Path


def make_statements(source):
    for name in re.findall(r"^CONSENS_API[^(]*\b(consens_\w+)\(", source, re.M):
        yield f'puts("function {name}");'
    for body in re.findall(r"^enum \w+ \{(.*?)\};", source, re.M | re.S):
        for name in re.findall(r"\bCONSENS_\w+", body):
            yield f'printf("constant {name} %d\\n", (int){name});'
    for tag, body in re.findall(r"^struct (\w+) \{(.*?)\};", source, re.M | re.S):
        for name in re.findall(r"(\w+)(?:\[\w+\])?;", body):
            yield (f'printf("field {tag} {name} %zu %zu\\n", offsetof(struct {tag}, {name}), '
                   f"sizeof ((struct {tag} *)0)->{name});")


def main():
    header = Path(sys.argv[1]).read_text(encoding="utf-8")
    source = re.sub(r"/\*.*?\*/|//[^\n]*", "", header, flags=re.S)
    lines = ["#include <stdio.h>", header, "int main(void) {", *make_statements(source), "}"]
    with tempfile.TemporaryDirectory() as directory:
        program = f"{directory}/abi"
        subprocess.run(["cc", "-x", "c", "-o", program, "-"], input="\n".join(lines), text=True, check=True)
        subprocess.run([program], check=True)


if __name__ == "__main__":
    main()
