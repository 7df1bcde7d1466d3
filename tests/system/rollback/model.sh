#!/usr/bin/env bash
# `rollback` and `undo` against a model, with concurrent writes and kills: ROUNDS (6) seeds from SEED (1).
# needs: time; rules.sh has the rules without races
# long rollback-model: ROUNDS=100
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
cd "$work" && free_ports 1 || exit 1
TMPDIR=$work /usr/bin/python3 "$here/rollback/model.py" "$consens" "${ports[0]}" "${SEED:-1}" "${ROUNDS:-6}"
is 'the store equals the model' 0 $?
