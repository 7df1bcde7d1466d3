"""Stands in for a container runtime: an image, a network with DNS, and containers in namespaces.

It changes routes and firewall rules, so the caller must have a network namespace of its own.
"""
import itertools
import json
import os
import pathlib
import re
import shlex
import signal
import subprocess
import sys
import threading

HERE = pathlib.Path(__file__).resolve().parent
CONFIG = HERE.parents[2] / "config"
GATEWAY = "198.18.0.1"


def run(*command, text=None):
    subprocess.run([str(each) for each in command], input=text, text=True, check=True)


def dockerfile():
    """Its stages, each a list of (instruction, rest)."""
    lines = re.sub(r"(?m)^#.*\n", "", (CONFIG / "Dockerfile").read_text()).replace("\\\n", " ").splitlines()
    stages = []
    for instruction, rest in (line.split(None, 1) for line in lines if line):
        if instruction == "FROM":
            stages.append([])
        stages[-1].append((instruction, rest))
    return stages


class Image:
    """The files in `root`, with the settings of the Dockerfile's last stage."""

    def __init__(self, root):
        settings = dict(dockerfile()[-1])
        self.root = pathlib.Path(root)
        self.environment = dict(each.split("=", 1) for each in shlex.split(settings["ENV"]))
        self.user, self.group = map(int, settings["USER"].split(":"))
        self.entrypoint, self.arguments = json.loads(settings["ENTRYPOINT"]), json.loads(settings["CMD"])
        self.health_check = json.loads(settings["HEALTHCHECK"].split("CMD")[1])


class Network:
    """Each sandbox has a route through this namespace, which also runs the name server and translates addresses."""

    def __init__(self, work):
        self.work = pathlib.Path(work)
        self.numbers = itertools.count(2)  # an address is never used twice
        self.names, self.rules = None, None
        self.lock = threading.Lock()
        run("ip", "-batch", "-", text=f"link set lo up\naddress add {GATEWAY}/32 dev lo\nlink add services type bridge\n"
            f"link set services up\nroute add default dev services src {GATEWAY}\n")  # a bridge without ports leads nowhere
        for setting in ("ip_forward", "conf/all/route_localnet"):
            pathlib.Path("/proc/sys/net/ipv4", setting).write_text("1")
        (self.work / "names").touch()
        self.server = subprocess.Popen(["dnsmasq", "--keep-in-foreground", "--conf-file=/dev/null", "--pid-file", "--no-resolv",
                                        "--no-hosts", "--local=/#/", f"--addn-hosts={self.work}/names", "--user=root",
                                        f"--listen-address={GATEWAY}", "--bind-interfaces", "--log-facility=/dev/null"])
        while not subprocess.check_output(["ss", "-Hlun", "sport = :53"]):  # before that, SIGHUP would end it
            assert self.server.poll() is None, "dnsmasq did not start"

    def publish(self, names):
        """names: (address, name) pairs."""
        text = "".join(f"{address} {name}\n" for address, name in sorted(names))
        with self.lock:
            if text != self.names:
                self.names = text
                (self.work / "names.new").write_text(text)
                (self.work / "names.new").rename(self.work / "names")
                self.server.send_signal(signal.SIGHUP)

    def forward(self, targets):
        """targets: by (address, port), a list of the same. Each connection goes to the next one of the list."""
        rules = refusals = ""
        for (address, port), ends in sorted(targets.items()):
            match = f"ip daddr {address} tcp dport {port}"
            for index, (to_address, to_port) in enumerate(sorted(ends)):
                rules += f"{match} numgen inc mod {len(ends) - index} == 0 dnat to {to_address}:{to_port}\n"
            refusals += "" if ends else f"{match} reject with tcp reset\n"
        with self.lock:
            if rules + refusals != self.rules:
                self.rules = rules + refusals
                run("nft", "-f", "-", text=f"""
                    table ip runtime {{ }}
                    flush table ip runtime
                    table ip runtime {{
                        chain passing {{ type nat hook prerouting priority -100;\n{rules} }}
                        chain own {{ type nat hook output priority -100;\n{rules} }}
                        chain leaving {{ type nat hook postrouting priority 100; ct status dnat snat to {GATEWAY}; }}
                        chain refused {{ type filter hook forward priority 0;\n{refusals} }}
                        chain own_refused {{ type filter hook output priority 0;\n{refusals} }}
                    }}""")


class Sandbox:
    """A host name and a new address, which the containers of a pod share."""

    def __init__(self, network, hostname, full_name="", search=""):
        number = next(network.numbers)
        self.address, self.link = f"198.18.{number // 256}.{number % 256}", f"veth{number}"
        self.files = network.work / self.link
        self.files.mkdir()
        (self.files / "hosts").write_text(f"127.0.0.1 localhost\n{self.address} {full_name} {hostname}\n")
        (self.files / "resolv.conf").write_text(f"nameserver {GATEWAY}\n" + (search and f"search {search}\noptions ndots:5\n"))
        self.hostname = hostname
        self.holder = subprocess.Popen(["unshare", "--net", "--uts", "sh", "-c", 'hostname "$0" && echo && exec cat', hostname],
                                       stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.holder.stdout.readline()
        run("ip", "-batch", "-", text=f"link add {self.link} type veth peer name eth0 netns {self.holder.pid}\n"
            f"link set {self.link} up\nroute add {self.address} dev {self.link}\n")
        run("nsenter", "--net", "--target", self.holder.pid, "ip", "-batch", "-",
            text=f"link set lo up\nlink set eth0 up\naddress add {self.address}/32 dev eth0\n"
            f"route add default via {GATEWAY} dev eth0 onlink\n")

    def close(self):
        run("ip", "link", "delete", self.link)
        self.holder.communicate()


class Container:
    """`mounts` are (source, target, is_read_only). `groups` begins with the primary one."""

    def __init__(self, sandbox, image, log, arguments=None, environment=(), mounts=(), user=None, groups=None):
        files = [(sandbox.files / name, "/etc/" + name, True) for name in ("hosts", "resolv.conf")]
        self.spec = {"sandbox": sandbox.holder.pid, "root": image.root, "mounts": files + list(mounts),
                     "user": user or image.user, "groups": groups or [image.group],
                     "command": image.entrypoint + (arguments or image.arguments),
                     "environment": {"HOSTNAME": sandbox.hostname, **image.environment, **dict(environment)}}
        with open(log, "a") as output:
            self.process = subprocess.Popen([sys.executable, "-S", HERE / "launch.py", json.dumps(self.spec, default=str)],
                                            stdin=subprocess.DEVNULL, stdout=output, stderr=output)

    def entry(self):
        """A command that runs its further arguments in the container, or None before the program has started."""
        try:
            first = int(pathlib.Path(f"/proc/{self.process.pid}/task/{self.process.pid}/children").read_text())
            if not os.readlink(f"/proc/{first}/exe").endswith(self.spec["command"][0]):
                return None
        except (OSError, ValueError):
            return None
        return ["env", "-i", *map("=".join, self.spec["environment"].items()), "/usr/bin/nsenter", "--target", str(first), "--mount",
                "--pid", "--net", "--uts", "--root", "--wd", f"--setuid={self.spec['user']}", f"--setgid={self.spec['groups'][0]}"]

    def execute(self, *command):
        """Returns the exit code and the output."""
        entry = self.entry()
        if entry is None:
            return 126, "the container is not running"
        done = subprocess.run(entry + list(command), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True, timeout=60)
        return done.returncode, done.stdout

    def stop(self, grace_s):
        self.process.terminate()
        try:
            return self.process.wait(grace_s)
        except subprocess.TimeoutExpired:
            return self.kill()

    def kill(self):
        self.process.kill()
        self.process.wait()
        return 137
