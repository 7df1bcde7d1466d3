"""How the clients reach a node: by HTTP, or with SECURE=1 by HTTPS with a token."""
import http.client
import os
import secrets
import ssl
import subprocess

IS_SECURE = os.environ.get("SECURE") == "1"
NO_CHECK_TIME = 0x200000  # X509_V_FLAG_NO_CHECK_TIME: the nemesis moves the nodes' clocks

headers = {}  # for every request
trust = {}  # the arguments that make a connection verify the nodes of this round


def write_secret(directory):
    descriptor = os.open(os.path.join(directory, "secret"), os.O_WRONLY | os.O_CREAT, 0o600)
    with open(descriptor, "w", encoding="ascii") as file:
        file.write(secrets.token_hex(32) + "\n")


def _output(program, config, *words):
    return subprocess.run([program, *words, "--config", config], stdout=subprocess.PIPE, text=True,
                          check=True, env={"PATH": os.environ["PATH"]}).stdout.strip()


def trust_cluster(program, config):
    context = ssl.create_default_context(cadata=_output(program, config, "ca"))
    context.verify_flags |= NO_CHECK_TIME
    trust["context"] = context
    headers.clear()


def bootstrap(program, config):
    _output(program, config, "bootstrap")


def add_token(program, config):
    """A user of the replicated state, not root: no fault may make a node forget or refuse it."""
    token = _output(program, config, "token", "add", "chaos", "--write", "", "--all", "--monitor",
                    "--admin")
    headers["Authorization"] = "Bearer " + token


def connection(address, port, timeout):
    kind = http.client.HTTPSConnection if IS_SECURE else http.client.HTTPConnection
    return kind(address, port, timeout=timeout, **trust)
