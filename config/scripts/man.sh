#!/bin/sh
# man.sh PROGRAM...: prints the man page. config/consens.1 has its prose. The synopsis and the lists of options come
# from the program's help, and so from the tables that its parser reads.
set -eu
page=$(dirname "$0")/../consens.1
commands=$("$@" help | sed -n '/^Quick start/q; s/^  \([a-z][a-z]*\) .*/\1/p')
[ -n "$commands" ]

# Keeps a line from being read as a macro or an escape.
literal() { sed 's/\\/\\e/g; s/^/\\\&/; s/ *$//'; }

print_synopsis() {
    echo '.Bd -literal'
    for command in $commands; do
        "$@" help "$command" | sed -n '/^usage: /,/^$/{/^usage: \|^       /s/^.......//p}'
    done | literal
    echo '.Ed'
}

# An option's text continues on the lines that are indented to its column.
print_options() {
    for command in connection $commands; do
        options=$("$@" help "$command" | sed '/^Connection options, /,$d' |
            awk '{ is_listed = /^  -/ || (is_listed && /^                      /) } is_listed { print substr($0, 3) }')
        [ -z "$options" ] || printf '.Ss consens help %s\n.Bd -literal\n%s\n.Ed\n' "$command" "$(echo "$options" | literal)"
    done
}

sed '/^\.Sh DESCRIPTION/,$d' "$page"
print_synopsis "$@"
sed -n '/^\.Sh DESCRIPTION/,$p' "$page" | sed '/^\.Sh NODES/,$d'
print_options "$@"
sed -n '/^\.Sh NODES/,$p' "$page"
