#!/bin/sh
# block.sh PAGE TEXT: prints the code block of a manual that has this text. Fails unless exactly one has it.
exec awk -v text="$2" '/^ *```/ { if (is_inside && index(block, text)) { printf "%s", block; count++ }
    is_inside = !is_inside; block = ""; next } { block = block $0 "\n" } END { exit count != 1 }' "$1"
