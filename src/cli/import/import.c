/*
 * import.c - `consens import FILE`: writes the keys, once import_check.c has accepted the file.
 *
 * Keys are batched into transactions, and the next is filled while a node applies the previous
 * one. Only one batch is in flight, so the last line for a key wins. A batch that is definitely
 * rejected is resent key by key to find the invalid one. Keys with an owner are written last,
 * because the owner must exist; if it does not, they are skipped. So are the keys of held locks.
 *
 * With --if-absent each key is a condition of its batch, which is resent without those that exist.
 */
#include "base/digest.h"
#include "base/fs/files.h"
#include "base/json.h"
#include "base/log.h"
#include "base/plural.h"
#include "cli/commands.h"
#include "cli/console.h"
#include "cli/import/import_check.h"
#include "cli/remote/fencing.h"
#include "client/request.h"
#include "protocol/api/kubernetes.h"

#include <signal.h>
#include <stdarg.h>
#include <string.h>

enum {
    PUTS_MAX = CONSENS_TXN_PARTS_MAX,
    BATCH_BYTES = 256 * 1024, // approximate; a node applies it in a few ms
    BUCKETS = 2 * PUTS_MAX,   // a power of two
    OWNED_AT_ONCE = 64,       // concurrent puts when a batch has a missing owner
    SKIPPED_SHOWN = 10,       // skipped keys that are reported by name
    PUT_BYTES = 32,           // encoding overhead of a put
};

const struct cli_option cli_import_options[] = {
    {"if-absent", nullptr, CLI_FIELD(struct remote, flags[OPTION_IF_ABSENT]),
     .help = "leave existing keys as they are"},
    {"keep-leases", nullptr, REMOTE_OWN(struct import_options, keeps_leases),
     .help = "attach keys to their leases of etcd's API, and skip\n"
             "those whose lease has ended"},
    {"drop", "FIELD", REMOTE_OWN(struct import_options, dropped),
     .help = "store keys without this field, such as lease or\n"
             "flags; may be repeated"},
    {"allow-partial", nullptr, REMOTE_OWN(struct import_options, allows_partial),
     .help = "accept an export that lacks some of its keys"},
    {"allow-empty", nullptr, CLI_FIELD(struct remote, allows_empty),
     .help = "accept empty input"},
    {"empty-values", nullptr, REMOTE_OWN(struct import_options, has_empty_values),
     .help = "accept an export of etcd without any value"},
    {},
};

struct batch { // at most one put per key
    consens_request_t *puts[PUTS_MAX];
    uint64_t lines[PUTS_MAX]; // of each put
    uint32_t count;
    size_t bytes;
    bool has_object;           // of Kubernetes
    uint16_t buckets[BUCKETS]; // hash table with linear probing: put index + 1; 0: free
};

struct import {
    const struct remote *remote;
    consens_client_t *client;
    struct input input;
    struct import_check check;
    struct batch batches[2]; // one is filled while the other is in flight
    uint32_t reading;
    consens_future_t *future; // of the batch in flight
    uint64_t keys;            // written so far
    uint64_t kept;            // existing keys, with --if-absent
    uint64_t skipped; // keys without their owner or lease, and those of held locks
    bool has_met_lock;
    bool is_rejected;       // a request failed: nothing more is sent
    bool is_unknown;        // a request may or may not have been applied
    bool is_complete;       // except for the skipped keys
    const char *error_code; // NULL: no error
    struct error reason;
};

static volatile sig_atomic_t interrupt; // the signal received; 0: none

/* ---- writing ------------------------------------------------------------------------ */

static void clear(struct batch *batch)
{
    for (uint32_t i = 0; i < batch->count; i++) {
        consens_request_destroy(&batch->puts[i]);
    }
    batch->count = 0;
    batch->bytes = 0;
    batch->has_object = false;
    memset(batch->buckets, 0, sizeof batch->buckets);
}

/* Returns the key's bucket, or a free one. */
static uint16_t *find_bucket(struct batch *batch, struct cs_view key)
{
    uint64_t at = digest_64(key.data, key.bytes, 0);
    for (;; at++) {
        uint16_t *bucket = &batch->buckets[at % BUCKETS];
        size_t bytes = 0;
        const void *found = *bucket != 0
                                ? consens_request_key(batch->puts[*bucket - 1], &bytes)
                                : nullptr;
        if (*bucket == 0 ||
            (bytes == key.bytes && bytes > 0 && memcmp(found, key.data, bytes) == 0)) {
            return bucket;
        }
    }
}

/* Records an error. Only the first one is kept. */
__attribute__((format(printf, 3, 4))) static void
fail(struct import *import, const char *error_code, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    if (import->error_code == nullptr) {
        import->error_code = error_code;
        (void)vsnprintf(import->reason.text, sizeof import->reason.text, format,
                        arguments);
        console_sanitize(import->reason.text);
    }
    va_end(arguments);
}

/* Returns the exit code. `index` is that of the failed put, or of the first one of the request. */
static int fail_answer(struct import *import,
                       const struct consens_answer *answer,
                       const struct batch *batch,
                       uint32_t index)
{
    import->is_rejected = true;
    import->is_unknown |= answer->applied == CONSENS_APPLIED_UNKNOWN;
    fail(import, consens_code_word(answer->code), "line %llu of %s: \"%s\": %s: %s",
         (unsigned long long)batch->lines[index], import->input.name,
         console_show_key(batch->puts[index]->base.command.op.key).text, answer->word,
         answer->detail);
    return remote_exit_code(answer);
}

static void
skip(struct import *import, const struct batch *batch, uint32_t index, bool is_locked)
{
    const struct operation *put = &batch->puts[index]->base.command.op;
    import->has_met_lock |= is_locked;
    if (import->skipped++ < SKIPPED_SHOWN) {
        console_clear_progress();
        log_message("consens import: line %llu of %s: \"%s\" is skipped: %s",
                    (unsigned long long)batch->lines[index], import->input.name,
                    console_show_key(put->key).text,
                    is_locked         ? "it belongs to a held lock"
                    : put->lease != 0 ? "it cannot be attached to its lease"
                                      : "it cannot be attached to its owner");
    }
}

/*
 * True if the key's owner or lease is gone. The key would have expired with it, so it is skipped.
 */
static bool lacks_holder(const struct consens_answer *answer)
{
    return answer->code == CONSENS_NO_OWNER || answer->code == CONSENS_NO_LEASE;
}

/* Counts the answer to one put of the batch. Returns the exit code. */
static int take_answer(struct import *import,
                       const struct consens_answer *answer,
                       const struct batch *batch,
                       uint32_t index)
{
    if (answer->applied == CONSENS_APPLIED_YES) {
        import->keys++;
    } else if (answer->code == CONSENS_PRECONDITION_FAILED && answer->item_revision > 0 &&
               import->remote->flags[OPTION_IF_ABSENT]) {
        import->kept++;
    } else if (lacks_holder(answer) || answer->code == CONSENS_LOCKED) {
        skip(import, batch, index, answer->code == CONSENS_LOCKED);
    } else {
        return fail_answer(import, answer, batch, index);
    }
    return CLI_OK;
}

/* Sends the batch as single puts, `at_once` at a time, until one fails. Returns the exit code. */
static int
write_singly(struct import *import, const struct batch *batch, uint32_t at_once)
{
    consens_future_t *futures[OWNED_AT_ONCE];
    int code = CLI_OK;
    for (uint32_t from = 0; from < batch->count && code == CLI_OK; from += at_once) {
        consens_request_t *const *puts = batch->puts + from;
        uint32_t count = batch->count - from < at_once ? batch->count - from : at_once;
        for (uint32_t i = 0; i < count; i++) {
            (void)remote_set_options(import->remote, puts[i]);
            futures[i] = fencing_send(import->remote->values[OPTION_FENCE],
                                      import->client, puts[i]);
        }
        for (uint32_t i = 0; i < count; i++) {
            const int put_code =
                take_answer(import, consens_future_get(futures[i]), batch, from + i);
            code = code == CLI_OK || put_code == CLI_UNKNOWN ? put_code : code;
            consens_future_destroy(&futures[i]);
        }
    }
    return code;
}

static consens_request_t *make_txn(const struct import *import, const struct batch *batch)
{
    consens_request_t *txn = consens_request_txn();
    for (uint32_t i = 0; i < batch->count; i++) {
        const struct cs_view key = batch->puts[i]->base.command.op.key;
        consens_txn_then(txn, batch->puts[i]);
        if (import->remote->flags[OPTION_IF_ABSENT]) {
            consens_txn_if(txn, CONSENS_KEY_VERSION, key.data, key.bytes, CONSENS_EQUAL,
                           0);
        }
    }
    fencing_add_outer(import->remote->values[OPTION_FENCE], txn);
    return txn;
}

/* Sends and destroys the transaction, without waiting. False: an invalid option was reported. */
static bool send_txn(struct import *import, consens_request_t *txn)
{
    consens_future_destroy(&import->future);
    if (remote_set_options(import->remote, txn)) {
        import->future = consens_send(import->client, txn);
    }
    consens_request_destroy(&txn);
    return import->future != nullptr;
}

/*
 * For --if-absent: one existing key fails the whole transaction, so this removes those keys from
 * the batch in flight. True: there were some, and the rest must be sent again.
 */
static bool drop_existing(struct import *import, struct batch *batch)
{
    const struct consens_answer *answer = consens_future_get(import->future);
    const uint32_t count = batch->count;
    if (answer->code != CONSENS_PRECONDITION_FAILED || answer->result_count < count) {
        return false;
    }
    batch->count = 0;
    for (uint32_t i = 0; i < count; i++) {
        if (answer->results[i]->code == CONSENS_PRECONDITION_FAILED) {
            consens_request_destroy(&batch->puts[i]);
            import->kept++;
        } else {
            batch->lines[batch->count] = batch->lines[i];
            batch->puts[batch->count++] = batch->puts[i];
        }
    }
    return batch->count < count;
}

/* Waits for the batch in flight. Returns the exit code. */
static int finish(struct import *import)
{
    struct batch *batch = &import->batches[1 - import->reading];
    int code = CLI_OK;
    if (import->future == nullptr) {
        return CLI_OK;
    }
    while (import->remote->flags[OPTION_IF_ABSENT] && drop_existing(import, batch) &&
           batch->count > 0) {
        (void)send_txn(import, make_txn(import, batch));
    }
    const struct consens_answer *answer = consens_future_get(import->future);
    bool is_rejected = answer->applied == CONSENS_APPLIED_NO && !answer->is_retryable;
    if (answer->applied == CONSENS_APPLIED_YES || batch->count == 0) {
        import->keys += batch->count;
    } else if (is_rejected && answer->code != CONSENS_PRECONDITION_FAILED) {
        code = write_singly(import, batch, lacks_holder(answer) ? OWNED_AT_ONCE : 1);
    } else {
        code = fail_answer(import, answer, batch, 0);
    }
    consens_future_destroy(&import->future);
    return code;
}

/*
 * Waits for the batch in flight, then sends the current one. The nodes are idle in between, so all
 * other work comes before or after. Returns the exit code.
 */
static int flush(struct import *import)
{
    struct batch *batch = &import->batches[import->reading];
    if (batch->count == 0) {
        return finish(import);
    }
    consens_request_t *txn = make_txn(import, batch);
    int code = finish(import);
    if (import->is_rejected) {
        consens_request_destroy(&txn);
        return code;
    }
    if (!send_txn(import, txn)) {
        return CLI_USAGE;
    }
    import->reading = 1 - import->reading;
    clear(&import->batches[import->reading]);
    return code;
}

/* Returns CLI_CONTINUE, or the exit code of a failure. */
static int add(struct import *import, const struct import_key *line)
{
    struct batch *batch = &import->batches[import->reading];
    size_t bytes = line->key.bytes + line->value.bytes + line->owner.bytes + PUT_BYTES;
    // Fencing tokens need room among the conditions.
    if (batch->count ==
            (import->remote->flags[OPTION_IF_ABSENT] ? PUTS_MAX / 2 : PUTS_MAX) ||
        (batch->count > 0 && batch->bytes + bytes > BATCH_BYTES) ||
        !kubernetes_may_join(&batch->has_object, view_of(nullptr, 0), line->value)) {
        int code = flush(import);
        if (code != CLI_OK) {
            return code;
        }
        batch = &import->batches[import->reading];
        batch->has_object = kubernetes_is_object(line->value);
    }
    uint16_t *bucket = find_bucket(batch, line->key);
    if (*bucket != 0) {
        consens_request_destroy(&batch->puts[*bucket - 1]); // the last line wins
    } else {
        *bucket = (uint16_t)++batch->count;
    }
    batch->puts[*bucket - 1] = import_check_put_of(line);
    batch->lines[*bucket - 1] = line->line;
    batch->bytes += bytes;
    return CLI_CONTINUE;
}

/* ---- the two passes ----------------------------------------------------------------- */

/* Returns the exit code, or CLI_CONTINUE. */
static int check_next(struct import *import)
{
    const struct input *input = &import->input;
    struct error error = {};
    int code = import_check_next(&import->check, &error);
    if (code != CLI_OK && code != CLI_CONTINUE && interrupt == 0) {
        fail(import, import->check.error_code, "%s", error.text);
    }
    console_show_progress(import->check.file.objects,
                          input->file_bytes > 0
                              ? input->taken_bytes * 100 / input->file_bytes
                              : UINT64_MAX);
    return code;
}

/* Returns the exit code, or CLI_CONTINUE. */
static int write_next(struct import *import)
{
    struct import_spool *keys = &import->check.keys;
    struct import_key key;
    const bool was_at_owned = keys->is_at_owned;
    if (!import_spool_take(keys, &key)) {
        fail(import, "failed", "the temporary file cannot be read: %s",
             files_strerror(keys->spool.error).text);
        return CLI_IO_ERROR;
    }
    // The owners get their own transactions, which a missing owner cannot fail.
    int code = keys->is_at_owned != was_at_owned ? flush(import) : CLI_OK;
    if (code != CLI_OK || key.key.bytes == 0) {
        return code;
    }
    console_show_progress(import->keys, import->keys * 100 / import->check.file.objects);
    return add(import, &key);
}

static void handle_interrupt(int number)
{
    interrupt = number;
}

/* After the first Ctrl-C the import reports its progress; a second one kills it. */
static void catch_interrupts(void)
{
    struct sigaction action = {.sa_handler = handle_interrupt,
                               .sa_flags = (int)SA_RESETHAND};
    (void)sigemptyset(&action.sa_mask);
    interrupt = 0;
    (void)sigaction(SIGINT, &action, nullptr);
    (void)sigaction(SIGTERM, &action, nullptr);
}

static int run_pass(struct import *import, int (*step)(struct import *import))
{
    int code = CLI_CONTINUE;
    while (code == CLI_CONTINUE && interrupt == 0) {
        code = step(import);
    }
    console_clear_progress();
    if (interrupt != 0) {
        fail(import, "interrupted", "interrupted");
        code = CLI_SIGNALED + interrupt;
    }
    return code;
}

/* Returns the exit code. */
static int run(struct import *import)
{
    int code = run_pass(import, check_next);
    code = code == CLI_OK ? run_pass(import, write_next) : code;
    code = code == CLI_OK ? flush(import) : code;
    int end_code = finish(import);
    code = code == CLI_OK ? end_code : code;
    if (code == CLI_OK && import->skipped > 0) {
        const char *word =
            consens_code_word(import->has_met_lock ? CONSENS_LOCKED : CONSENS_NO_OWNER);
        import->is_complete = true;
        fail(import, word,
             "%s: %s %s skipped: %s%sthe owner is missing, has expired or has an "
             "owner itself, or the key owns keys",
             word, plural_of(import->skipped, "key").text,
             import->skipped == 1 ? "was" : "were",
             import->has_met_lock ? "a lock is held, or " : "",
             import_options_of(import->remote)->keeps_leases ? "the lease has ended, or "
                                                             : "");
        return CLI_CONFLICT;
    }
    return code;
}

/* ---- the command ------------------------------------------------------------------- */

static void print_json(const struct import *import)
{
    struct cs_buffer line = {};
    struct json json = json_open_line(&line);
    json_put_text(&json, "code",
                  import->error_code != nullptr ? import->error_code : "ok");
    json_put_u64(&json, "keys", import->keys);
    if (import->remote->flags[OPTION_IF_ABSENT]) {
        json_put_u64(&json, "kept", import->kept);
    }
    if (import->skipped > 0) {
        json_put_u64(&json, "skipped", import->skipped);
    }
    if (import->check.locks > 0) {
        json_put_u64(&json, "locks", import->check.locks);
    }
    if (import->error_code != nullptr) {
        json_put_bytes_flat(&json, "detail", view_of_text(import->reason.text));
    }
    (void)json_print_line(&json);
}

static void print_summary(const struct import *import)
{
    uint64_t keys = import->keys;
    if (import->remote->is_json) {
        print_json(import);
        return;
    }
    if (import->kept > 0) {
        log_message("consens import: %s existed and stayed unchanged",
                    plural_of(import->kept, "key").text);
    }
    if (import->check.locks > 0) {
        log_message("consens import: left out %s of locks",
                    plural_of(import->check.locks, "key").text);
    }
    if (import->error_code == nullptr) {
        (void)printf("%llu keys\n", (unsigned long long)keys); // scripts read this
        return;
    }
    log_message("consens import: %s", import->reason.text);
    if (import->is_complete && keys == 1) {
        log_message("consens import: the only other key was written");
    } else if (import->is_complete && keys > 1) {
        log_message("consens import: all other %llu keys were written",
                    (unsigned long long)keys);
    } else if (keys > 0 || import->is_unknown) {
        log_message("consens import: %s %s written before the error%s; it "
                    "is safe to repeat the import",
                    plural_of(keys, "key").text, keys == 1 ? "was" : "were",
                    import->is_unknown ? ", and perhaps more" : "");
    } else {
        log_message("consens import: nothing was written");
    }
}

int cli_run_import(struct remote *remote)
{
    static struct import import; // too large for the stack
    if (!cli_allow_arguments(remote->command, &remote->arguments, 1,
                             "it takes one file")) {
        return CLI_USAGE;
    }
    import = (struct import){.remote = remote};
    import_check_init(&import.check, remote, &import.input);
    int code = CLI_USAGE;
    if (input_open(&import.input, remote)) {
        code = remote_connect(remote, &import.client);
    }
    if (code == CLI_OK) {
        catch_interrupts();
        code = run(&import);
        print_summary(&import);
        code = console_flush(code);
    }
    consens_client_destroy(&import.client);
    input_close(&import.input);
    import_check_fini(&import.check);
    clear(&import.batches[0]);
    clear(&import.batches[1]);
    return code;
}
