#!/bin/sh
# embed.sh FILE...: prints the C source of the table in src/front/rest/assets.h. The files of
# src/front/ui get the paths /-/ui/NAME, and others /-/NAME.
set -eu
echo '#include "front/rest/assets.h"'
index=0
for file; do
    index=$((index + 1))
    case $file in # JSON loses the spaces between its tokens, to stay within the limit of assets.h
    *.json) bytes=$(LC_ALL=C sed -E 's/("(\\.|[^"\\])*")| +/\1/g' "$file" | tr -d '\n' | od -An -v -tu1) ;;
    *) bytes=$(od -An -v -tu1 "$file") ;;
    esac
    echo "static const uint8_t file_${index}[] = {"
    printf '%s\n' "$bytes" | sed 's/ *\([0-9][0-9]*\)/\1,/g'
    echo '0};' # C has no empty arrays
done
echo 'const struct asset assets[] = {'
index=0
for file; do
    index=$((index + 1))
    case $file in
    src/front/ui/*) path=/-/${file#src/front/} ;;
    *) path=/-/${file##*/} ;;
    esac
    echo "{\"$path\", file_$index, sizeof file_$index - 1},"
done
echo '{NULL, NULL, 0}};'
