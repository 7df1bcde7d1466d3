"""Runs one program in one directory: the node n0 has its data in `d`, and its peer n1 in `peer`.

Each worker process has a network of its own, so the addresses in a copied directory are free.
"""
import base64
import ctypes
import itertools
import json
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import time

sys.path.append(f'{sys.path[0]}/../../support')
from nodes import PATIENCE_S, Nodes, etcd_flags, http_request

WORK = pathlib.Path.cwd()
PORT, PEER_PORT = 7100, 7101
URL, PEER_URL, ETCD_PEER_URL = (f'http://127.0.0.1:{port}' for port in (PORT, PEER_PORT, 7102))
NODE = ['--config', str(WORK / 'n0.cfg'), '--node', 'n0', '--data', 'd']
PEER = ['--node', 'n1', '--http', f'127.0.0.1:{PEER_PORT}', '--data', 'peer']
ETCD = ['--name', 'n0', '--data-dir', 'd', '--initial-cluster', f'n0={ETCD_PEER_URL}',
        *etcd_flags(URL, ETCD_PEER_URL), '--heartbeat-interval', '20', '--election-timeout', '200']
KEYS = ['a', 'b', 'c', 'd']  # each set of data has another number of them
SPARE = re.compile(r'(ready|prepare)-\d+$')  # a background thread makes these


def enter_network():
    clone_newnet = 0x40000000
    if ctypes.CDLL(None).unshare(clone_newnet) != 0:
        raise OSError('a network namespace needs root')
    subprocess.run(['ip', 'link', 'set', 'lo', 'up'], check=True)


def ask(path, method='GET', body=None, port=PORT):
    status, _, text = http_request(port, method, path, body)
    return status, text.decode()


def ask_etcd(call, key):
    return ask(f'/v3/kv/{call}', 'POST', json.dumps({'key': base64.b64encode(key.encode()).decode()}))


def until(condition):
    deadline = time.monotonic() + PATIENCE_S
    pause = 0.02
    while not (result := condition()):
        if time.monotonic() > deadline:
            raise TimeoutError(ask('/-/ready'))
        time.sleep(pause)
        pause = min(pause * 1.3, 0.5)
    return result


def new_directory():
    return pathlib.Path(tempfile.mkdtemp(dir=WORK))


def copy(source):
    """The copy has the identities of the original (copies.c). A tmpfs does not reuse inodes."""
    target = new_directory()
    subprocess.run(['cp', '-aT', source, target], check=True)
    for path in source.rglob('*'):
        old, new = (WORK / 'originals' / str(each.stat().st_ino) for each in (path, target / path.relative_to(source)))
        new.symlink_to(old.readlink() if old.is_symlink() else old.name)
    return target


def names(directory):
    return sorted(str(path.relative_to(directory / 'd')) for path in (directory / 'd').rglob('*')
                  if not SPARE.match(path.name))


class Bench(Nodes):
    def __init__(self, program, source=None):
        super().__init__(copy(source) if source else new_directory())
        self.program = program
        self.numbers = itertools.count()
        self.log = self.directory.with_suffix('.log')

    def __exit__(self, kind, error, trace):
        self.end_all()
        shutil.rmtree(self.directory)
        if error:
            raise RuntimeError(f'{self.program}: {error!r}\n{self.log.read_text()[-1500:]}') from error

    def log_of(self, name):
        """All processes share one log, which lies outside the directory that is copied."""
        return self.log

    def start(self, *arguments, **variables):
        return self.spawn(next(self.numbers), [self.program, *arguments], **{
            'LD_PRELOAD': f'{WORK}/copies.so {WORK}/failing_call.so', 'ORIGINALS': f'{WORK}/originals',
            'CONSENS_LOG_SEGMENT': '40M', 'CONSENS_HTTP_THREADS': '8',
            'XDG_STATE_HOME': str(self.directory.with_suffix('.state')), **variables})

    def run(self, *arguments):
        return self.start(*arguments).wait(PATIENCE_S)

    def read(self, options):
        """Runs `recover FILE`. Returns its exit code and the number of keys."""
        (self.directory / 'saved').unlink(missing_ok=True)
        code = self.run('recover', 'saved', '--json', *options)
        return code, int(re.findall(r'"keys": ?(\d+)', self.log.read_text())[-1]) if code == 0 else None
