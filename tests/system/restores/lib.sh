# lib.sh: three nodes n0 to n2 of one file, with their data in $work/d, for the tests of restore and recover.
# shellcheck shell=bash source=tests/system/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"
cd "$work" || exit 1

free_ports 3
{
    printf 'cluster\n    node\n'
    for i in 0 1 2; do node_entry "n$i" "${ports[$i]}"; done
    printf 'server\n    http\n        threads = 8\n    log\n        segment = 40M\n'
} >c.cfg

begin() { # node index [OPTION...]
    spawn_node "$1" "$consens" server --config c.cfg --data d --node "n$1" "${@:2}"
}
restore() { # node index, FILE [OPTION...]: in place of the node's directory
    rm -rf "d/n$1"
    "$consens" snapshot restore "$2" --config c.cfg --data d --node "n$1" "${@:3}" >>restores.log 2>&1
}
serves() { # WHAT
    until_true 30 all_ready
    is "$1" 0 $?
}
has_said() { grep -qE -- "$3" <<<"$(body_of "$1" "/-/$2")"; }
says() { # WHAT, node index, PATTERN [PATH]: in the answer of /-/ready, or of /-/PATH
    until_true 20 has_said "$2" "${4:-ready}" "$3"
    like "$1" "$3" "$(curl -s -m 5 "$(url "$2")/-/${4:-ready}")"
}
logs() { # WHAT, node index, PATTERN
    until_true 20 grep -qE -- "$3" "node-$2.log"
    is "$1" 0 $?
}
write() { # node index, KEY, VALUE: prints the revision
    insist "$(url "$1")/$2" -i -XPUT -d "$3" | tr -d '\r' | sed -n 's/^Consens-Revision: //p'
}
