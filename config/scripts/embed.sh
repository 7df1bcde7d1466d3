#!/bin/sh
# embed.sh DIRECTORY FILE...: prints the C source of the table in src/front/rest/assets.h, for --embed-dir=. The files of
# src/front/ui get the paths /-/ui/NAME, and others /-/NAME. DIRECTORY takes the copies that differ from their file.
set -eu
directory=$1
shift
echo '#include "front/rest/assets.h"'
echo "// $(cat "$@" | cksum)" # a compiler's cache may not look at embedded files
index=0 rows=
for file; do
    index=$((index + 1)) path=/-/${file##*/} source=$file
    case $file in
    src/front/ui/*) path=/-/${file#src/front/} ;;
    *.json) # it loses the spaces between its tokens, to stay within the limit of assets.h
        source=$directory/${file##*/}
        LC_ALL=C sed -E 's/("(\\.|[^"\\])*")| +/\1/g' "$file" | tr -d '\n' >"$source"
        ;;
    esac
    printf 'static const uint8_t file_%s[] = {\n#embed <%s> suffix(,)\n0};\n' $index "$source"
    rows="$rows{\"$path\", file_$index, sizeof file_$index - 1},"
done
echo "const struct asset assets[] = {$rows{}};"
