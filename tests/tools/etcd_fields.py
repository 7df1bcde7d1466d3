#!/usr/bin/python3
"""etcd_fields.py: fails if a field of a request in etcd.proto is neither read in src/etcd/api nor named under "Differences
from etcd" in etcd.md. It compares only names, so a field passes if another of that name is read."""
import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]


def read(pattern):
    return "".join(path.read_text() for path in sorted(ROOT.glob(pattern)))


def main():
    messages = {body.split()[0].lower(): re.findall(r"([\w.]+) (\w+) = \d+;", body)
                for body in re.split(r"^message ", read("src/etcd/proto/etcd.proto"), flags=re.M)[1:]}
    code = read("src/etcd/api/*.c")
    differences = read("config/docs/etcd.md").split("## Differences from etcd")[1]
    requests = [name.replace("_", "") for name in re.findall(r'METHOD\([^,]*"[^,]*,[^,]*,\s*(\w+),', code)]
    assert "txnrequest" in requests, "the table of methods has changed its form"
    ignored = set()
    for request in requests:  # grows by the inner messages
        for kind, name in messages[request]:
            if kind.lower() in messages and kind.lower() not in requests:
                requests.append(kind.lower())
            if not re.search(rf"->(n_)?{name.lower()}\b|_KIND_{name.upper()}\b", code) and f"`{name}`" not in differences:
                ignored.add(f"etcd.proto: {name} of {request} is ignored: honor it, or list it in etcd.md")
    return "\n".join(sorted(ignored)) or 0


if __name__ == "__main__":
    sys.exit(main())
