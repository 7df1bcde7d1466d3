#!/usr/bin/env bash
# run.sh tsc|eslint|openapi|proxies|test [FILE...]: one of the linters, or the browser tests. README.md has the details.
set -eu
cd "$(dirname "$0")/../.."
[ -n "${UI_MODULES:-}" ] || tests/tools/npm.sh tests/ui build/ui
bin=${UI_MODULES:-build/ui}/node_modules/.bin
files=("${@:2}")

case ${1:-} in
tsc) exec "$bin/../typescript-7/bin/tsc" --project tests/ui/tsconfig.json ;;
eslint)
    [ ${#files[@]} -gt 0 ] || files=(src/front/ui tests/ui config/examples/javascript)
    exec "$bin/eslint" --config tests/ui/eslint.config.mjs --max-warnings 0 "${files[@]}"
    ;;
openapi) exec node tests/ui/validate_openapi.mjs ;;
proxies)
    tests/deploy/kubernetes/tools.sh traefik
    PATH=$PATH:$PWD/build/kubernetes/bin PROXIES='nginx caddy traefik' exec tests/ui/run.sh test tests/ui/test_proxy_{recipes,commands}.mjs
    ;;
test) exec node tests/ui/run.mjs "${files[@]}" ;;
*) echo "usage: run.sh tsc|eslint|openapi|proxies|test [FILE...]" >&2 && exit 2 ;;
esac
