"""A watch that resumes on any node: keeps a copy of the keys with a prefix, and prints it when it changes.

usage: python3 watch.py URL,URL,... PREFIX
"""
import base64
import json
import sys
import urllib.parse
from collections.abc import Iterable, Iterator
from typing import Any

from client import NODE_ERRORS, Client, Refused

SILENCE_S = 3  # three missed heartbeats: the node hangs, or has no quorum


def text_of(field: str | dict[str, str]) -> str:
    """A key or value that is not UTF-8 arrives in base64."""
    return field if isinstance(field, str) else base64.b64decode(field["base64"]).decode(errors="backslashreplace")


def updates(stream: Iterable[bytes]) -> Iterator[tuple[int, bool, list[Any]]]:
    """Groups events into (revision, is_reset, changes), so that a broken stream leaves no half-applied update."""
    changes: list[Any] = []
    is_reset = is_catching_up = False
    for line in stream:
        if not line.endswith(b"\n"):
            break
        event = json.loads(line)
        if "code" in event:  # if the error lasts, the next request is refused
            raise ConnectionError(event["detail"])
        if "reset" in event:  # the history was compacted, or the watch is new: all keys follow
            changes, is_reset = [], True
        is_catching_up = is_catching_up or is_reset or "skipped" in event
        changes += event.get("changes", [])
        if "sync" in event or (event.get("changes") and not is_catching_up and not event.get("more")):
            yield event.get("sync", event.get("revision")), is_reset, changes
            changes, is_reset, is_catching_up = [], False, False
    raise ConnectionError("the node ended the watch")


def follow(client: Client, prefix: str) -> Iterator[dict[str, str]]:
    """Yields the keys as the store had them at one revision. After an outage, it skips to the current state."""
    keys: dict[str, str] = {}
    revision = 0
    while True:
        index = client.index
        path = f"/?watch&prefix={urllib.parse.quote(prefix)}&since={revision}&heartbeat=1s&latest"
        try:
            with client.open(index, path, SILENCE_S) as stream:
                for revision, is_reset, changes in updates(stream):
                    if is_reset:
                        keys.clear()
                    for change in changes:
                        if "reason" in change:  # deleted or expired
                            keys.pop(text_of(change["key"]), None)
                        else:
                            keys[text_of(change["key"])] = text_of(change["value"])
                    if is_reset or changes:
                        yield keys
        except NODE_ERRORS as error:
            client.fail_over(index, error)


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    try:
        for copy in follow(Client(sys.argv[1]), sys.argv[2]):
            print("keys:", *(f"{key}={copy[key]}" for key in sorted(copy)), flush=True)
    except Refused as failure:
        sys.exit(str(failure))
    except KeyboardInterrupt:
        pass
