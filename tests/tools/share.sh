# shellcheck shell=bash
# share.sh: chooses the part of a long list that a quick run tries, so that it stays short and every
# row has its turn. part_of 7: a number below 7. It follows from the product's sources, so it is the
# same on every machine, with or without git. PART=3 chooses it by hand.
part_of() {
    local sum
    sum=$(find src -name '*.c' -print0 | LC_ALL=C sort -z | xargs -0 cat | cksum)
    echo $((${PART:-${sum%% *}} % $1))
}
