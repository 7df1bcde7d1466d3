#!/usr/bin/env bash
# dist_system.sh system|system-full|system-slow: runs that goal with the static program. A script that preloads a library is left out,
# unless it asks can_preload first.
# shellcheck source=tests/deploy/lib_dist.sh
. "$(dirname "$0")/lib_dist.sh"
cd "$project" || exit 1
except=$(grep -rl --include='*.sh' LD_PRELOAD= tests/system | xargs grep -L can_preload | sed 's,tests/system/,,; s/\.sh$//' | xargs)
except+=" start/interrupted 92_install examples/*" # the first preloads from Python; the others need `make install`
echo "Left out: $except"
passes "make $1" env CONSENS="$consens" make --no-print-directory "$1" EXCEPT="$except"
