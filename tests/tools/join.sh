#!/usr/bin/env bash
# join.sh JOINT TEST...: prepares the link of these test programs into one. TEST.joined.o is the
# object of a test, with NAME_main for its main. Writes JOINT.objects, which lists the objects to
# link, and JOINT.c, whose main runs the test that the program is named after.
#
# A test that defines any other global symbol is left out: it replaces a function of the product or
# of libc, and would do so for all. NM names the program.
set -euo pipefail
joint=$1
tests=("${@:2}")

# ASan adds symbols of its own.
"${NM:-nm}" --print-file-name --portability --extern-only --defined-only "${tests[@]/%/.joined.o}" |
    awk '$2 !~ /^__(odr_)?asan/ { sub(/:$/, "", $1); symbols[$1]++ }
        END { for (object in symbols) if (symbols[object] == 1) print object }' |
    sort >"$joint.objects"

each_test() { sed -E "s|.*/(.*)\\.joined\\.o|$1|" "$joint.objects"; }
cat >"$joint.c" <<END
#include <stdio.h>
#include <string.h>

$(each_test 'int \1_main(int argc, char **argv);')

int main(int argc, char **argv)
{
    const char *slash = strrchr(argv[0], '/');
    const char *name = slash == NULL ? argv[0] : slash + 1;
$(each_test '    if (strcmp(name, "\1") == 0) return \1_main(argc, argv);')
    fprintf(stderr, "This program runs the test that it is named after, but has no %s.\n", name);
    return 127;
}
END
