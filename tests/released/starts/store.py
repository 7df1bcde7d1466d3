"""store.py PROGRAM ARCHIVE: stores each directory that an interrupted procedure leaves, and what each command does with it."""
import concurrent.futures
import sys

from bench import enter_network
from matrix import COMMANDS, record
from procedures import PROCEDURES, interrupt, write_backup
from stored import save


def main(program, archive):
    with concurrent.futures.ProcessPoolExecutor(8, initializer=enter_network) as pool:
        pool.submit(write_backup, program).result()
        searches = [pool.submit(interrupt, program, procedure) for procedure in PROCEDURES]
        states = [state for search in searches for state in search.result()]
        runs = [{command: pool.submit(record, program, state, command) for command in COMMANDS} for state in states]
        results = []
        for number, commands in enumerate(runs, 1):
            results.append({command: (run.result()[0], sorted(run.result()[1])) for command, run in commands.items()})
            print(f'directory {number} of {len(states)}')
    for state, outcomes in zip(states, results):
        state.outcomes = outcomes
    save(states, archive)


if __name__ == '__main__':
    main(*sys.argv[1:])
