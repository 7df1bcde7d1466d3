#!/usr/bin/env bash
# The commands of README and containers.md for Compose and for one container, under Docker.
# shellcheck disable=SC2016 # the guest's shell expands these
# shellcheck source=tests/deploy/lib.sh
. tests/deploy/lib.sh
manual=config/docs/containers.md
prepare_image
boot "$work/tree"
must 'Docker starts' 'systemctl enable --now docker; cp tree/image/usr/bin/consens /usr/bin; touch token'

before='cd tree/config; TOKEN=$(</root/token); ask() { curl -fs --cacert ca.pem --oauth2-bearer "$TOKEN" "https://localhost:$@"; }'
serves() { is "$1" "$2" "$(inside "$before; soon ask 3001/app/greeting")"; }

follow README.md 'docker compose up'
like 'it writes a key' '^created' "$output"
follow $manual 'token add app' 'echo "$TOKEN" >/root/token'
like 'curl reads from another node' 'hello$' "$output"
follow $manual CONSENS_TOKEN=
is 'and so does the command line' hello "$output"
follow $manual 'n1 consens status'
must 'a node runs under seccomp and AppArmor' 'cd /proc/$(pgrep -of "consens server"); grep "^Seccomp:.2" status; grep enforce attr/current'
status=$(inside 'docker exec consens-n1-1 consens status --json')
is 'and has no warning' '[]' "$(jq -c .warnings <<<"$status")"
below 'three memory budgets fit the machine, in KiB' $(($(inside 'free -k' | awk '/^Mem/ { print $2 }') + 1)) \
    "$(jq '3 * .memory.budget_bytes / 1024 | floor' <<<"$status")"
follow $manual 'snapshot save -' 'consens snapshot verify keys.snapshot; sync; ask 3002/app/greeting -XPUT -d later'
is_unharmed

cut_power
serves 'the nodes return after a power cut' later
must 'a lost volume is replaced' "$before; docker compose down; docker volume rm consens_n1; docker compose up -d --wait"
serves 'with the data' later
must 'without all volumes, the nodes wait' "$before; $(block $manual 'volume rm' | sed '$d')
    for port in 3001 3002 3003; do soon ask \$port/-/live; done; ! docker compose exec -T n1 consens ready --wait 15s"
follow $manual 'volume rm'
follow $manual 'token confirm'
serves 'the restore brings back the keys and tokens of the backup' hello
must 'the nodes stop' "$before; docker compose stop &>/dev/null; docker ps -aq | xargs docker inspect -f '{{.State.ExitCode}}'"
is 'with 0' 0 "$(sort -u <<<"$output")"

before='cd tree'
follow $manual 'docker run' 'docker stop consens'
like 'one container keeps its first put' '^mydata' "$output"
like "on a directory of root, it names its user's ID" 'user ID 65532' \
    "$(inside 'mkdir dir; docker run --network none -e CONSENS_TRIAL=1 -v ./dir:/data consens')"
is_unharmed
