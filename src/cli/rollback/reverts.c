/*
 * reverts.c - writes the changes of `rollback` or `undo`, one transaction at a time, without
 * destroying the work of other clients. A key that has changed since it was compared is skipped. So
 * is the deletion of a key that owns others, because it would cascade to them. A "guard" is a
 * condition against keys that become owners at the last moment. A "confined" caller lacks the right
 * to read all keys.
 */
#include "cli/rollback/reverts.h"

#include "base/extremes.h"
#include "base/log.h"
#include "base/text.h"
#include "cli/console.h"
#include "cli/remote/fencing.h"
#include "client/request.h"
#include "kv/store/items.h"

enum {
    TXN_BYTES = 1000 * 1000,        // a larger value is sent alone
    PART_BYTES = 64,                // encoding overhead of a condition and an operation
    HELD_BYTES = 256 * 1024 * 1024, // of current values that a preview keeps in memory
};

static struct cs_view key_of(const struct revert *revert)
{
    return revert->write->base.command.op.key;
}

int64_t reverts_growth(const struct import_key *wanted, const struct import_key *now)
{
    return (int64_t)items_count_bytes(wanted->key.bytes > 0,
                                      wanted->key.bytes + wanted->value.bytes) -
           (int64_t)items_count_bytes(now->key.bytes > 0,
                                      now->key.bytes + now->value.bytes);
}

/*
 * Queues the write that turns `now` into `wanted`; an empty key means that it is missing in that
 * state. False: the transaction is full, and must be written first.
 */
bool reverts_add(struct reverts *reverts,
                 const struct import_key *wanted,
                 const struct import_key *now,
                 uint64_t index)
{
    const bool deletes = wanted->key.bytes == 0;
    const struct cs_view key = deletes ? now->key : wanted->key;
    const uint32_t parts = deletes ? 2 : 1; // with its cascade_guard
    const size_t bytes = parts * (3 * key.bytes + PART_BYTES) + wanted->value.bytes;
    if (reverts->count > 0 &&
        (reverts->part_count + parts > REVERTS_PARTS_MAX ||
         reverts->bytes + bytes > TXN_BYTES || reverts->held_bytes > HELD_BYTES)) {
        return false;
    }
    struct revert *revert = &reverts->items[reverts->count++];
    *revert = (struct revert){.revision = now->revision,
                              .index = index,
                              .growth_bytes = reverts_growth(wanted, now)};
    revert->action = deletes              ? REVERT_DELETE
                     : now->key.bytes > 0 ? REVERT_UPDATE
                                          : REVERT_CREATE;
    revert->write = request_of(deletes ? OP_DELETE : OP_PUT, key.data, key.bytes,
                               wanted->value.data, wanted->value.bytes);
    if (!reverts->remote->rollback.is_confirmed) {
        buffer_append(&revert->current, now->value.data, now->value.bytes);
    }
    reverts->held_bytes += revert->current.bytes;
    reverts->growth_bytes += revert->growth_bytes;
    reverts->part_count += parts;
    reverts->bytes += bytes;
    return true;
}

void reverts_clear(struct reverts *reverts)
{
    while (reverts->count > 0) {
        consens_request_destroy(&reverts->items[--reverts->count].write);
        buffer_fini(&reverts->items[reverts->count].current);
    }
    reverts->part_count = 0;
    reverts->bytes = reverts->held_bytes = 0;
    reverts->growth_bytes = 0;
}

/* Lists the items to write whose action is in this range, and returns their number. */
static uint32_t select_items(struct reverts *reverts,
                             enum revert_action first,
                             enum revert_action last,
                             struct revert **out_items)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < reverts->count; i++) {
        struct revert *item = &reverts->items[i];
        if (item->action >= first && item->action <= last && item->written == 0 &&
            (!reverts->only_frees || item->growth_bytes < 0)) {
            out_items[count++] = item;
        }
    }
    return count;
}

/* Destroys the request. */
static consens_future_t *send_request(const struct reverts *reverts,
                                      consens_request_t *request)
{
    (void)remote_set_options(reverts->remote, request);
    return remote_send(reverts->client, request);
}

/* Returns the exit code. It clears the progress line first, which would garble an error message. */
static int check_answer(const struct reverts *reverts,
                        const struct consens_answer *answer)
{
    if (answer->code != CONSENS_OK) {
        console_clear_progress();
    }
    return remote_check(reverts->remote, answer);
}

/* ---- owners ---- */

/*
 * Returns the range to search for owned keys: all keys, or only the command's range if the caller
 * is confined. `end` is storage for the result.
 */
static struct consens_range find_scope(const struct reverts *reverts,
                                       uint8_t end[LIMIT_KEY_BYTES])
{
    const char *prefix = reverts->is_confined ? reverts->remote->arguments.values[0] : "";
    const char *given = reverts->is_confined ? reverts->remote->values[OPTION_END] : NULL;
    size_t bytes = strnlen(prefix, LIMIT_KEY_BYTES);
    struct consens_range scope = {prefix, larger(bytes, 1), "", 1};
    bytes = text_end_prefix(memcpy(end, prefix, bytes), bytes);
    if (given != NULL) {
        scope.end = given;
        scope.end_bytes = strlen(given);
    } else if (bytes > 0) {
        scope.end = end;
        scope.end_bytes = bytes;
    }
    return scope;
}

/* Adds a read that lists one key of this owner, which suffices to show that a deletion cascades. */
static void
add_owned_list(consens_request_t *txn, struct consens_range scope, struct cs_view owner)
{
    consens_request_t *list = consens_request_list(scope.key, scope.key_bytes);
    consens_request_set_end(list, scope.end, scope.end_bytes);
    consens_request_set_owned_by(list, owner.data, owner.bytes);
    consens_request_set_keys_only(list);
    consens_request_set_limit(list, 1);
    consens_txn_then(txn, list);
    consens_request_destroy(&list);
}

/*
 * A confined caller cannot list all owned keys, but a key that owns others cannot get an owner.
 * This transaction tries that, and fails with NO_OWNER if there is such a key. It is never applied,
 * because its last key must both be missing and exist.
 */
static void add_trial(const struct reverts *reverts,
                      consens_request_t *txn,
                      struct revert *const *items,
                      uint32_t count)
{
    static const char SUFFIX[] = "\0rollback";
    struct cs_buffer owner = {0};
    text_append(&owner, reverts->remote->arguments.values[0]);
    buffer_append(&owner, SUFFIX, sizeof SUFFIX);
    consens_txn_if(txn, CONSENS_KEY_VERSION, owner.data, owner.bytes, CONSENS_EQUAL, 0);
    for (uint32_t i = 0; i <= count; i++) {
        const struct cs_view key = i < count ? key_of(items[i]) : view_of_buffer(&owner);
        consens_request_t *put = consens_request_put(key.data, key.bytes, "", 0);
        if (i < count) {
            consens_request_set_owner(put, owner.data, owner.bytes);
        } else {
            consens_request_set_must_exist(put);
        }
        consens_txn_then(txn, put);
        consens_request_destroy(&put);
    }
    buffer_fini(&owner);
}

/*
 * Marks those of the deletions as skipped whose keys own others. CLI_CONTINUE: ask again for fewer
 * keys, because the refusal does not say which key caused it, or the caller has proved to be
 * confined.
 */
static int
ask_for_owners(struct reverts *reverts, struct revert *const *items, uint32_t count)
{
    uint8_t end[LIMIT_KEY_BYTES];
    const struct consens_range scope = find_scope(reverts, end);
    const bool is_trial = reverts->is_confined && reverts->remote->rollback.is_confirmed;
    consens_request_t *txn = consens_request_txn();
    if (is_trial) {
        add_trial(reverts, txn, items, count);
    }
    for (uint32_t i = 0; i < count && !is_trial; i++) {
        add_owned_list(txn, scope, key_of(items[i]));
    }
    consens_future_t *future = send_request(reverts, txn);
    const struct consens_answer *answer = consens_future_get(future);
    const bool has_owner =
        answer->code == CONSENS_NO_OWNER || answer->code == CONSENS_TOO_MANY;
    int code = CLI_OK;
    if (answer->code == CONSENS_FORBIDDEN && !reverts->is_confined) {
        reverts->is_confined = true;
        code = CLI_CONTINUE;
    } else if (has_owner && count > 1) {
        code = CLI_CONTINUE;
    } else if (has_owner) {
        items[0]->action = REVERT_SKIP_OWNING;
    } else if (answer->code != CONSENS_NO_KEY) {
        code = check_answer(reverts, answer);
    }
    for (uint32_t i = 0; i < answer->result_count && i < count; i++) {
        if (answer->results[i]->item_count > 0 || answer->results[i]->is_dropped) {
            items[i]->action = REVERT_SKIP_OWNING;
        }
    }
    consens_future_destroy(&future);
    return code;
}

/* Checks all deletions, in groups: halving a refused group isolates an owner in few requests. */
int reverts_skip_owners(struct reverts *reverts)
{
    struct revert *items[REVERTS_PARTS_MAX];
    const uint32_t count = select_items(reverts, REVERT_DELETE, REVERT_DELETE, items);
    for (uint32_t from = 0, step = count; from < count;) {
        step = (uint32_t)smaller(step, count - from);
        const int code = ask_for_owners(reverts, items + from, step);
        if (code != CLI_OK && code != CLI_CONTINUE) {
            return code;
        }
        from += code == CLI_OK ? step : 0;
        step = code == CLI_OK ? 2 * step : (step + 1) / 2;
    }
    return CLI_OK;
}

/* ---- writing ---- */

struct attempt { // the conditions of the writes come first, and the guards' follow
    struct revert *writes[REVERTS_PARTS_MAX];
    struct revert *deletions[REVERTS_PARTS_MAX];
    uint32_t write_count;
    uint32_t deletion_count;
    uint32_t guard_count;
};

/*
 * Makes the writes conditional on each key's compared revision, on the guards and on the fencing
 * tokens. A key keeps its revision when it becomes an owner, so the guards must scan the other
 * keys.
 */
static consens_request_t *build_txn(const struct reverts *reverts,
                                    struct attempt *attempt)
{
    uint8_t end[LIMIT_KEY_BYTES];
    const struct consens_range scope = find_scope(reverts, end);
    consens_request_t *txn = consens_request_txn();
    for (uint32_t i = 0; i < attempt->write_count; i++) {
        const struct cs_view key = key_of(attempt->writes[i]);
        consens_txn_if(txn, CONSENS_KEY_REVISION, key.data, key.bytes, CONSENS_EQUAL,
                       attempt->writes[i]->revision);
    }
    for (uint32_t i = 0; i < attempt->deletion_count; i++) {
        const struct cs_view key = key_of(attempt->deletions[i]);
        if (reverts->guard == CASCADE_REPORTED) {
            add_owned_list(txn, scope, key);
        } else if (reverts->guard == CASCADE_EACH_KEY) {
            consens_txn_if_range_bytes(txn, CONSENS_KEY_OWNER, &scope, CONSENS_UNEQUAL,
                                       key.data, key.bytes);
        } else if (i == 0) {
            consens_txn_if_range_bytes(txn, CONSENS_KEY_OWNER, &scope, CONSENS_EQUAL, "",
                                       0);
        }
    }
    attempt->guard_count = txn->condition_count - attempt->write_count;
    for (uint32_t i = 0; i < attempt->write_count; i++) {
        consens_txn_then(txn, attempt->writes[i]->write);
    }
    const struct remote fenced = {.values[OPTION_FENCE] = reverts->fence};
    fencing_add_outer(reverts->fence, txn);
    (void)remote_set_options(&fenced, txn);
    return txn;
}

/*
 * Prepares the retry of a refused transaction. It skips the keys whose conditions have failed, or
 * changes the guard: from "no key has an owner" to one condition for each deletion, or to a mere
 * report if the node refuses such scans. False: the response is final.
 */
static bool adapt(struct reverts *reverts,
                  const struct attempt *attempt,
                  const struct consens_answer *answer)
{
    if (answer->code == CONSENS_TOO_MANY && attempt->guard_count > 0) {
        reverts->guard = CASCADE_REPORTED;
        return true;
    }
    bool has_changed = false;
    const uint32_t count = answer->code == CONSENS_PRECONDITION_FAILED
                               ? attempt->write_count + attempt->guard_count
                               : 0;
    for (uint32_t i = 0; i < count && i < answer->result_count; i++) {
        if (answer->results[i]->code != CONSENS_PRECONDITION_FAILED) {
            continue;
        }
        if (i < attempt->write_count) {
            attempt->writes[i]->action = REVERT_SKIP_CHANGED;
        } else if (has_changed) {
            break; // a guard also fails if all keys are gone
        } else if (reverts->guard == CASCADE_NO_OWNERS) {
            reverts->guard = CASCADE_EACH_KEY;
        } else if (i - attempt->write_count < attempt->deletion_count) {
            attempt->deletions[i - attempt->write_count]->action = REVERT_SKIP_OWNING;
        }
        has_changed = true;
    }
    return has_changed;
}

/* Without guards, a cascade can only be detected afterwards. This tells the user what was lost. */
static void report_cascades(struct reverts *reverts, const struct consens_answer *answer)
{
    for (uint32_t i = 0; i < answer->result_count; i++) {
        if (answer->results[i]->item_count > 0) {
            const struct consens_item *owned = answer->results[i]->items[0];
            reverts->has_cascaded = true;
            console_clear_progress();
            log_message("consens %s: \"%.1024s\" became an owner just before revision "
                        "%llu deleted it, and its keys went with it, such as "
                        "\"%.1024s\". See going-back.md",
                        reverts->remote->command, (const char *)owned->owner,
                        (unsigned long long)answer->revision, (const char *)owned->key);
        }
    }
}

/*
 * Retries until the transaction succeeds or fails for good. The loop ends, because each attempt has
 * fewer keys or the next kind of guard.
 */
int reverts_write(struct reverts *reverts)
{
    struct attempt attempt = {0};
    bool is_pending = true;
    int code = CLI_OK;
    while (is_pending && (code = reverts_skip_owners(reverts)) == CLI_OK) {
        attempt.write_count =
            select_items(reverts, REVERT_CREATE, REVERT_DELETE, attempt.writes);
        attempt.deletion_count =
            select_items(reverts, REVERT_DELETE, REVERT_DELETE, attempt.deletions);
        if (attempt.write_count == 0) {
            break;
        }
        const bool can_free = reverts->may_split && attempt.writes[0]->growth_bytes < 0;
        consens_request_t *txn = build_txn(reverts, &attempt);
        txn->fails_if_full = can_free;
        consens_future_t *future = send_request(reverts, txn);
        const struct consens_answer *answer = consens_future_get(future);
        is_pending = adapt(reverts, &attempt, answer);
        const bool is_full =
            answer->code == CONSENS_MEMORY_FULL || answer->code == CONSENS_DISK_FULL;
        if (is_full && can_free) {
            code = CLI_CONTINUE;
        } else if (!is_pending && (code = check_answer(reverts, answer)) == CLI_OK) {
            reverts->revision = answer->revision;
            for (uint32_t i = 0; i < attempt.write_count; i++) {
                attempt.writes[i]->written = answer->revision;
            }
            report_cascades(reverts, answer);
        }
        consens_future_destroy(&future);
    }
    return code;
}
