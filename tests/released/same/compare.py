#!/usr/bin/python3
"""compare.py LIST EARLIER CURRENT [OTHER-LIST...]: compares the results of record.py that both directories have.

Prints each difference that no list allows, as the line that would allow it, and each line of
LIST that allowed nothing. Exit code 1 if it printed anything. The additions that config/docs/compatibility.md
allows need no line.
"""
import difflib
import json
import os
import re
import sys

ABSENT = object()
# The scripts' lines that list metrics, endpoints, commands, options or settings.
LISTINGS = re.compile(r"/-/metrics|/-/openapi\.json|consens (help|completion|config show|2>&1)")


def line_differences(old, new, path):
    for kind, old_from, old_to, new_from, new_to in difflib.SequenceMatcher(None, old, new, False).get_opcodes():
        if kind == "insert":
            yield from ((path, ABSENT, line) for line in new[new_from:new_to])
        elif kind != "equal":
            yield path, "\n".join(old[old_from:old_to]), "\n".join(new[new_from:new_to])


def differences(old, new, path):
    """Yields (path, old value, new value) for the smallest parts that differ."""
    if isinstance(old, dict) and isinstance(new, dict):
        for name in {**old, **new}:
            yield from differences(old.get(name, ABSENT), new.get(name, ABSENT), [*path, name])
        orders = [name for name in old if name in new], [name for name in new if name in old]
        if orders[0] != orders[1]:
            yield [*path, "order"], *orders
    elif isinstance(old, list) and isinstance(new, list):
        if path[-1] == "lines":
            yield from line_differences(old, new, path)
            return
        for index in range(max(len(old), len(new))):
            parts = (side[index] if index < len(side) else ABSENT for side in (old, new))
            yield from differences(*parts, [*path, str(index)])
    elif type(old) is not type(new) or old != new:
        yield path, old, new


def is_allowed_addition(path, old):
    """A new field or header, or a new line in a listing. A new element of an array may be a wrong result."""
    if old is not ABSENT or len(path) < 3:
        return False
    if path[-1] == "lines":
        return bool(LISTINGS.search(path[0])) and path[1] != "stderr"
    return not path[-1].isdigit()


def shown(value):
    return "nothing" if value is ABSENT else json.dumps(value, ensure_ascii=False)


def matches(pattern, text):
    return re.fullmatch(".*".join(map(re.escape, pattern.split("*"))), text, re.DOTALL)


def read_list(path):
    """The lines of the list, each with its four patterns."""
    with open(path, encoding="utf-8") as file:
        lines = [line for line in file.read().splitlines() if line and not line.startswith("#")]
    return {line: line.split(" :: ") for line in lines}


def read_results(directory, scripts):
    results = {}
    for script in scripts:
        with open(os.path.join(directory, script), encoding="utf-8") as file:
            results.update((f"{script}: {name}", result) for name, result in json.load(file).items())
    return results


def main(list_path, earlier, current, *other_paths):
    allowed = read_list(list_path)
    unused = dict(allowed)
    for path in other_paths:
        allowed.update(read_list(path))
    problems = {}
    scripts = sorted(set(os.listdir(earlier)) & set(os.listdir(current)))
    if not scripts:
        sys.exit(f"{earlier} and {current} have no script in common")
    for path, old, new in differences(read_results(earlier, scripts), read_results(current, scripts), []):
        if is_allowed_addition(path, old):
            continue
        facts = ["added" if old is ABSENT else "changed", path[0], ".".join(path[1:]), shown(new)]
        allowing = [line for line, patterns in allowed.items()
                    if len(patterns) == len(facts) and all(map(matches, patterns, facts))]
        for line in allowing:
            unused.pop(line, None)
        if not allowing:
            problems[" :: ".join(facts)] = f"was {shown(old)}"
    problems.update((line, "is on the list, but is no difference") for line in unused)
    for line, note in problems.items():
        print(f"{line}\n    {note}")
    return 1 if problems else 0


sys.exit(main(*sys.argv[1:]))
