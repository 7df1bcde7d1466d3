#!/usr/bin/env bash
# npm.sh FOLDER TARGET: installs the packages of FOLDER/package-lock.json into TARGET/node_modules,
# unless they are there already. It runs none of their scripts.
set -eu
folder=$1 target=$2
mkdir -p "$target"
exec 9>"$target/lock" # the linters and the browser tests run at the same time
flock 9
cmp -s "$folder/package-lock.json" "$target/installed" && exit
cp "$folder"/{package.json,package-lock.json} "$target"
cd "$target"
rm -f installed
if ! timeout 600 npm ci --engine-strict --ignore-scripts --no-audit --no-fund >npm.log 2>&1; then
    tail -n 5 npm.log >&2
    echo "npm could not install the packages of $folder. It needs Node.js 26 and access to its registry." >&2
    exit 1
fi
cp package-lock.json installed
