#!/usr/bin/python3
"""docs.py: checks the links of all Markdown files, the size and the content of the manuals, and all curl commands.
docs.py PAGE...: checks only the links of these pages, such as the installed ones.

Prints each fault, and then exits with 1."""

import functools
import os
import re
import sys
from pathlib import Path

sys.dont_write_bytecode = True
from advice import find_strings

ROOT = Path(__file__).resolve().parents[2]
README_LINES_MAX = 130
GUIDE_WORDS_MAX = 1500
# These are for look-up, and may have any length.
REFERENCES = {"admin-api.md", "as-etcd.md", "changelog.md", "compatibility.md", "etcd.md", "http.md", "protocol.md",
              "settings.md", "troubleshooting.md"}
DOCS = Path("config/docs")
# The messages, alerts and man pages of releases name these, so they must stay.
RELEASED_LINKS = """admin-api.md as-etcd.md configuration.md containers.md going-back.md http.md protocol.md recipes.md
    security.md settings.md upgrading.md secret.md#secure-a-running-cluster
    recovery.md#two-clusters move-from-etcd.md#finish-a-debian-machine move-from-etcd.md#undo-a-finished-swap
    README.md deploy.md install.md#keep-a-directory-in-sync-with-systemd""".split()
COMMIT = re.compile(r"\b(?!ed25519)(?=\d*[a-f])(?=[a-f]*\d)([0-9a-f]{7,12}|[0-9a-f]{40})\b")
# RHEL 9 has curl 7.76. Extend these only with options and variables of that release. All short options are older.
CURL_OPTIONS = {"cacert", "cert", "data-binary", "data-raw", "data-urlencode", "fail-with-body", "key", "max-time",
                "oauth2-bearer"}
CURL_VARIABLES = {"%{http_code}", "%{stderr}", "%{time_total}"}
# A command ends with its line, a pipe or a backquote. The web page passes further options as `flags`.
CURL_COMMAND = re.compile(r"""\bcurl (?!-->)((?:\\\n|"\n *"|'[^'\n]*'|&(?!&)|[^|;&`\n])*)|\bflags: (\[.*?\])""")


def read_prose(page):
    """Yields the number and the text of each line outside code blocks."""
    is_code = False
    for number, line in enumerate(page.read_text(encoding="utf-8").splitlines(), 1):
        if line.lstrip().startswith("```"):
            is_code = not is_code
        elif not is_code:
            yield number, line


@functools.cache
def find_anchors(page):
    """Returns the anchors that GitHub gives to the headings, and the explicit ones."""
    anchors = set()
    for _, line in read_prose(page):
        if heading := re.match(r"#+ +(.*)", line):
            text = re.sub(r"\]\([^)]*\)", "", heading[1]).strip().lower()
            anchor = first = re.sub(r"[^\w -]", "", text).replace(" ", "-")
            count = 0
            while anchor in anchors:
                count += 1
                anchor = f"{first}-{count}"
            anchors.add(anchor)
        anchors.update(re.findall(r'<a id="(.+?)">', line))
    return anchors


def check_links(page):
    for number, line in read_prose(page):
        for link in re.findall(r"\]\(([^)\s]+)", re.sub(r"`[^`]*`", "", line)):
            if re.match(r"[a-z]+:", link):
                continue
            path, _, anchor = link.partition("#")
            target = page.parent / path if path else page
            if not target.exists():
                yield f"{page}:{number}: {link}: no such file"
            elif anchor and (target.suffix != ".md" or anchor not in find_anchors(target)):
                yield f"{page}:{number}: {link}: no such heading"


def check_manual(page):
    words = sum(bool(re.search(r"\w", word)) for word in page.read_text(encoding="utf-8").split())
    if words > GUIDE_WORDS_MAX and page.name not in REFERENCES:
        yield f"{page}: {words} words, at most {GUIDE_WORDS_MAX}: move rare cases to a reference, or give a topic its own page"
    for number, line in read_prose(page):
        for commit in COMMIT.findall(line):
            yield f"{page}:{number}: a manual names releases, not commits such as {commit}"


def check_curl(file):
    text = file.read_text(encoding="utf-8", errors="replace")
    if "curl" not in text:
        return
    found = [(match.start(), match[0]) for match in re.finditer(r"%[a-z]*\{[\w-]+\}", text)
             if match[0] not in CURL_VARIABLES]
    commands = [(match.start(), match[0]) for match in CURL_COMMAND.finditer(text)]
    for start, command in [(0, text)] if file.name == "curl.js" else commands:
        found += [(start + match.start(), match[0]) for match in re.finditer(r"(?<=[ '])--([a-z][\w.-]*)", command)
                  if match[1] not in CURL_OPTIONS]
    for start, word in found:
        number = text.count("\n", 0, start) + 1
        yield f"{file}:{number}: {word} is not known to work with curl 7.76; if it does, add it to docs.py"


def check_index():
    index = DOCS / "README.md"
    for page in sorted(set(DOCS.glob("*.md")) - {index}):
        if f"({page.name})" not in index.read_text(encoding="utf-8"):
            yield f"{index}: lacks {page.name}"
    for link in RELEASED_LINKS:
        name, _, anchor = link.partition("#")
        if not (DOCS / name).exists() or (anchor and anchor not in find_anchors(DOCS / name)):
            yield f"{DOCS / link} is gone, but a release refers to it"


def check_messages():
    """Readers search troubleshooting.md for a message, so its first column must quote the source."""
    strings = "\n".join(text for path in Path("src").rglob("*.[ch]") for _, text in find_strings(path))
    page = DOCS / "troubleshooting.md"
    for number, line in read_prose(page):
        for words in re.findall(r"`([^`]+)`", line.split("|")[1]) if line.startswith("|") else []:
            if words not in strings:
                yield f"{page}:{number}: no message says: {words}"


def check_tree():
    os.chdir(ROOT)
    yield from check_index()
    yield from check_messages()
    yield from check_links(Path("README.md"))
    yield from check_manual(Path("README.md"))
    if Path("README.md").read_bytes().count(b"\n") > README_LINES_MAX:
        yield f"README.md has more than {README_LINES_MAX} lines"
    yield from check_curl(Path("README.md"))
    for top in ("config", "loadtest", "src", "tests"):
        for directory, folders, files in os.walk(top):
            folders[:] = sorted(set(folders) - {"node_modules"})
            for name in sorted(files) if top != "tests" else []:
                yield from check_curl(Path(directory, name))
            for page in (Path(directory, name) for name in sorted(files) if name.endswith(".md")):
                yield from check_links(page)
                if top == "config":
                    yield from check_manual(page)


def main():
    pages = [Path(name) for name in sys.argv[1:]]
    faults = [fault for page in pages for fault in check_links(page)] if pages else list(check_tree())
    for fault in faults:
        print(fault)
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
