#!/usr/bin/env bash
# `make cppcheck` fails for a fault that only two files together show.
# needs: tools
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
echo 'void store(int *to);' >"$work/store.h"
printf '#include "store.h"\nvoid store(int *to) { *to = 1; }\n' >"$work/store.c"

check_call() { # ARGUMENT
    printf '#include "store.h"\nint number;\nvoid call(void) { store(%s); }\n' "$1" >"$work/call.c"
    make -s -o generated cppcheck JOBS=2 CPPCHECK_DIR="$work/cache" LINT_FILES="$work/store.c $work/call.c" >"$work/out" 2>&1
    echo "$? $(grep -c ctunullpointer "$work/out")"
}
is 'a correct call passes' '0 0' "$(check_call '&number')"
is 'a null pointer for another file fails' '2 1' "$(check_call 0)"
is '... also from the cache' '2 1' "$(check_call 0)"
