"""Mistakes that the trials must notice: the kind of example, the trial, its complaint, and edits (file, old, new)."""
import trials

MISTAKES = [
    ("counter", trials.counts_once_after_a_lost_response, "exactly once", [
        ("python/client.py", "verb not in REPEATABLE", "False"),
        ("javascript/client.mjs", "!REPEATABLE.includes(verb)", "false"),
        ("go/counter.go", "Count > 0", "Count > 1")]),
    ("counter", trials.counts_once_through_faults, "the counter goes on after hang", [
        ("python/client.py", "(index + 1)", "index"),
        ("javascript/client.mjs", "(index + 1)", "index")]),
    ("counter", trials.reports_a_dead_port_without_spinning, "it pauses", [
        ("python/client.py", "PAUSE_S = 0.25", "PAUSE_S = 0.01")]),
    ("lock", trials.is_fenced_and_releases, "only the holder writes", [
        ("c/election.c", "call_fenced(self, put, until_ms)", "(void)until_ms, call(self->client, put)"),
        ("python/lock.py", ', "fence": lock.fence', ""),
        ("javascript/lock.mjs", ", fence: lock.fence", ""),
        ("go/lock.go", '"=", l.token', '">", -1')]),
    ("lock", trials.withdraws_an_unseen_grant, "the lock is released", [
        ("c/election.c", "withdraw(&self);", "if (self.token != 0) withdraw(&self);"),
        ("python/lock.py", ") == value", ") != value"),
        ("javascript/lock.mjs", "=== value", "!== value"),
        ("go/lock.go", "defer l.release()", "")]),
    ("lock", trials.ignores_a_late_grant, "no work under an ended lock", [
        ("c/election.c", "renewal_ms = now_ms()", "renewal_ms = now_ms() + 1000"),
        ("python/lock.py", "lock.renew(ttl_s)", "lock.deadline = time.monotonic() + ttl_s"),
        ("javascript/lock.mjs", "await lock.renew(ttlMs, signal)", "lock.deadline = performance.now() + ttlMs"),
        ("go/lock.go", "l.renew(ctx, time.Now().Add(safe))", "time.Now(), error(nil)")]),
    ("lock", trials.excludes_through_faults, "a holder outlasts the TTL", [
        ("c/election.c", "renewal_ms = begin_ms + self->ttl_ms / 3", "renewal_ms = deadline_ms"),
        ("python/lock.py", "daemon=True).start()", "daemon=True)"),
        ("javascript/lock.mjs", "lock.keep(released.signal);", ""),
        ("go/lock.go", ">= ttl/3", ">= safe")]),
    ("lock", trials.excludes_through_faults, "the holder stops by its own clock", [
        ("c/election.c", "begin_ms >= deadline_ms", "false"),
        ("python/lock.py", "put, patience_s=left_s", "put"),
        ("javascript/lock.mjs", "patienceMs: lock.leftMs(), ", ""),
        ("go/lock.go", "renewed.Add(safe)", "renewed.Add(time.Hour)")]),
    ("watch", trials.equals_the_store_through_faults, "the copy equals the store after compaction", [
        ("c/cache.c", "clear(cache);", ""),
        ("python/watch.py", "keys.clear()", "pass"),
        ("javascript/watch.mjs", "keys.clear()", ""),
        ("go/watch.go", "log.Print(err)", 'if strings.Contains(err.Error(), "compacted") { log.Fatal(err) }')]),
    ("watch", trials.equals_the_store_through_faults, "the copy equals the store after hang", [
        ("python/watch.py", "SILENCE_S = 3", "SILENCE_S = 300"),
        ("javascript/watch.mjs", "SILENCE_MS = 3000", "SILENCE_MS = 300000")]),
    ("state_machine", trials.returns_a_compacted_result, "exactly once", [
        ("c/state_machine.c", "id > state->last", "id >= state->last")]),
    ("state_machine", trials.returns_a_compacted_result, "the sender gets its own result", [
        ("c/state_machine.c", "state->last[i].result);", "state->balance);")]),
]
