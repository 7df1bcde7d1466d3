# What happens around a node does not end it: a session that hangs up, a reader of its log lines
# that stands still, a supervisor that asks while a long log is read.
. "$(dirname "$0")/lib.sh"

free_ports 4
spare=${ports[3]} # for single nodes: the members would stop one that had the first node's port
unset 'ports[3]'
first=${ports[0]}
start_all
until_true 20 all_ready
# Had it begun to stop, the second signal would cut that short: exit code 143.
kill -HUP "${pids[0]}"
kill -TERM "${pids[0]}"
wait "${pids[0]}"
is "SIGHUP does not stop a node" 0 $?
pids[0]=
is "nor is it said to" 0 "$(grep -c 'event=stopping signal=1$' "$work/node-0.log")"
ports[0]=$spare
python3 - "$consens" "$work/terminal" "${ports[0]}" <<'PY'
import pty, signal, subprocess, sys
program, data, port = sys.argv[1:]
keeper, terminal = pty.openpty()
node = subprocess.Popen([program, "server", "--data", data], stdin=terminal, stdout=terminal,
                        stderr=subprocess.PIPE, text=True, env={"PORT": port})
for line in node.stderr:  # its last word of a start
    if "HTTP on" in line:
        break
node.send_signal(signal.SIGHUP)
try:
    sys.exit(node.wait(10))
finally:
    node.kill()
PY
is "SIGHUP of its terminal stops it with code 0" 0 $?

# stderr is a pipe, full before the node begins; the end is written to through another description,
# so that O_NONBLOCK is not that of the node.
cat >"$work/full-pipe.py" <<'PY'
import os, subprocess, sys, time
program, data, port, go_on, said = sys.argv[1:]
reader, writer = os.pipe()
stuffing = os.open(f"/proc/self/fd/{writer}", os.O_WRONLY | os.O_NONBLOCK)
try:
    while True:
        os.write(stuffing, b"." * 4096)
except BlockingIOError:
    pass
os.close(stuffing)
node = subprocess.Popen([program, "server", "--data", data], stderr=writer, env={"PORT": port})
os.close(writer)
print(node.pid, flush=True)
while not os.path.exists(go_on) and node.poll() is None:
    time.sleep(0.05)
with open(said, "wb", buffering=0) as file, open(reader, "rb") as pipe:
    if node.poll() is None:
        while lines := pipe.read1():
            file.write(lines)
sys.exit(node.wait())
PY
unread() { # GO_ON: a node whose stderr is read once that file is there
    rm -f "$work/unread.pid"
    python3 "$work/full-pipe.py" "$consens" "$work/unread" "${ports[0]}" "$1" "$work/said" \
        >"$work/unread.pid" &
    pids[0]=$!
    until_true 10 test -s "$work/unread.pid"
    helpers+=("$(cat "$work/unread.pid")")
    until_true 20 is_ready 0
}
unread "$work/read-now"
is "a node whose stderr nobody reads becomes ready" 0 $?
is "and serves" created "$(put_until 0 k v)"
touch "$work/read-now"
until_true 5 grep -qs 'event=leading' "$work/said"
kill -TERM "$(cat "$work/unread.pid")"
wait "${pids[0]}"
is "it stops with code 0" 0 $?
like "what it said meanwhile is there once somebody reads" 'event=starting' "$(cat "$work/said")"
like "and its last line" 'event=stopped exit=0' "$(cat "$work/said")"

unread "$work/never"
kill -TERM "$(cat "$work/unread.pid")"
since=$(now_ms)
wait "${pids[0]}"
is "nobody ever reads: it stops with code 0" 0 $?
below "and soon" 8000 $(($(now_ms) - since))
pids[0]=
ports[0]=$first

# Whoever opens a file waits while another process has a lease on it: so long the node reads its log.
python3 - "$work/consens-data-${ports[0]}/log-0000000001" >"$work/leases" <<'PY' &
import fcntl, os, signal, sys, time
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGIO])
file = os.open(sys.argv[1], os.O_RDWR)
for _ in range(100):
    try:
        fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_WRLCK)
        break
    except BlockingIOError: # the kernel has not closed it yet for the node that has ended
        time.sleep(0.05)
print("leased", flush=True)
signal.sigwait([signal.SIGIO])
print("wanted", flush=True)
signal.pause()
PY
holder=$!
helpers+=("$holder")
until_true 5 grep -qs leased "$work/leases"
start 0
until_true 20 grep -qs wanted "$work/leases" # HTTP is up before the node reaches its log
is_live() { [ "$(code "$(url 0)/-/live")" = 200 ]; }
until_true 10 is_live
is "a node that reads its log is live" 0 $?
like "it is not ready, and says how far it is" '"starting".*reading log file 0 of 1' \
    "$(curl -sS -m 5 "$(url 0)/-/ready")"
is "requests for keys are refused" 503 "$(code "$(url 0)/k")"
like "its status says it too" '"role":"starting".*reading log file 0 of 1' \
    "$(curl -sS -m 5 "$(url 0)/-/status")"
since=$(now_ms)
kill -TERM "${pids[0]}"
wait "${pids[0]}"
is "SIGTERM ends it with code 0" 0 $?
below "at once" 1000 $(($(now_ms) - since))
start 0
until_true 10 is_live
kill "$holder"
until_true 20 is_ready 0
is "once it has read its log it is ready" 0 $?
