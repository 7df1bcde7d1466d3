/*
 * state_machine.c - your own replicated state machine: here, an account that cannot be overdrawn.
 *
 *     cc state_machine.c -o state_machine $(pkg-config --cflags --libs consens)
 *     printf '%s\n' 100 -30 -500 | ./state_machine tcp://127.0.0.1:23000 app/account/ 0
 *
 * Each process is a replica with its own sender number. It reads amounts, and prints the result of
 * each: 100, 70, refused. The log is the sequential keys under the prefix, with these values:
 *
 *     C SENDER ID AMOUNT          a command
 *     S BALANCE ID RESULT ...     a snapshot, with each sender's last command and its result
 *
 * Compaction atomically replaces one entry by the state after it, and deletes the earlier ones. So
 * a replica only ever lists the keys after its position, and cannot overlook a gap.
 */
#include "common.h"

#include <inttypes.h>
#include <poll.h>
#include <string.h>

enum {
    SENDERS_MAX = 16,
    COMPACT_AFTER = 100,                      // entries; raise it for a large state
    ENTRY_BYTES = (1 + SENDERS_MAX) * 2 * 21, // a number and its space take up to 21
};

/* ---- the state machine: replace the balance and execute() ---- */

struct state {
    int64_t balance;
    // The results are part of the state, because another replica may compact a command before its
    // sender has read it.
    struct {
        int64_t id;
        int64_t result;
    } last[SENDERS_MAX];
};

/* Returns the new balance, or -1. Every replica must compute the same: use no clock or I/O. */
static int64_t execute(struct state *state, int64_t amount)
{
    if (amount < -state->balance || amount > INT64_MAX - state->balance) {
        return -1;
    }
    state->balance += amount;
    return state->balance;
}

static void pack_snapshot(const struct state *state, char out[ENTRY_BYTES])
{
    int used = snprintf(out, ENTRY_BYTES, "S %" PRId64, state->balance);
    for (int i = 0; i < SENDERS_MAX; i++) {
        used +=
            snprintf(out + used, (size_t)(ENTRY_BYTES - used), " %" PRId64 " %" PRId64,
                     state->last[i].id, state->last[i].result);
    }
}

static void apply(struct state *state, const char *entry)
{
    char *rest = NULL;
    if (entry[0] == 'S') {
        state->balance = strtoll(entry + 1, &rest, 10);
        for (int i = 0; i < SENDERS_MAX; i++) {
            state->last[i].id = strtoll(rest, &rest, 10);
            state->last[i].result = strtoll(rest, &rest, 10);
        }
    } else if (entry[0] == 'C') {
        uint64_t sender = strtoull(entry + 1, &rest, 10);
        int64_t id = strtoll(rest, &rest, 10);
        // A command that was sent again after an unknown outcome can be in the log twice.
        if (sender < SENDERS_MAX && id > state->last[sender].id) {
            state->last[sender].id = id;
            state->last[sender].result = execute(state, strtoll(rest, NULL, 10));
        }
    }
}

/* ---- replication ---- */

struct replica {
    consens_client_t *client;
    const char *prefix;
    unsigned long sender;
    int64_t id; // of this sender's latest command
    struct state state;
    char position[CONSENS_KEY_BYTES_MAX + 1]; // the key of the last applied entry
    unsigned entry_count;                     // applied since this replica last compacted
};

/* Repeats the request throughout an outage, and destroys it. Returns NULL after a lasting error. */
static consens_future_t *insist(struct replica *self, consens_request_t *request)
{
    consens_future_t *future = NULL;
    enum outcome outcome = UNAVAILABLE;
    for (int pause_ms = 0; outcome == UNAVAILABLE; pause_ms = PAUSE_MS) {
        poll(NULL, 0, pause_ms);
        future = consens_send(self->client, request);
        outcome = outcome_of(consens_future_get(future));
        if (outcome != SUCCEEDED) {
            consens_future_destroy(&future);
        }
    }
    consens_request_destroy(&request);
    return future;
}

/* Reserves 2^32 IDs above all earlier ones. A delayed command of this sender's previous run then
 * cannot be mistaken for a new one. The counter's key is the prefix itself, which sorts before the
 * log's entries. */
static bool reserve_ids(struct replica *self)
{
    consens_future_t *future = insist(
        self, consens_request_incr(self->prefix, strlen(self->prefix), INT64_C(1) << 32));
    if (future == NULL) {
        return false;
    }
    self->id = strtoll(consens_future_get(future)->value, NULL, 10);
    consens_future_destroy(&future);
    return true;
}

/* Applies every entry that was acknowledged before this call, so a read of the state afterwards is
 * linearizable. To follow the log while idle, add consens_request_set_wait(). */
static bool catch_up(struct replica *self)
{
    for (bool has_more = true; has_more;) {
        consens_request_t *list =
            consens_request_list(self->prefix, strlen(self->prefix));
        consens_request_set_after(list, self->position, strlen(self->position));
        consens_future_t *future = insist(self, list);
        if (future == NULL) {
            return false;
        }
        const struct consens_answer *page = consens_future_get(future);
        for (uint32_t i = 0; i < page->item_count; i++) {
            apply(&self->state, page->items[i]->value);
            memcpy(self->position, page->items[i]->key, page->items[i]->key_bytes + 1);
        }
        self->entry_count += page->item_count;
        has_more = page->has_more;
        consens_future_destroy(&future);
    }
    return true;
}

/* Any replica may do this at any time. It fails harmlessly if another has compacted further. */
static void compact(struct replica *self)
{
    char entry[ENTRY_BYTES];
    pack_snapshot(&self->state, entry);
    size_t key_bytes = strlen(self->position);
    consens_request_t *put =
        consens_request_put(self->position, key_bytes, entry, strlen(entry));
    consens_request_set_must_exist(put);
    // With the prefix's zero byte, the range begins just after the counter of IDs.
    consens_request_t *clear =
        consens_request_clear(self->prefix, strlen(self->prefix) + 1);
    consens_request_set_end(clear, self->position, key_bytes);
    consens_request_t *txn = consens_request_txn();
    consens_txn_then(txn, put);
    consens_txn_then(txn, clear);
    consens_request_destroy(&put);
    consens_request_destroy(&clear);
    (void)call(self->client, txn);
    self->entry_count = 0;
}

/* Executes one command exactly once. After a failure, it may or may not have been executed. */
static bool submit(struct replica *self, int64_t amount, int64_t *out_result)
{
    char entry[ENTRY_BYTES];
    self->id++;
    (void)snprintf(entry, sizeof entry, "C %lu %" PRId64 " %" PRId64, self->sender,
                   self->id, amount);
    consens_future_t *future =
        insist(self, consens_request_add(self->prefix, strlen(self->prefix), entry,
                                         strlen(entry)));
    bool is_logged = future != NULL;
    consens_future_destroy(&future);
    if (!is_logged || !catch_up(self)) {
        return false;
    }
    if (self->state.last[self->sender].id != self->id) {
        (void)fputs("another process has this sender number, or the log was replaced\n",
                    stderr);
        return false;
    }
    *out_result = self->state.last[self->sender].result;
    if (self->entry_count >= COMPACT_AFTER) {
        compact(self);
    }
    return true;
}

int main(int argc, char **argv)
{
    char *end = NULL;
    unsigned long sender = argc == 4 ? strtoul(argv[3], &end, 10) : SENDERS_MAX;
    if (sender >= SENDERS_MAX || *end != '\0') {
        (void)fputs("usage: state_machine ENDPOINTS PREFIX/ SENDER(0-15) <AMOUNTS\n",
                    stderr);
        return 2;
    }
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    struct replica self = {.client = open_client(argv[1]),
                           .prefix = argv[2],
                           .sender = sender};
    (void)snprintf(self.position, sizeof self.position, "%s", self.prefix);
    bool is_ok = self.client != NULL && reserve_ids(&self);
    char line[64];
    while (is_ok && fgets(line, sizeof line, stdin) != NULL) {
        int64_t result = 0;
        is_ok = submit(&self, strtoll(line, NULL, 10), &result);
        if (is_ok && result < 0) {
            puts("refused");
        } else if (is_ok) {
            printf("%" PRId64 "\n", result);
        }
    }
    consens_client_destroy(&self.client);
    return !is_ok;
}
