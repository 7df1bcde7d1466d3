#!/usr/bin/env bash
# On a volume of the size that capacity.md gives, a node and the command of consens-backup.service keep the promised backups.
# DATA_MB sets the data size.
# needs: root
[ -n "${IS_CONTAINED:-}" ] || IS_CONTAINED=1 exec unshare -mnpf --mount-proc --kill-child bash "$0"
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
config=$here/../../config
data_mb=${DATA_MB:-10}
cd "$work" || exit 1
ip link set lo up

size_for() { # ROW: in bytes
    local formula
    formula=$(sed -nE "s/^\| Disk, $1.*\| ([0-9]+) times the data size plus ([0-9]+) GB \|$/\1 * $data_mb + \2000/p" "$config/docs/capacity.md")
    echo $(((${formula:?}) * 1000000))
}
setting() { sed -n "s/^$1=//p" "$config/systemd/consens-backup.service" | sed "s,/usr/bin/consens,$consens,; s,/var/backups/consens,volume/backups,"; }
run_unit() { CONSENS_ENDPOINTS=$(url 0) bash -ac "$(setting Environment); unset CONSENS_CONFIG; $(setting ExecStart)" &>out; }
backups() { find volume/backups -type f; }
add_older() { # UNIT COUNT: copies of the first backup, one for each past day or hour
    local i
    for i in $(seq "$2"); do cp first "volume/backups/consens-$(date -ud "$i $1 ago" +%Y%m%dT%H%M%SZ).snapshot" || return; done
}

mkdir volume
mount -t tmpfs -o "size=$(size_for 'with daily')" none volume || exit 1
trap 'umount -l "$work/volume"; finish; exit $?' EXIT
mkdir volume/backups
free_ports 1
spawn_node 0 "$consens" server --node n1 --http "127.0.0.1:${ports[0]}" --data "$work/volume/data"
until_true 30 is_ready 0
head -c 1000000 /dev/urandom >value
for i in $(seq "$data_mb"); do insist "$(url 0)/k$i" -XPUT --data-binary @value >out; done

run_unit && cp "$(backups)" first && add_older days 7 && run_unit
is 'the smaller volume keeps a week of daily backups' '0 7' "$? $(backups | grep -vc "$(date -u +%Y%m%d)T")"

mount -o "remount,size=$(((14 * data_mb + 600) * 1000000))" volume && run_unit
is 'and so does one that was just enough for 0.9.0' '0 7' "$? $(backups | grep -vc "$(date -u +%Y%m%d)T")"

mount -o "remount,size=$(size_for 'with the recommended')" volume
add_older hours 23 && run_unit
code=$?
is 'the larger one also keeps a day of hourly ones' '0 yes' "$code $([ "$(backups | wc -l)" -ge 31 ] && echo yes)"
is 'and the node still takes writes' created "$(put_until 0 after backups)"
