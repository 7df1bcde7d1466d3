#!/usr/bin/env bash
# The programs of config/examples, built against an installation, while nodes and holders fail (trials.py).
# LANGUAGES may add go. FORM=long uses a secure cluster and more faults. FORM=broken expects each variant of broken.py to fail.
# needs: tools
# long examples-c: FORM=long LANGUAGES=c
# long examples-broken-c: FORM=broken LANGUAGES=c
# long examples-python: FORM=long LANGUAGES=python
# long examples-broken-python: FORM=broken LANGUAGES=python
# long examples-javascript: FORM=long LANGUAGES=javascript
# long examples-broken-javascript: FORM=broken LANGUAGES=javascript
# long examples-go: FORM=long LANGUAGES=go
# long examples-broken-go: FORM=broken LANGUAGES=go
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
read -ra languages <<<"${LANGUAGES:-c python javascript}"
unset LIBDIR DESTDIR LD_LIBRARY_PATH
make --no-print-directory WERROR="${WERROR:-}" VARIANT="${VARIANT:-release}" CC="${CC:-gcc}" CFLAGS="${CFLAGS:-}" \
    CPPFLAGS="${CPPFLAGS:-}" LDFLAGS="${LDFLAGS:-}" LTO="${LTO:-1}" LDCONFIG= PREFIX="$work/prefix" install >"$work/install.log" 2>&1 ||
    { cat "$work/install.log" && exit 1; }

PYTHONPATH=$here/../support /usr/bin/python3 -B "$here/examples/main.py" "$consens" "$work" "${FORM:-short}" "${languages[@]}" >"$work/results"
is 'the trials run to their end' 0 $?
while IFS=$'\t' read -r name expected got; do
    like "$name" "^$expected" "$got"
done <"$work/results"
