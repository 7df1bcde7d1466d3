#!/usr/bin/env bash
# The examples' type annotations and their Go. `make lint` has clang-tidy, pyflakes and eslint for them.
# needs: more time; examples/run.sh runs them
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
cd "$here/../../config/examples" || exit 1
mypy --strict --python-version 3.10 --cache-dir="$work/mypy" python
is 'mypy accepts the annotations' 0 $?
is 'gofmt changes nothing' '' "$(gofmt -d go 2>&1)"
GO111MODULE=off GOPATH=/usr/share/gocode go vet ./go
is 'go vet finds nothing' 0 $?
