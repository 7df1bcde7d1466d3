"""matrix.py PROGRAM all|sample: see README.md. Runs in the directory that interrupted.sh prepares."""
import concurrent.futures
import json
import os
import pathlib
import re
import signal
import sys

from bench import ETCD, KEYS, NODE, PEER_URL, Bench, ask, ask_etcd, enter_network, names, until
from procedures import BACKUP, OLD_KEYS, PROCEDURES, WAITS, give_order, interrupt, is_ready, start_peer
from stored import load

SETTINGS = {
    'start': {},
    'join': {'CONSENS_JOIN': PEER_URL},
    'rejoin': {'CONSENS_REJOIN': '1'},
}
ORDERED = {'restore': 'from-backup', 'recover': 'from-node'}
# A node that runs as etcd takes no order, so it keeps the setting of 0.6.0, which no longer acts.
FORGOTTEN = {'restore': {'CONSENS_RESTORE': BACKUP}, 'recover': {'CONSENS_RECOVER': f'n0:{"1" * 32}'}}
OFFLINE = {'force': ['recover', '--force'], 'snapshot-restore': ['snapshot', 'restore', BACKUP]}
COMMANDS = [*SETTINGS, *ORDERED, 'adopt', 'other-start', 'read', *OFFLINE, 'again']
# A procedure, a name that selects its first such directory, and the commands that run on that.
SAMPLE = [
    ('force', 'recovering/superblock|rejoin-old/superblock', ['start', 'read', 'again']),
    ('set-aside', 'setting-aside|rejoin-admitted', ['force', 'again']),
    ('rejoin', 'rejoin-moving', ['start', 'again']),
    ('from-node', 'recovering/superblock|rejoin-old/superblock', ['again']),
    ('from-backup', 'restored-from', ['again']),
    ('import', 'consens/superblock', ['start', 'snapshot-restore']),
    ('snapshot-restore', 'n0/superblock', ['start', 'other-start', 'again']),
    ('snapshot-restore', 'n0', ['adopt', 'recover']),
]
CHOSEN = os.environ.get('PARTS', '').split()
FOUNDS_NONE = 'event=join_waits|founds none|no cluster forms|and waits for a cluster'
MARKS = r'\b(recovering|setting-aside|restoring|taking-over|rejoining|rejoin-[a-z]+|before-[a-z]+)\b'


def options_of(state):
    return ['--data-dir', 'd'] if state.arguments[0] == 'etcd' else NODE


def needs_others(bench):
    """True if the node has started, and will not serve alone. No clock decides this."""
    if re.search(FOUNDS_NONE, bench.log.read_text()) or 'No member responds' in ask('/-/ready')[1]:
        return True
    code, text = ask('/-/status')
    status = json.loads(text) if code == 200 else {}
    return len(status.get('members', [])) > 1


def count_keys(arguments):
    answers = [ask_etcd('range', key) if arguments[0] == 'etcd' else ask(f'/{key}') for key in KEYS]
    if all(code in (200, 404) for code, _ in answers):
        return f'serves {sum(text == key or "kvs" in text for key, (_, text) in zip(KEYS, answers))}'
    return None


def serve(bench, arguments, variables, procedure=None, is_alone=True):
    def outcome():
        if node.poll() is not None:
            return f'exit {node.returncode}'
        if order and order.poll() is None:
            return None
        if is_ready(arguments):
            return count_keys(arguments)
        return is_alone and needs_others(bench) and 'waits'

    node = bench.start(*arguments, **variables)
    order = give_order(bench, procedure)
    result = until(outcome)
    # A node that waits for a URL writes nothing, so it needs no clean stop.
    bench.end_all(signal.SIGKILL if 'event=join_waits' in bench.log.read_text() else signal.SIGTERM)
    return result


def read(bench, options):
    code, keys = bench.read(options)
    return f'reads {keys}' if code == 0 else f'unread {code}'


def act(bench, state, command):
    own, other = ['server', *NODE], ['etcd', *ETCD]
    if state.arguments[0] == 'etcd':
        own, other = other, own
    if command == 'again' and state.procedure in OFFLINE:
        command = state.procedure
    if command in OFFLINE:
        code = bench.run(*OFFLINE[command], *options_of(state))
        return f'exit {code}' if code != 0 else f'done, {serve(bench, own, {})}'
    if command == 'again':
        if state.has_peer:
            start_peer(bench, **state.variables)
        return serve(bench, state.arguments, state.variables, state.procedure, is_alone=False)
    if command in SETTINGS:
        return serve(bench, own, SETTINGS[command])
    if command in ORDERED:
        return serve(bench, own, FORGOTTEN[command]) if own[0] == 'etcd' else serve(bench, own, WAITS, ORDERED[command])
    return serve(bench, [*own, '--adopt'] if command == 'adopt' else other, {})


def record(program, state, command):
    """Returns the outcome and the names. A node that runs numbers and replaces its files as time goes by."""
    with Bench(program, state.directory) as bench:
        outcome = read(bench, options_of(state)) if command == 'read' else act(bench, state, command)
        found = {re.sub(r'^(n0|member/consens)/', '', name) for name in names(bench.directory)}
        if re.search('serves|waits', outcome):
            found = {re.sub(r'\d{10}', 'N', name) for name in found if not re.search('(^|/)(prepare-|history-|shown|times|audited)', name)}
        if not re.search('serves|read', outcome):
            outcome += f', {read(bench, options_of(state))}'
        return outcome, found


def describe(state):
    marks = sorted(set(re.findall(MARKS, ' '.join(names(state.directory)))))
    return f'{state.procedure} [{" ".join(marks)}]'


def compare(this, state, command):
    """Returns the difference from what 0.6.0 did, or None."""
    old, old_names = state.outcomes[command][0], set(state.outcomes[command][1])
    new, new_names = record(this, state, command)
    new_names = {name for name in new_names if os.path.basename(name) != 'source'}  # each restore and recovery now notes it
    changes = [f' {sign}{name}' for sign, some in (('-', old_names - new_names), ('+', new_names - old_names))
               for name in sorted(some) if os.path.dirname(name) not in some]
    if old == new and not changes:
        return None
    return f'{describe(state)} {command}: {old} => {new};{"".join(changes)}'


def check_own(this, state):
    """The old keys or the new ones are there, and the procedure can be repeated. Returns a fault, or None."""
    with Bench(this, state.directory) as bench:
        found = read(bench, options_of(state))
        kept = bench.directory / 'd/n0/before-recovery-1'
        if kept.exists():
            (bench.directory / 'kept').mkdir()
            kept.rename(bench.directory / 'kept/n0')
            found += f', kept {read(bench, [*NODE[:-1], "kept"])}'
    found += f'; {record(this, state, "again")[0]}'
    if 'exit 73' in found:  # `snapshot restore` refuses a directory that it has finished
        found += f'; {record(this, state, "start")[0]}'
    old, new = f'reads {OLD_KEYS}', f'reads {state.keys}'
    joining = r'(unread 73|reads \d)'  # the cluster has the keys, and the node a part of its log
    expected = {
        'force': f'{old}(, kept {old})?; done, serves {state.keys}',
        'from-node': f'{old}(, kept {old})?; serves {state.keys}',
        'set-aside': f'{old}; exit 65, {old}|({old}|{joining}, kept {old}); serves {state.keys}',  # it may meet its successor first
        'rejoin': f'{joining}; serves {state.keys}',
        'snapshot-restore': f'unread (65|73); (done,|exit 73, unread 73;) serves {state.keys}',
    }.get(state.procedure, f'(unread 73|reads 0|{new}); serves {state.keys}')
    return None if re.fullmatch(expected, found) else f'this build: {describe(state)}: {found}'


def submit_all(pool, this, is_all):
    stored = load(pathlib.Path(__file__).with_name('0.6.0.tar.xz'))
    plan = [(procedure, None, COMMANDS) for procedure in CHOSEN or PROCEDURES] if is_all else SAMPLE
    searches = [(procedure, pool.submit(interrupt, this, procedure, wanted)) for procedure, wanted, _ in plan]
    for procedure, wanted, commands in plan:
        states = [state for state in stored if state.procedure == procedure]
        if wanted:
            states = [next(state for state in states if any(re.search(wanted, name) for name in names(state.directory)))]
        print(f'directories from {procedure} of 0.6.0: {len(states)}')
        yield from ((state, command, pool.submit(compare, this, state, command)) for state in states for command in commands)
    for procedure, search in searches:
        states = search.result()
        print(f'directories from {procedure} of this build: {len(states)}')
        yield from ((state, 'again', pool.submit(check_own, this, state)) for state in states)


def main(this, extent):
    lines = pathlib.Path(__file__).with_name('corrections.txt').read_text().splitlines()
    corrections = {line: 0 for line in lines if line and not line.startswith('#')}
    failed = 0
    with concurrent.futures.ProcessPoolExecutor(16, initializer=enter_network) as pool:  # they mostly wait
        cases = list(submit_all(pool, this, extent == 'all'))
        for state, command, case in cases:
            finding = f'{describe(state)} {command}: {case.exception()}' if case.exception() else case.result()
            if finding is None:
                continue
            correction = next((line for line in corrections if re.fullmatch(line, finding)), None)
            if correction:
                corrections[correction] += 1
                print(f'corrected: {finding}')
            else:
                failed += 1
                print(f'FAIL {finding}\n     before call {state.call}: {" ".join(names(state.directory))}')
    for line, count in corrections.items():
        if count == 0 and extent == 'all' and not CHOSEN:
            failed += 1
            print(f'FAIL no difference needs this correction: {line}')
    print(f'{len(cases)} cases, {sum(corrections.values())} corrected, {failed} wrong')
    return int(failed > 0)


if __name__ == '__main__':
    sys.exit(main(*sys.argv[1:]))
