#!/usr/bin/env python3
"""Fails if two headers of one program define the same tag of a struct, union or enum.

A debugger, a search and the link-time optimizer all find a type by its tag. Every test program
links the product, so all headers count as one program, with the exceptions below.
"""
import collections
import pathlib
import re
import sys

# The first two are programs that link nothing else. The last replaces etcd/api in its programs.
APART = ("tests/models/members/", "tests/models/changes/", "tests/unit/support/grpc_rig.h")
COMMENT = re.compile(r"/\*.*?\*/|//[^\n]*", re.S)
TAG = re.compile(r"\b(?:struct|union|enum)\s+(\w+)\s*\{|\b(?:TAILQ|LIST|RB)_HEAD\((\w+),")


def main():
    exempt = set(pathlib.Path("tests/tools/unlinted.txt").read_text().splitlines())
    headers = collections.defaultdict(list)
    for folder in ("include", "src", "loadtest", "tests"):
        for path in sorted(pathlib.Path(folder).rglob("*.h")):
            if str(path) in exempt or str(path).startswith(APART):
                continue
            for plain, head in TAG.findall(COMMENT.sub("", path.read_text(encoding="utf-8"))):
                headers[plain or head].append(str(path))
    repeated = {tag: paths for tag, paths in headers.items() if len(paths) > 1}
    for tag, paths in repeated.items():
        print(f"the tag {tag} is defined in {' and '.join(paths)}: rename one")
    return 1 if repeated else 0


if __name__ == "__main__":
    sys.exit(main())
