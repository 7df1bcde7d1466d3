# lib_orders.sh: three secure nodes n1 to n3 that wait for `consens bootstrap`, with their data in $work/consens-data.
# shellcheck shell=bash source=tests/system/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"
# shellcheck source=tests/system/lib_secure.sh
. "$(dirname "${BASH_SOURCE[0]}")/../lib_secure.sh"
cd "$work" || exit 1
secure_init 3
export CONSENS_CONFIG=consens.cfg

# order [OPTION...]: prints the command's exit code and output, on one line.
order() {
    local said
    said=$(timeout 90 "$consens" bootstrap "$@" 2>&1)
    echo "$? ${said//$'\n'/ }"
}
at() { "$consens" "$2" --endpoints "$(url "$1")" --secret secret "${@:3}" 2>&1; } # node, COMMAND [ARGUMENT...]
up() { for i; do start "$i"; done; }
down() { for i; do kill_nine "$i"; done; } 2>/dev/null
wipe() { down "$@"; for i; do rm -rf "consens-data/n$((i + 1))"; done; }
has_warning() { grep -qE -- "$2" <<<"$(as_root "$(url "$1")/-/status")"; }
waits() { until_true 20 has_warning "$1" 'has no data in .*volume is mounted.*consens bootstrap'; }
revision_of_write() { "$consens" put counter x --json | jq .revision; }
