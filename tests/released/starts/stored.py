"""An archive of the directories that a release has left, with the backup that they restore and with `states.json`."""
import dataclasses
import json
import subprocess

from bench import WORK
from procedures import WAITS, State

# 0.6.0 had settings for the procedures that are now orders of `consens bootstrap`.
SUCCESSORS = {'server/recover': ('from-node', WAITS), 'server/restore': ('from-backup', WAITS), 'set-aside': ('set-aside', {})}


def link_of(path):
    """The link that holds the file's identity (copies.c)."""
    return WORK / 'originals' / str(path.stat().st_ino)


def save(states, archive):
    entries = []
    for number, state in enumerate(states):
        name = f'stored-{number}'
        directory = state.directory.rename(WORK / name)
        identities = {str(path.relative_to(WORK)): link_of(path).readlink().name for path in directory.rglob('*')}
        entries.append(dataclasses.asdict(state) | {'directory': name, 'identities': identities})
    (WORK / 'states.json').write_text(json.dumps(entries, indent=1).replace(str(WORK), '$WORK'))
    subprocess.run(['tar', '--sparse', '--owner=0', '--group=0', '--sort=name', '-cJf', archive, 'states.json', 'backup',
                    *(entry['directory'] for entry in entries)], cwd=WORK, check=True)


def load(archive):
    """Returns the states. Their files have the identities that they had when they were written."""
    subprocess.run(['tar', '--no-same-owner', '-xf', archive], cwd=WORK, check=True)
    entries = json.loads((WORK / 'states.json').read_text().replace('$WORK', str(WORK)))
    for entry in entries:
        for name, identity in entry.pop('identities').items():
            link_of(WORK / name).symlink_to(identity)
        entry.pop('cluster', None)
        if entry['procedure'] in SUCCESSORS:
            entry['procedure'], entry['variables'] = SUCCESSORS[entry['procedure']]
    return [State(**entry | {'directory': WORK / entry['directory']}) for entry in entries]
