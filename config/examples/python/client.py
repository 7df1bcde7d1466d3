"""A client for the HTTP API of consens that fails over. It needs only the standard library of Python 3.10.

For a secure cluster, use https:// and set CONSENS_TOKEN and CONSENS_CA (the path of ca.pem).
"""
import http.client
import json
import logging
import os
import ssl
import time
import urllib.error
import urllib.request
import uuid
from typing import Any

ATTEMPT_S = 2.0  # a node that is silent for this long counts as hung; raise it for slow disks
PATIENCE_S = 30.0  # must stay below the 5 minutes for which the cluster keeps an idempotency key
PAUSE_S = 0.25
REPEATABLE = ("json/get", "json/list", "json/renew")  # these need no idempotency key
NODE_ERRORS = (OSError, http.client.HTTPException)


class Refused(Exception):
    """A retry would get the same response. After 401 or 403, an earlier attempt may have been applied."""

    def __init__(self, status: int, reason: str) -> None:
        super().__init__(reason)
        self.status = status


class Unavailable(Exception):
    """No node gave a result in time. A write may have been applied, or may still be."""


class Client:
    """Stays with one node until that fails. Threads may share a client."""

    def __init__(self, endpoints: str) -> None:
        self.nodes = [url.strip().rstrip("/") for url in endpoints.split(",")]
        self.index = 0
        self.tls = ssl.create_default_context(cafile=os.environ.get("CONSENS_CA"))
        self.headers = {"Content-Type": "application/json"}
        if token := os.environ.get("CONSENS_TOKEN"):
            self.headers["Authorization"] = f"Bearer {token}"

    def open(self, index: int, path: str, timeout_s: float, body: bytes | None = None) -> http.client.HTTPResponse:
        """Makes one attempt. Raises one of NODE_ERRORS if another node may do better."""
        request = urllib.request.Request(self.nodes[index] + path, body, self.headers)
        try:
            response: http.client.HTTPResponse = urllib.request.urlopen(request, timeout=timeout_s, context=self.tls)
            return response
        except urllib.error.HTTPError as error:
            with error:
                reason = f"{error.code} {error.read().decode(errors='replace').strip()}"
            if error.code == 429 or error.code >= 500:
                raise ConnectionError(reason) from None
            raise Refused(error.code, reason) from None

    def fail_over(self, index: int, error: Exception) -> None:
        logging.warning("%s: %s", self.nodes[index], error)
        self.index = (index + 1) % len(self.nodes)
        time.sleep(PAUSE_S)

    def call(self, verb: str, body: dict[str, Any], wait_s: int = 0, patience_s: float = PATIENCE_S) -> Any:
        """Sends a request such as "json/put" or "txn", and returns the decoded response.

        A timeout does not tell whether a write was applied. All attempts therefore carry the same idempotency key:
        the cluster applies one of them, and gives its response to the others.
        """
        options = [f"wait={wait_s}s"] if wait_s else []
        if verb not in REPEATABLE:
            options.append(f"idempotency-key={uuid.uuid4()}")
        path = f"/-/{verb}?{'&'.join(options)}"
        deadline = time.monotonic() + patience_s
        while (left_s := deadline - time.monotonic()) > 0:
            index = self.index
            try:
                with self.open(index, path, min(left_s, wait_s + ATTEMPT_S), json.dumps(body).encode()) as response:
                    return json.load(response)
            except NODE_ERRORS as error:
                self.fail_over(index, error)
        raise Unavailable(f"{verb}: no node gave a result in time, so the outcome is unknown")
