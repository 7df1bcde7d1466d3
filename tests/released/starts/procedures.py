"""The procedures that change a data directory, and the directories that they leave when killed."""
import concurrent.futures
import dataclasses
import os
import pathlib
import re
import shutil
import signal
import time

from bench import (ETCD, KEYS, NODE, PEER, PEER_PORT, PEER_URL, PORT, URL, WORK, Bench, ask, ask_etcd, copy, names,
                   until)

BACKUP = str(WORK / 'backup')
NOTES = ('restoring', 'restored-from', 'taking-over')
OLD_KEYS, PEER_KEYS, BACKUP_KEYS, ETCD_KEYS = 1, 2, 3, 4
THIRD = ['--node', 'n2', '--http', '127.0.0.1:7103', '--data', 'third']
# The options of `consens bootstrap`, by procedure.
ORDERS = {
    'from-node': ['--from-node', 'n0', '--give-up', 'n1', '--endpoints', URL],
    'set-aside': ['--from-node', 'n1', '--give-up', 'n2', '--endpoints', f'{URL},{PEER_URL}'],
    'from-backup': ['--from', BACKUP, '--endpoints', URL],
}
WAITS = {'CONSENS_JOIN': 'only'}  # an empty node then founds nothing by itself


@dataclasses.dataclass
class State:
    arguments: list  # of the procedure
    keys: int  # once it has finished
    variables: dict = dataclasses.field(default_factory=dict)
    has_peer: bool = False
    procedure: str = ''
    call: int = 0
    directory: pathlib.Path = None
    outcomes: dict = dataclasses.field(default_factory=dict)  # of a stored directory: what each command of its release did


def put(count, port=PORT):
    for key in KEYS[:count]:
        until(lambda: ask(f'/{key}', 'PUT', key, port)[0] in (200, 201))


def write_backup(program):
    with Bench(program) as bench:
        bench.start('server', *NODE)
        put(BACKUP_KEYS)
        assert bench.run('snapshot', 'save', BACKUP, '--endpoints', URL) == 0


def start_peer(bench, **variables):
    return bench.start('server', *PEER, **variables)


def give_order(bench, procedure):
    return bench.start('bootstrap', *ORDERS[procedure]) if procedure in ORDERS else None


def await_voters(count):
    until(lambda: len(re.findall(r'"membership": ?"voter"', ask('/-/members', port=PEER_PORT)[1])) == count)


def form_pair(bench):
    bench.start('server', *NODE)
    put(OLD_KEYS)
    start_peer(bench, CONSENS_JOIN=URL)
    put(OLD_KEYS, PEER_PORT)
    until(lambda: bench.run('member', 'promote', 'n1', '--endpoints', URL) == 0)
    await_voters(2)
    put(OLD_KEYS, PEER_PORT)


def recover_by_force(bench):
    form_pair(bench)
    return State(['recover', '--force', *NODE], OLD_KEYS)


def recover_by_order(bench):
    form_pair(bench)
    return State(['server', *NODE], OLD_KEYS, WAITS)


def set_aside(bench):
    """The replica n0 follows the survivor n1, which has lost the other voter."""
    form_pair(bench)
    bench.start('server', *THIRD, CONSENS_JOIN=URL)
    await_voters(3)
    until(lambda: bench.run('member', 'demote', 'n0', '--endpoints', PEER_URL) == 0)
    await_voters(2)
    bench.end([0], signal.SIGTERM)
    put(PEER_KEYS, PEER_PORT)
    bench.end_all(signal.SIGTERM)
    shutil.rmtree(bench.directory / 'third')
    return State(['server', *NODE, f'--join={PEER_URL}'], PEER_KEYS, has_peer=True)


def rejoin(bench):
    form_pair(bench)
    assert bench.run('member', 'keep', 'n1', '--remove', '--wait', '50s', '--endpoints', PEER_URL) == 0
    until(lambda: bench.processes[0].poll() == 0)
    put(PEER_KEYS, PEER_PORT)
    return State(['server', *NODE, f'--join={PEER_URL}'], PEER_KEYS, {'CONSENS_REJOIN': '1'}, True)


def import_from_etcd(bench):
    bench.spawn('etcd', ['etcd', *ETCD])
    for key in KEYS[:ETCD_KEYS]:
        until(lambda: ask_etcd('put', key)[0] == 200)
    bench.end_all(signal.SIGTERM)
    for path in bench.directory.glob('d/member/wal/*.wal'):
        os.truncate(path, 64 * 1024)  # the rest is zeros
    return State(['etcd', *ETCD], ETCD_KEYS)


PROCEDURES = {
    'force': recover_by_force,
    'from-node': recover_by_order,
    'set-aside': set_aside,
    'rejoin': rejoin,
    'from-backup': lambda _: State(['server', *NODE], BACKUP_KEYS, WAITS),
    'import': import_from_etcd,
    'snapshot-restore': lambda _: State(['snapshot', 'restore', BACKUP, *NODE], BACKUP_KEYS),
}


def is_ready(arguments):
    return ask('/readyz' if arguments[0] == 'etcd' else '/-/ready')[0] == 200


def fingerprint(directory):
    """The names, and whether a note is still empty. Small temporary files do not count."""
    return tuple((name, name.endswith(NOTES) and (directory / 'd' / name).stat().st_size > 0)
                 for name in names(directory) if not re.search('prepare-(?!snapshot)', name))


def interrupt(program, procedure, wanted=None):
    """Returns a State for each distinct directory, or only for the first with a name that matches `wanted`."""
    found = {}
    with Bench(program) as bench, concurrent.futures.ThreadPoolExecutor() as threads:
        state = PROCEDURES[procedure](bench)
        state.procedure = procedure
        bench.end_all()
        peer = start_peer(bench, **state.variables) if state.has_peer else None
        node = bench.start(*state.arguments, STOP_AT_EACH='1', **state.variables)
        give_order(bench, procedure)
        end = threads.submit(until, lambda: node.returncode is not None or is_ready(state.arguments))
        while not end.done() and node.returncode is None:
            pid, status = os.waitpid(node.pid, os.WUNTRACED | os.WNOHANG)
            if pid == 0:
                time.sleep(0.005)
                continue
            if not os.WIFSTOPPED(status):
                node.returncode = os.waitstatus_to_exitcode(status)
            state.call += 1
            key = fingerprint(bench.directory)
            if key not in found and (not wanted or any(re.search(wanted, name) for name, _ in key)):
                if peer:
                    peer.send_signal(signal.SIGSTOP)
                    os.waitpid(peer.pid, os.WUNTRACED)
                found[key] = dataclasses.replace(state, directory=copy(bench.directory))
                if wanted:
                    bench.end_all()
                    return [found[key]]
                if peer:
                    peer.send_signal(signal.SIGCONT)
            if node.returncode is None:
                os.kill(node.pid, signal.SIGCONT)
        end.result()
        assert found and not node.returncode, f'{procedure} has failed, or left no such directory'
    return list(found.values())
