/* walk.c - only a watch tells when a missing key was deleted, or what was written to a prefix. */
#include "cli/history/walk.h"

#include "base/alloc.h"
#include "base/clock.h"
#include "base/extremes.h"
#include "base/log.h"
#include "base/text.h"
#include "cli/remote/hints.h"
#include "cli/remote/local_time.h"
#include "cli/terminal/terminal.h"

#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

enum { DAY_S = 24 * 60 * 60 };

static bool has_time(const struct consens_answer *answer)
{
    return answer->time_s != 0;
}

consens_request_t *
walk_request_key(const struct history_walk *walk, uint32_t operation, uint64_t revision)
{
    consens_request_t *request =
        request_of(operation, walk->key.data, walk->key.bytes, nullptr, 0);
    request->base.past.revision = revision;
    (void)remote_set_options(walk->remote, request); // cli_run_history() has checked them
    if (operation == OP_LIST) {
        consens_request_set_limit(request, 1);
    }
    return request;
}

consens_future_t *
walk_read_key(const struct history_walk *walk, uint32_t operation, uint64_t revision)
{
    return remote_send(walk->query.client, walk_request_key(walk, operation, revision));
}

uint64_t walk_find_time(struct history_walk *walk, uint64_t revision)
{
    consens_request_t *request = walk_request_key(walk, OP_HEAD, revision);
    consens_future_t *future = consens_send(walk->query.client, request);
    if (!has_time(consens_future_get(future))) {
        (void)cluster_query_ask(&walk->query, request, has_time, &future,
                                &(struct endpoint){});
    }
    uint64_t time_s = consens_future_get(future)->time_s;
    consens_future_destroy(&future);
    consens_request_destroy(&request);
    return time_s;
}

static uint32_t probe_operation(const struct history_walk *walk)
{
    return history_options_of(walk->remote)->is_prefix ? OP_LIST : OP_HEAD;
}

/* Each node has a history of its own, so the client then keeps to the nodes that it knows. */
static uint64_t find_oldest(struct history_walk *walk)
{
    consens_client_set_discovery(walk->query.client, false);
    consens_future_t *future = walk_read_key(walk, probe_operation(walk), 1);
    const uint64_t oldest = larger(consens_future_get(future)->oldest_revision, 1);
    const char *detail = consens_future_get(future)->detail;
    walk->first = strstr(detail, RESPONSE_BEFORE_CLUSTER) != nullptr ? oldest : 0;
    consens_future_destroy(&future);
    return oldest;
}

int walk_choose_node(struct history_walk *walk, struct remote *remote)
{
    consens_future_t *future = walk_read_key(walk, probe_operation(walk), 0);
    const struct consens_answer *now = consens_future_get(future);
    int code = cluster_query_is_readable(now) ? CLI_OK : remote_check(remote, now);
    walk->cursor = now->revision;
    consens_future_destroy(&future);
    uint64_t oldest = code == CLI_OK ? find_oldest(walk) : 0;
    for (uint32_t i = 0; i < CONSENS_ENDPOINTS_MAX && oldest > larger(walk->first, 1);
         i++) {
        consens_request_t *request =
            walk_request_key(walk, probe_operation(walk), oldest - 1);
        const bool is_found =
            cluster_query_ask(&walk->query, request, cluster_query_is_readable, &future,
                              &remote->preferred);
        consens_future_destroy(&future);
        consens_request_destroy(&request);
        if (!is_found) {
            break;
        }
        consens_client_destroy(&walk->query.client);
        code = remote_connect(remote, &walk->query.client);
        oldest = code == CLI_OK ? find_oldest(walk) : 0;
    }
    return code;
}

void walk_close(struct history_walk *walk)
{
    walk_drop_writes(walk, 0);
    free(walk->writes);
    cluster_query_close(&walk->query);
}

/* ---- the search ---- */

struct window {                // the revisions after `low`, up to `high`
    struct history_walk *walk; // the watch's thread owns its writes during a replay
    uint64_t low;
    uint64_t high;
    // The replay is given up after so many more revisions with writes.
    uint64_t spare_count;
    atomic_uint_fast64_t event_count;
    atomic_bool is_over;
};

void walk_drop_writes(struct history_walk *walk, size_t kept_count)
{
    for (; walk->write_count > kept_count; walk->write_count--) {
        for (size_t i = 0; i < KEYS_SHOWN; i++) {
            buffer_fini(&walk->writes[walk->write_count - 1].keys[i]);
        }
    }
}

void walk_set_user(struct prefix_write *write, const char *user)
{
    (void)snprintf(write->user, sizeof write->user, "%s", user != nullptr ? user : "");
}

void walk_add_key(struct history_walk *walk,
                  const struct consens_item *item,
                  uint64_t revision)
{
    const char *event = items_name_event((enum change_reason)item->reason);
    size_t at = 0;
    for (size_t end = walk->write_count; at < end;) {
        const size_t middle = at + (end - at) / 2;
        if (walk->writes[middle].revision > revision) {
            at = middle + 1;
        } else {
            end = middle;
        }
    }
    if (at > walk->limit || revision > walk->cursor) {
        return;
    }
    struct prefix_write *write = &walk->writes[at];
    if (at == walk->write_count || write->revision != revision) {
        walk_drop_writes(walk, walk->limit);
        memmove(write + 1, write, (walk->write_count++ - at) * sizeof *write);
        *write = (struct prefix_write){.revision = revision, .event = event};
        walk_set_user(write, item->user);
    }
    write->event = strcmp(write->event, event) == 0 ? event : "mixed";
    if (write->key_count++ < KEYS_SHOWN) {
        buffer_append(&write->keys[write->key_count - 1], item->key, item->key_bytes);
    }
}

static void take_event(const struct consens_event *event, void *context)
{
    struct window *window = context;
    if (event->kind == CONSENS_EVENT_END || atomic_load(&window->is_over)) {
        return;
    }
    const bool has_more = ((const struct client_event *)event)->has_more;
    const uint64_t revision = event->revision + has_more;
    for (uint32_t i = 0; i < event->item_count && revision <= window->high; i++) {
        walk_add_key(window->walk, event->items[i], revision);
    }
    const bool is_complete = event->revision >= window->high;
    window->spare_count -= event->item_count > 0 && !has_more && !is_complete;
    (void)atomic_fetch_add(&window->event_count, 1);
    atomic_store(&window->is_over, is_complete || window->spare_count == 0);
}

/*
 * Adds the window's writes, by a watch that starts in the past. CLI_CONTINUE: the node has dropped
 * that start from its history meanwhile.
 */
static int replay(struct window *window)
{
    const struct history_walk *walk = window->walk;
    consens_request_t *request = walk_request_key(walk, OP_WATCH, 0);
    if (!history_options_of(walk->remote)->is_prefix) {
        consens_request_set_exact(request);
    }
    consens_request_set_every(request);
    consens_request_set_users(request);
    consens_request_set_keys_only(request);
    consens_request_set_since(request, window->low);
    consens_future_t *future =
        consens_watch(walk->query.client, request, take_event, window);
    uint64_t until_ms = clock_now_ms() + request->base.timeout_ms;
    int code = CLI_OK;
    while (code == CLI_OK && !atomic_load(&window->is_over)) {
        if (consens_future_wait(future, 1)) {
            const struct consens_answer *end = consens_future_get(future);
            code = end->code == CONSENS_CHANGES_LOST ? CLI_CONTINUE
                                                     : remote_check(walk->remote, end);
        } else if (atomic_exchange(&window->event_count, 0) > 0) {
            until_ms = clock_now_ms() + request->base.timeout_ms;
        } else if (clock_now_ms() >= until_ms) {
            log_message("consens %s: the search timed out; raise --timeout",
                        walk->remote->command);
            code = CLI_TIMED_OUT;
        }
    }
    consens_future_destroy(&future);
    consens_request_destroy(&request);
    return code;
}

/*
 * A watch runs only forward, so the search replays windows from the cursor backward. They grow
 * while they lack writes. A window with many more writes than needed is given up, and halved.
 *
 * A busy node drops its oldest changes meanwhile. So the retries leave out 1/64, 1/16, 1/4 and
 * finally all of the remaining revisions.
 */
int walk_collect(struct history_walk *walk)
{
    const uint64_t writes_max = walk->limit + 1;
    uint64_t high = walk->cursor;
    uint64_t span = writes_max;
    uint64_t crowded = 0; // the low end of the last window that was given up
    uint64_t share = 1;
    int code = CLI_OK;
    walk_drop_writes(walk, 0);
    walk->writes = walk->writes != nullptr
                       ? walk->writes
                       : alloc_zeroed(writes_max, sizeof *walk->writes);
    walk->oldest = larger(smaller(find_oldest(walk), high), walk->start);
    while (code == CLI_OK && high > walk->oldest && walk->write_count < writes_max) {
        const size_t known_count = walk->write_count;
        span = crowded == 0 ? span : larger(minus(high, crowded) / 2, writes_max);
        struct window window = {.walk = walk,
                                .low = larger(minus(high, span), walk->oldest),
                                .high = high,
                                .spare_count = writes_max + 1};
        code = replay(&window);
        if (code == CLI_CONTINUE && find_oldest(walk) <= window.low) {
            // An adoption has skipped that revision (M8), and nothing tells where the gap begins.
            window = (struct window){walk, walk->oldest, high, .spare_count = UINT64_MAX};
            code = replay(&window);
        }
        if (code == CLI_CONTINUE) {
            const uint64_t oldest = smaller(find_oldest(walk), high);
            walk->oldest =
                larger(walk->oldest, oldest + (high - oldest) * smaller(share, 64) / 64);
            share *= share < 64 ? 4 : 1;
            walk_drop_writes(walk, known_count);
            code = CLI_OK;
        } else if (window.spare_count == 0) {
            crowded = window.low;
            walk_drop_writes(walk, known_count);
        } else {
            high = window.low;
            span = smaller(span, UINT64_MAX / 4) * 4;
        }
    }
    return code;
}

/* ---- output ---- */

struct json walk_begin_line(struct history_walk *walk, const struct prefix_write *write)
{
    const struct timestamp time = local_time_format(write->time_s);
    struct json json = json_over(&walk->table.rows);
    if (walk->remote->is_json) {
        json_open_object(&json, nullptr);
        json_put_u64(&json, "revision", write->revision);
        json_put_text(&json, "time", write->time_s != 0 ? time.text : nullptr);
        json_put_text(&json, "event", write->event);
        if (write->user[0] != '\0') {
            json_put_bytes(&json, "user", view_of_text(write->user));
        }
    } else {
        text_format(&walk->table.rows, "%" PRIu64 "\t%s\t", write->revision,
                    write->time_s != 0 ? time.text : "unknown");
        if (walk->table.heading != nullptr) {
            const uint64_t age_s = minus(clock_wall_us() / 1000000, write->time_s);
            text_format(&walk->table.rows, "%s\t",
                        write->time_s != 0 ? terminal_duration(age_s * 1000).text : "-");
        }
        text_append(&walk->table.rows, write->event);
        if (walk->table.heading != nullptr ||
            history_options_of(walk->remote)->shows_users) {
            text_append(&walk->table.rows, "\t");
            items_put_user(&walk->table.rows, view_of_text(write->user));
        }
    }
    return json;
}

void walk_explain_backups(const struct history_walk *walk)
{
    hints_explain_backups(walk->remote, walk->since_s != 0
                                            ? walk->since_s
                                            : clock_wall_us() / 1000000 - DAY_S);
}
