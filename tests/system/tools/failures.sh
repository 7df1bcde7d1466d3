#!/usr/bin/env bash
# A failed test names its assertion, keeps its logs, and ends with a command that repeats only that case.
# The tree has the real Makefile and tools, but a product of one file and tests of its own.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
tree="$work/a tree"
mkdir "$tree" && cd "$here/../.." || exit 1
cp -r --parents Makefile config/scripts src/base/level.h src/etcd/proto/etcd.proto src/front/rest/assets.h \
    tests/{tests.mk,cmocka.h,tools,unit/case_filter.c,system/lib.sh,system/lib_cluster.sh} "$tree"
cd "$tree" || exit 1
printf '#!/bin/sh\n' >config/deps.sh && chmod +x config/deps.sh
echo 'syntax = "proto3"; message Empty {}' >src/etcd/proto/etcd.proto
echo '#include <stddef.h>
#include <stdint.h>
struct asset { const char *path; const uint8_t *data; size_t bytes; };' >src/front/rest/assets.h
unset MAKEFLAGS MAKELEVEL TEST_VARIABLES TEST_LOGS TEST_CASE WERROR CONSENS

cat >tests/unit/test_early.c <<END
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <cmocka.h>
static void two_is_one(void **state) { (void)state; assert_int_equal(1 + 1, 1); }
static void passes(void **state) { (void)state; }
static void exits(void **state) { (void)state; exit(0); }
int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(two_is_one), $(printf 'cmocka_unit_test(passes), %.0s' {1..50})
                                       cmocka_unit_test(exits)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
END
cat >tests/system/late.sh <<'END'
. "$(dirname "$0")/lib.sh"
seq -f 'line %g' 100 >"$work/node-0.log"
mkdir "$work/deep" && echo 'of another node' >"$work/deep/n1.log"
is_one() { is '... is one' 1 "$1"; }
is_one 2
for i in {1..50}; do is_one 1; done
END
# The stand-in tests need none of the product's programs.
built=(program build/release/{chaos-preload.so,modelled-disk.so,sim,monitor,client-user,checked-load,lincheck,consens-loadtest} build/loadtest)
make() { command make --no-print-directory "${built[@]/#/--old-file=}" "$@" 2>&1; }
repeat() { eval "$(sed -n 's/^repeat: //p' <<<"$1" | head -n 1)"; }

out=$(make unit)
like 'a unit test names the line of its assertion' 'tests/unit/test_early.c:7' "$out"
like '... and quotes it' '> static void two_is_one.*assert_int_equal\(1 \+ 1, 1\)' "$out"
is '... but none of the cases that passed' 0 "$(grep -c passes <<<"$out")"
is 'the run ends with a command for each failed case, also one that ended the program' \
    'repeat: make unit ONLY=early CASE=two_is_one|repeat: make unit ONLY=early CASE=exits' \
    "$(grep '^repeat' <<<"$out" | paste -sd '|')"
like 'that command runs only that case' '^FAIL test_early: 1 of 1 ' "$(repeat "$out")"
like '... and an early exit is no success' '^FAIL test_early' "$(make unit CASE=exits)"
is 'a glob chooses cases in any file' '50 passed, 0 failed' "$(make unit CASE='pass*' | tail -n 1)"
like 'an unknown name is refused' 'no unit test has a case misspelt' "$(make unit CASE=misspelt)"
like '... and so is a word that names no case' 'No case is called state' "$(make unit CASE=state)"

out=$(make system)
like "a script names its own line, not its function's" "FAIL tests/system/late.sh:5: ... is one: expected \[1\], got \[2\]" "$out"
like '... and quotes it' '> is_one 2$' "$out"
kept=$(sed -n 's/^ *logs: //p' <<<"$out")
is 'the whole logs of its nodes are kept, with its output' '100 of another node 51' \
    "$(wc -l <"$kept/node-0.log") $(<"$kept/deep-n1.log") $(grep -c 'is one' "$kept/output")"
like 'its command repeats it' '^FAIL late: 1 of 51 ' "$(repeat "$out")"
is '... and leaves the earlier logs' 2 "$(compgen -G 'build/failures/late-*' | wc -l)"
like 'the command has the variables of the run' "^repeat: make system ONLY=late 'KEYS=a b'$" "$(make system KEYS='a b')"
kept=$(bash tests/system/late.sh | sed -n 's/^logs: //p')
is 'a script that runs directly keeps them too' 'line 1' "$(head -n 1 "$kept/node-0.log")"

verdict() { # THE LAST LINE OF A SCRIPT
    printf '%s\n' '. tests/system/lib.sh' 'is first 1 1' "$1" >other.sh
    tests/tools/each.sh other.sh | tail -n 1
}
is 'a misspelt check is a failure' '1 passed, 1 failed' "$(verdict 'iss second 1 2')"
# shellcheck disable=SC2016 # the text of a script
is "so is a node's crash" '1 passed, 1 failed' "$(verdict 'echo "error event=crash signal=SIGBUS thread=wal" >"$work/node-0.log"')"

# shellcheck disable=SC2016 # the text of a script
echo '. tests/system/lib.sh; sleep 100 & helpers+=($!); echo "$work $!" >begun; wait' >endless.sh
for signal in INT HUP; do
    rm -f begun
    timeout 100 tests/tools/isolate.py -- tests/tools/each.sh endless.sh >/dev/null & # in a process group of its own
    until_true 30 test -s begun
    kill -s $signal -- -$! && wait $!
    read -r directory pid <begun
    is "SIG$signal leaves no process and no file" '' "$(ls -d "$directory" "/proc/$pid" 2>/dev/null)"
done

cat >tier <<'END'
. tests/tools/runner.sh
tier_small() {
    step unit counts tests/tools/each.sh build/release/tests/unit/test_early tests/system/late.sh
    step other plain false
}
run_tier small
END
out=$(bash tier)
is 'a tier shows each reason' 2 "$(grep -cE '> (static void two_is_one|is_one 2)' <<<"$out")"
is '... and ends with the commands' 'ONLY=early ONLY=early ONLY=late STEPS=other passed,' \
    "$(tail -n 5 <<<"$out" | grep -oE '(ONLY|STEPS)=[a-z]+|passed,' | sort | xargs)"

make build/compile_commands.json
is "clangd's database has each source, with the tree's headers" "$(pwd -P) true" \
    "$(jq -r '.[] | select(.file == "tests/unit/test_early.c") | "\(.directory) \(.command | test("-Isrc.* -Itests"))"' build/compile_commands.json)"
