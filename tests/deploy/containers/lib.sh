# lib.sh: what the tests of the image share. Source it after system/lib.sh, in new network, mount and PID namespaces.
# shellcheck shell=bash disable=SC2154 # work, here and consens are those of system/lib.sh
source_root=$(realpath "$here/../..")
containers=$source_root/tests/deploy/containers
manual=$source_root/config/docs/containers.md
export no_proxy='*' PYTHONDONTWRITEBYTECODE=1
mount -t tmpfs tmpfs /run # it hides the sockets of this machine's daemons

assemble() { "$source_root/config/image.sh" "$consens" "$1"; } # DIRECTORY

# Leaves the files of the last release in earlier/config, and a copy of IMAGE with its program in DIRECTORY.
assemble_earlier() { # IMAGE, DIRECTORY
    mkdir earlier && git -C "$source_root" archive "$("$source_root/tests/released/last.sh" commit)" config | tar -xC earlier &&
        cp -a "$1" "$2" && install "$("$source_root/tests/released/last.sh" program)" "$2/usr/bin" &&
        "$source_root/config/scripts/image-libraries.sh" "$2" "$2/usr/bin/consens" # IMAGE's program may be static
}

block() { "$source_root/tests/tools/block.sh" "$manual" "$1"; } # TEXT

# follow TEXT: runs that block in this shell, and checks that each line succeeds. The output stays in $work/output.
follow() {
    local line lines code=0
    mapfile -t lines < <(block "$1" || echo false)
    : >"$work/output"
    for line in "${lines[@]}"; do
        eval "$line" >>"$work/output" 2>"$work/errors" </dev/null || { code=$? && break; }
    done
    is "the manual's block with $1" 0 "$code"
    [ "$code" = 0 ] || { echo "at: $line" && cat "$work/errors"; }
    return "$code"
}

start_counting() { # URL, TOKEN-FILE; the CA file is ca.pem
    rm -f "$work/stop"
    : >"$work/acknowledged"
    "$containers/load.py" "$1" ca.pem "$2" "$work" >"$work/verdict" 2>&1 &
    loader=$!
    helpers+=($!)
    counted=0
}
has_counted() { [ "$(wc -l <"$work/acknowledged")" -ge "$1" ]; }
counts_on() { # WHAT: leaves the longest write since the last call in $longest_ms
    until_true 90 has_counted $(($(wc -l <"$work/acknowledged") + 12))
    local code=$? times
    mapfile -t times < <(tail -n +$((counted + 1)) "$work/acknowledged" | sort -n)
    counted=$((counted + ${#times[@]})) longest_ms=${times[*]: -1}
    is "$1: writes go on (${#times[@]}, the longest took $longest_ms ms)" 0 $code
}
finish_counting() {
    touch "$work/stop"
    wait "$loader"
    local code=$?
    is "no write is lost or repeated, and no read is stale: $(tail -n 1 "$work/verdict")" 0 $code
}
