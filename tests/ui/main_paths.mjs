// The tests that `make ui` also runs in Firefox: for each file, a part of each name. A part that matches no test
// fails the run.
export const MAIN_PATHS = {
    'test_admin.mjs': ['a token is created'],
    'test_cluster.mjs': ['the death and the return of nodes', 'a secure cluster asks for a token'],
    'test_gestures.mjs': ['a double click on any button'],
    'test_keys.mjs': ['the keyboard walks the tree'],
    'test_keys_find.mjs': ['a part matches anywhere'],
    'test_keys_history.mjs': ['it lists values and deletions'],
    'test_keys_prefix.mjs': ['an export has one revision', 'a deletion counts first'],
    'test_keys_write.mjs': ['a conflict shows both values'],
    'test_load.mjs': ['share a few connections'],
    'test_rig.mjs': ['the rig notices'],
};
