"""Starts, asks and ends the nodes of a test in Python. ../system/lib_cluster.sh starts those of a shell script."""
import http.client
import os
import pathlib
import signal
import subprocess
import sys

PATIENCE_S = 60


def reserve_ports(count):
    """The ports stay reserved while this process runs."""
    command = [sys.executable, pathlib.Path(__file__).parents[1] / "system/ports.py", str(os.getpid()), str(count)]
    return [int(port) for port in subprocess.check_output(command).split()]


def etcd_flags(client_url, peer_url):
    """The addresses of a member, for etcd and for `consens etcd`."""
    return ["--listen-client-urls", client_url, "--advertise-client-urls", client_url,
            "--listen-peer-urls", peer_url, "--initial-advertise-peer-urls", peer_url]


def http_request(port, method, path, body=None, headers=None, timeout_s=10, tls=None, status_if_refused=0):
    """Returns the status, the headers and the body. Status 0 means that no response came."""
    connection = (http.client.HTTPSConnection("127.0.0.1", port, timeout=timeout_s, context=tls) if tls
                  else http.client.HTTPConnection("127.0.0.1", port, timeout=timeout_s))
    try:
        connection.request(method, path, body, headers or {})
        response = connection.getresponse()
        return response.status, response.headers, response.read()
    except ConnectionRefusedError:
        return status_if_refused, {}, b"refused"
    except (OSError, http.client.HTTPException):
        return 0, {}, b""
    finally:
        connection.close()


class Nodes:
    """Processes of consens or etcd in one directory, by name. The end of a `with` block kills them."""

    def __init__(self, directory=".", environment=os.environ, patience_s=PATIENCE_S):
        self.directory = pathlib.Path(directory)
        self.environment = environment
        self.patience_s = patience_s
        self.processes = {}

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.end_all()

    def log_of(self, name):
        """system/lib.sh searches files of this name for reports of sanitizers, and shows them after a failure."""
        return self.directory / f"node-{name}.log"

    def logs(self):
        return "".join(log.read_text(errors="replace") for log in sorted(self.directory.glob("node-*.log")))

    def spawn(self, name, command, **variables):
        with self.log_of(name).open("ab") as log:
            self.processes[name] = subprocess.Popen(command, cwd=self.directory, env=self.environment | variables,
                                                    stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        return self.processes[name]

    def bootstrap(self, program, *options):
        """Founds the cluster of nodes with a secret or `insecure`, which wait for that after their first start."""
        command = [program, "bootstrap", "--wait", f"{self.patience_s}s", *(options or ("--config", "consens.cfg"))]
        subprocess.run(command, cwd=self.directory, env=self.environment, stdin=subprocess.DEVNULL,
                       stdout=subprocess.DEVNULL, timeout=2 * self.patience_s, check=True)

    def end(self, names, number=signal.SIGKILL):
        """Signals all of them before it waits for one, so that they fail together. Returns their exit codes.

        Raises subprocess.TimeoutExpired if one does not end in time, and then kills the rest."""
        processes = [self.processes.pop(name) for name in names]
        try:
            for process in processes:
                process.send_signal(number)
            return [process.wait(self.patience_s) for process in processes]
        finally:
            for process in processes:
                process.kill()
                process.wait()

    def end_all(self, number=signal.SIGKILL):
        self.end(list(self.processes), number)
