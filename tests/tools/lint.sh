#!/usr/bin/env bash
# lint.sh c|shell|python [FILE...]: runs clang-tidy, shellcheck or pyflakes on these files, or on all
# of that language in the tree but those of unlinted.txt. CLANG_TIDY names the program; JOBS.
set -u
export LC_ALL=C
unlinted=tests/tools/unlinted.txt
language=${1:-}
files=("${@:2}")
jobs=${JOBS:-$(nproc)}

# sources FIND-TEST...: the files of the tree that pass the test and are linted.
sources() {
    find . \( -name .git -o -path ./build -o -path './consens-d*' -o -name corpus \) -prune -o \
        -type f \( "$@" \) -print | cut -c3- | sort | grep -vxFf "$unlinted"
}

# scripts SUFFIX INTERPRETER: by their name, or by their first line.
scripts() {
    sources -name "*.$1"
    local file
    sources ! -name '*.*' | while read -r file; do
        head -n 1 "$file" | grep -qaE "^#!.*[/ ]($2)( |\$)" && echo "$file"
    done
}

# The analyzer looks at LINT_STATES states of a function; its own default, 225000, takes five times as long and gets to
# no more blocks of the code. LINT_STATES=0 turns the analyzer off, and leaves the other checks.
tidy_some() { # FILE...: all of the simulator, or none
    local out probes=() checks=()
    [ "${LINT_STATES:-}" != 0 ] || checks=('--checks=-clang-analyzer-*')
    [[ $1 == tests/sim/* ]] && probes=(-DPROBES)
    out=$("$tidy" --quiet "${checks[@]}" --header-filter="$headers" "$@" -- -std=c23 "${probes[@]}" \
        -Xclang -analyzer-config -Xclang max-nodes="${LINT_STATES:-30000}" \
        -D_POSIX_C_SOURCE=200809L -Iinclude -Isrc -Itests -I. -isystem build/generated 2>&1) && return
    printf '%s\n' "$out"
    return 1
}

case $language in
c)
    [ ${#files[@]} -gt 0 ] || mapfile -t files < <(sources -name '*.c')
    tidy=${CLANG_TIDY:-$(command -v clang-tidy-22 || echo clang-tidy)}
    headers="(^|/)($(sources -name '*.h' | paste -sd '|'))\$"
    export tidy headers
    export -f tidy_some
    code=0
    # Without the analyzer, starting the program takes as long as checking a file.
    for choice in -e -ve; do
        # shellcheck disable=SC2016 # for the inner shell
        printf '%s\n' "${files[@]}" | grep "$choice" '^tests/sim/' | xargs -r -P "$jobs" -n 16 bash -c 'tidy_some "$@"' - || code=1
    done
    exit $code
    ;;
shell)
    [ ${#files[@]} -gt 0 ] || mapfile -t files < <(scripts sh 'bash|sh')
    code=0
    for file in "${files[@]}"; do
        dialect=(--shell=bash) # each.sh runs a script without a first line by bash
        [ "$(head -c 2 "$file")" = '#!' ] && dialect=()
        shellcheck "${dialect[@]}" "$file" || code=1
    done
    exit $code
    ;;
python)
    [ ${#files[@]} -gt 0 ] || mapfile -t files < <(scripts py python3)
    [ ${#files[@]} -eq 0 ] || pyflakes3 "${files[@]}"
    ;;
*)
    echo "usage: lint.sh c|shell|python [FILE...]" >&2
    exit 2
    ;;
esac
