#!/usr/bin/env bash
# Under qemu-user, the arm64 program shares a cluster with x86-64 nodes, and opens the released data. It needs root.
# shellcheck source=tests/deploy/lib_dist.sh
. "$(dirname "$0")/lib_dist.sh"
# shellcheck source=tests/system/lib_secure.sh
. "$here/lib_secure.sh"
unpack arm64

# qemu-user lacks pwritev2(), SO_COOKIE and TCP_INFO. The program is static, so a copy gets other code for four functions.
shimmed=$work/shimmed
cp "$work/arm64/bin/consens" "$shimmed"
replace() { # FUNCTION INSTRUCTIONS
    local address size
    read -r address size _ < <(aarch64-linux-gnu-nm -S "$shimmed" | grep " $1\$") &&
        aarch64-linux-gnu-as -o "$work/shim.o" <<<"$2" &&
        aarch64-linux-gnu-objcopy -O binary "$work/shim.o" "$work/shim" &&
        (($(stat -c %s "$work/shim") <= 16#$size)) &&
        dd if="$work/shim" of="$shimmed" bs=1 seek=$((16#$address)) conv=notrunc status=none
    is "$1() is replaced" 0 $?
}
# The inode from fstat(), or 0.
replace socket_identity 'sub sp, sp, 128; mov x1, sp; mov x8, 80; svc 0
    ldr x1, [sp, 8]; cmp x0, 0; csel x0, x1, xzr, eq; add sp, sp, 128; ret'
# pwritev(), and fdatasync() if there are flags. A failure ends the process.
replace pwritev2 'mov w9, w0; mov w10, w4; mov w2, w2; mov x4, 0; mov x8, 70; svc 0; tbnz x0, 63, 2f; cbz w10, 1f
    mov x11, x0; mov w0, w9; mov x8, 83; svc 0; cbnz x0, 2f; mov x0, x11; 1: ret; 2: brk 0'
# Without TCP_INFO, the limit on strangers would never see a handshake end.
replace preauth_limit_open 'mov x0, 0; ret'
replace preauth_limit_review ret

arm=$work/emulated
# Advised commands repeat the name by which the program was called.
printf '#!/bin/sh\nexec qemu-aarch64 -0 consens -cpu neoverse-n1 %s "$@"\n' "$shimmed" >"$arm"
chmod +x "$arm"
ask() { insist "$(url "$1")/$2" --oauth2-bearer "$root_token" "${@:3}"; }
leads() { [ "$(code --oauth2-bearer "$root_token" -XPOST "$(url "$1")/-/leader?to=n$(($1 + 1))")" = 200 ]; }

is 'its segments suit pages of 64 KiB' 0x10000 "$(readelf -lW "$work/arm64/bin/consens" | awk '/LOAD/ { print $NF }' | sort -u)"
secure_init 3
start 1
start 2
for page in 4096 16384 65536; do
    QEMU_PAGESIZE=$page consens=$arm start 0
    [ $page != 4096 ] || bootstrap_cluster
    passes "pages of $page: the cluster is ready" until_true 60 all_ready
    [ "$failed" = 0 ] || exit
    for leader in 0 1; do
        passes "node $leader leads" until_true 30 leads $leader
        wrong=
        for bytes in 30 3000 30000 70000 300000 1000000; do # each way to store and to hash a value
            base64 -w 0 /dev/urandom | head -c $bytes >"$work/value"
            ask $leader "$page/$bytes" -T "$work/value" >/dev/null
            [ "$(ask $((1 - leader)) "$page/$bytes")" = "$(cat "$work/value")" ] || wrong+=" $bytes"
        done
        is 'the other architecture reads what it wrote' '' "$wrong"
    done
    is 'the arm64 command writes' created "$(QEMU_PAGESIZE=$page "$arm" put "$page" value --config "$work/consens.cfg")"
    passes 'all nodes have the same state' until_true 30 same_digests
    kill_nine 0
done
start 0
passes 'the x86-64 program opens its directory' until_true 60 same_digests
for i in 0 1 2; do kill_nine $i; done

passes 'the released data' env CONSENS="$arm" TEST_TIMEOUT=900 "$project/tests/tools/each.sh" "$here"/{released/pinned,96_released}_data.sh
