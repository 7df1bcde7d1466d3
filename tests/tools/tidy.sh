#!/usr/bin/env bash
# tidy.sh FILE...: the rules of style that a machine can read.
set -u
export LC_ALL=C
bad=0

awk '
BEGIN {
    banned["strcpy"] = banned["strcat"] = banned["sprintf"] = banned["vsprintf"] = 1
    banned["atoi"] = banned["atol"] = banned["strtok"] = banned["rand"] = banned["srand"] = 1
    banned["time"] = banned["gettimeofday"] = banned["alloca"] = banned["assert"] = 1
    why["time"] = why["gettimeofday"] = "time is passed in, from base/clock.c"
    why["rand"] = why["srand"] = "chance is passed in, from base/entropy.c"
    why["assert"] = "use CHECK: it stays on in release"
    split("malloc calloc realloc reallocarray aligned_alloc posix_memalign strdup strndup", names)
    for (i in names) {
        allocates[names[i]] = 1
    }
    split("str bin ext", names)
    for (i in names) {
        banned["msgpack_pack_" names[i] "_with_body"] = 1
        why["msgpack_pack_" names[i] "_with_body"] = "msgpack-c 3.1 lacks it"
    }
    why["atoi"] = why["atol"] = "it cannot report an error"
}
function say(line, text) {
    printf "%s:%d: %s\n", FILENAME, line, text
    bad = 1
}
function end_of_file() {
    limit = 800
    if (lines > limit) {
        printf "%s: %d lines without comments, at most %d\n", file, lines, limit
        bad = 1
    }
    if (file ~ /\.h$/ && file ~ /^(src|include)\// && !has_thread) {
        printf "%s: no Thread: in its first comment\n", file
        bad = 1
    }
}
FNR == 1 {
    if (file != "") {
        end_of_file()
    }
    file = FILENAME
    has_thread = lines = 0
}
{
    lines += !/^ *(\/\/|\/\*|\*( |\/|$))/    # a reason must never cost a file its room
    columns = length($0) - gsub(/[\200-\277]/, "&")    # bytes past the first of a character
    limit = /^ *(\/?\*|\/\/)/ ? 100 : 90    # comments hold tables and drawings
    if (columns > limit) {
        say(FNR, columns " columns, at most " limit)
    }
    if (/\t/) {
        say(FNR, "a tab")
    }
    if (/[ \r]$/) {
        say(FNR, "white space at the end")
    }
    if (/FIXME/ || (/TODO/ && !/TODO\(#[0-9]+\)/)) {
        say(FNR, "unfinished: write TODO(#issue) or finish it")
    }
    if (/Thread:/) {
        has_thread = 1
    }
    code = $0
    gsub(/"([^"\\]|\\.)*"/, "\"\"", code)
    sub(/\/\/.*/, "", code)
    if (code ~ /^ *\/?\*( |$)/) {
        next
    }
    while (match(code, /[A-Za-z_][A-Za-z_0-9]*\(/)) {
        name = substr(code, RSTART, RLENGTH - 1)
        if (name in banned) {
            say(FNR, name "() is banned" (name in why ? ": " why[name] : ""))
        }
        # The log must work without memory: it prints the message.
        if (name in allocates && FILENAME ~ /^src\// && FILENAME !~ /^src\/base\/(alloc|log|line_queue)\.c$/) {
            say(FNR, name "() is banned: base/alloc.h says \"out of memory\", and needs no CHECK")
        }
        code = substr(code, RSTART + RLENGTH)
    }
}
END {
    end_of_file()
    exit bad
}
' "$@" || bad=1

# Every rule that is cited stands once on a page of rules, and nothing is cited that only stands
# outside the repository. A rule's id is a letter of those pages with a number; marks begin with one.
# Other letters with a number are taken for an id in brackets and in the tables of mutants.
rules=src/rules.md
search() {
    grep -rnoIP --exclude-dir=corpus --exclude-dir=released "$@" \
        README.md Makefile config include loadtest src tests
}
if search '^(<{7}|>{7}) .*'; then # a merge's conflict, committed with its marks
    bad=1
fi
# In `is "$(name)" 0 $?`, the status is that of the substitution, so the check cannot fail.
if search '^ *(is|like) [^;]*\$\((?!\()[^;]*\)[^;()]*" [^;()]*\$\?' --include=*.sh; then
    echo 'save $? before a command substitution overwrites it'
    bad=1
fi
known=$(sed -nE 's/^(### |\| \*\*)([A-Z][A-Z0-9_]+)(:|\*\*).*/\2/p' $rules src/*/rules.md src/*/*/rules.md src/*/*/*/rules.md src/engine/paxos/membership.md)
letters=$(grep -oE '^[A-Z][0-9]' <<<"$known" | cut -c 1 | sort -u | tr -d '\n')
words='C11 C23 C99 P50 P90 P99 U32 U64 X11 X86 Z0 Z85' # no rules
documents='PAXOS|PRODUCT|DESIGN|TESTING|IDENTITY|STYLE|BENCH|FACTS'
{
    # The web page has SVG paths, whose commands look like ids. So does a date in a time zone's rule.
    search "(?<![A-Za-z0-9])[$letters][0-9]{1,2}(?![A-Za-z0-9]|\.[0-9])" --exclude-dir=ui
    search "(?<= \()[^$letters\W\d_a-z][0-9]{1,2}(?=[,)])"
    awk '/^[0-9]/ && $4 != "-" { print FILENAME ":" FNR ":" $4 }' tests/mutants/*.txt
} | awk -F: -v known="$known" -v words="$words" -v rules=$rules '
BEGIN {
    count = split(known, ids, "\n")
    if (count == 0) {
        print rules ": no rule is found there"
        bad = 1
    }
    for (i = 1; i <= count; i++) {
        if (ids[i] in is_known) {
            print rules ": " ids[i] " stands there twice"
            bad = 1
        }
        is_known[ids[i]] = 1
    }
    count = split(words, ids, " ")
    for (i = 1; i <= count; i++) {
        is_known[ids[i]] = 1
    }
}
!($3 in is_known) {
    print $1 ":" $2 ": " rules " has no rule " $3
    bad = 1
}
END { exit bad }' || bad=1
{
    search "\b($documents)(\.md|\)| section| [A-Z]?[0-9])[0-9.]*|\(($documents)$|[Pp]itfall [0-9]+"
    search '(?<=[ *])\([1-9]\.[0-9]{1,2}(?=[,;:)]| [A-Z][0-9])' --include=*.{c,h,pml}
} | awk -v rules=$rules '
{ print $0 ": stands outside the repository: cite a rule of " rules " or say it here" }
END { exit NR > 0 }' || bad=1
exit $bad
