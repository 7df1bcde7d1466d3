#!/usr/bin/env bash
# The image's files, started as config/compose.yaml says, and the commands of config/docs/containers.md for both.
# IMAGE names a directory with those files; by default they are assembled from this machine's.
# needs: root
[ -n "${IS_ISOLATED:-}" ] || IS_ISOLATED=1 exec unshare -mnpf --mount-proc --kill-child timeout 280 bash "$0"
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/deploy/containers/lib.sh
. "$here/../deploy/containers/lib.sh"
# shellcheck source=tests/system/lib_crash.sh
. "$here/lib_crash.sh"
cd "$work" || exit 1

if [ -n "${IMAGE:-}" ]; then cp -a "$IMAGE" image; else assemble image; fi
is 'the image is assembled' 0 $?
below 'its size in MB' 50 $(($(du -sb image | cut -f 1) / 1000000))
is 'it has one program, and no file that raises privileges' image/usr/bin/consens "$(find image -type f \( -path '*bin/*' -o -perm /6000 \))"
is 'each of its packages has a license' '' "$(comm -23 <(ls image/var/lib/dpkg/status.d) <(ls image/usr/share/doc))"
ip link set lo up
cp -a image crashing && mkdir crashing/proc && mount -t proc proc crashing/proc
check_function_names crashing/usr/bin/consens unshare --root=crashing --wd=/tmp /usr/bin/consens # with its own libraries
umount crashing/proc

mkfifo orders results
"$containers/compose.py" "$work" <orders >results &
helpers+=($!)
exec 3>orders 4<results
order() { echo "$*" >&3 && head -n 1 <&4; }
consens() { "$consens" "$@"; }
inside() { bash "$work/$1.exec" consens "${@:2}"; } # SERVICE, ARGUMENT...
docker() {
    case $* in
    'compose up -d --wait') order up | tee /dev/stderr | grep -qx healthy ;;
    'compose up -d') order start | tee /dev/stderr | grep -qx started ;;
    'compose down') [ "$(order down)" = 0 ] ;;
    'compose exec -T '*) inside "$4" "${@:6}" ;;
    'compose exec '*) inside "$3" "${@:5}" ;;
    'volume rm '*) (cd volumes && shift 2 && rm -r "${@#consens_}") ;;
    *) return 127 ;;
    esac
}
voters() { inside n1 member ls --json | jq '[.members[] | select(.membership == "voter")] | length'; }
has_three_voters() { [ "$(voters)" = 3 ]; }

is "README's line" created "$(eval "$(grep '^docker compose' "$here/../../README.md")" 2>/dev/null)"
follow 'token add app' || exit 1
is 'curl works through published ports' $'created\nhello' "$(cat output)"
follow 'CONSENS_TOKEN='
is 'and so does the command line' hello "$(cat output)"
follow 'n1 consens status'
is 'a request without a token is refused' 401 "$(code --cacert ca.pem https://localhost:3003/app/greeting)"
is 'so is plain HTTP' '' "$(curl -sf -m 5 --oauth2-bearer "$TOKEN" http://localhost:3003/app/greeting)"
is 'the volume for clients has the CA file, and not the secret' 'ca.pem' "$(ls -A volumes/ca)"
is 'which they can use' hello "$(curl -sS -m 5 --cacert volumes/ca/ca.pem --oauth2-bearer "$TOKEN" https://localhost:3003/app/greeting)"
is 'a node has no warning' '[]' "$(inside n2 status --json | jq -c .warnings)"
is 'and writes as an ordinary user' 65532 "$(find volumes/n1 -type f -printf '%U\n' | sort -u)"

echo "$TOKEN" >app.token
start_counting https://localhost:3002 app.token
counts_on 'after the start'
order kill n1 >/dev/null
is 'without n1, a command on the host uses the next node' hello \
    "$(CONSENS_TOKEN=$TOKEN consens get app/greeting --endpoints https://localhost:3001,https://localhost:3003)"
is 'and so does one in the network' hello "$(inside n3 get app/greeting --endpoints https://n1:3000,https://n2:3000)"
rm -r volumes/n1
is 'a node that has lost its volume comes back' healthy "$(order up)"
until_true 30 has_three_voters
is 'and votes' 0 $?
counts_on 'after that'
is 'all nodes end on SIGTERM with 0' 0 "$(order down)"
is 'and return at new addresses' healthy "$(order up)"
counts_on 'after that'
finish_counting

follow 'snapshot save -'
like 'the backup on the host is whole' 'keys' "$(consens snapshot verify keys.snapshot)"
is '... and private' 600 "$(stat -c %a keys.snapshot)"
inside n1 put app/greeting later >/dev/null
is 'the first start has used up its order' '' "$(find volumes -name bootstrap)"
order down >/dev/null
rm -r volumes/n?
order start >/dev/null
probes() { for port in 3001 3002 3003; do code --cacert ca.pem "https://localhost:$port/-/$1"; done | tr -d '\n'; }
are_live() { [ "$(probes live)" = 200200200 ]; }
until_true 30 are_live
like 'without all volumes, the nodes wait' 'is not ready' "$(inside n1 ready --wait 3s 2>&1)"
is 'they are live, and none is ready' '200200200 503503503' "$(probes live) $(probes ready)"
follow 'volume rm'
is 'after the restore, a token is suspended' 401 "$(code --cacert ca.pem --oauth2-bearer "$TOKEN" https://localhost:3001/app/greeting)"
follow 'token confirm'
is 'the restored cluster has the keys and the tokens of the backup' hello \
    "$(insist --cacert ca.pem --oauth2-bearer "$TOKEN" https://localhost:3003/app/greeting)"

inside n1 put app/greeting newest >/dev/null
is 'n2 has the last write' newest "$(inside n2 get app/greeting --endpoints tcp://n2:23000)"
order down >/dev/null
rm -r volumes/n1 volumes/n3
follow '--from-node n2'
is 'one volume is enough to recover' healthy "$(order up)"
is 'with its data' newest "$(inside n3 get app/greeting)"
order down >/dev/null

rm -r volumes
assemble_earlier image earlier-image
order use earlier-image earlier/config/compose.yaml >/dev/null
is 'the last release starts' 'healthy created' "$(order up) $(inside n1 put mykey earlier)"
order down >/dev/null
order use image "$source_root/config/compose.yaml" >/dev/null
is 'an upgrade needs no further step' 'healthy earlier' "$(order up) $(inside n2 get mykey)"
is 'and leaves no order' '' "$(find volumes -name bootstrap)"
order down >/dev/null

# One container, as `docker run` starts it: with a new host name each time.
run() { # HOST-NAME, VARIABLE=VALUE...
    exec unshare -u /usr/bin/python3 -S -c 'import json, os, socket, sys; sys.path[0] = sys.argv[1]; import runtime
image = runtime.Image("image"); socket.sethostname(sys.argv[2])
spec = {"sandbox": os.getpid(), "root": "image", "mounts": [["volumes/single", "/data", False]], "user": 1234, "groups": [0],
        "command": image.entrypoint + image.arguments, "environment": image.environment | dict(each.split("=") for each in sys.argv[3:])}
os.execv(sys.executable, [sys.executable, "-S", runtime.HERE / "launch.py", json.dumps(spec)])' "$containers" "$@"
}
cp -a image/data volumes/single
refusal=$(run 0a1b2c 2>&1)
is 'without a secret the image does not serve' 2 $?
like 'and names one way' CONSENS_SECRET "$refusal"
like 'and the other' CONSENS_INSECURE=1 "$refusal"
ports=(3000)
has_started() { curl -s "$(url 0)/-/ready" | grep -q bootstrap; }
log_name=single spawn_node 0 run 0a1b2c CONSENS_INSECURE=1
until_true 30 has_started
like 'an insecure container is no trial node' 'consens bootstrap' "$(consens ready --wait 2s 2>&1)"
kill "${pids[0]}" && wait "${pids[0]}"
for host in 0a1b2c 3d4e5f; do
    log_name=single spawn_node 0 run $host "$(block 'docker run' | grep -oP ' -e \K\S+')"
    until_true 30 is_ready 0
    is 'a container listens on IPv6 too' 200 "$(code -g 'http://[::1]:3000/-/live')"
    visits=$(insist -XPOST "$(url 0)/visits?incr=1")
    kill "${pids[0]}" && wait "${pids[0]}"
done
is 'with any user ID, a second container continues with the data of the first' 2 "$visits"
