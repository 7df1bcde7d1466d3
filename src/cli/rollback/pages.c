#include "cli/rollback/pages.h"

#include "base/log.h"
#include "cli/console.h"
#include "cli/remote/fencing.h"
#include "cli/remote/hints.h"
#include "client/request.h"
#include "protocol/api/kubernetes.h"

struct cursor {
    struct cs_buffer after;
    consens_future_t *future; // holds the page
    struct undo_page page;
};

struct key_range undo_pages_range(const struct undo_pages *pages)
{
    return (struct key_range){view_of_text(pages->remote->arguments.values[0]),
                              view_of_text(pages->remote->values[OPTION_END])};
}

int undo_pages_open(struct undo_pages *pages,
                    struct remote *remote,
                    const struct remote *given,
                    char **prefix)
{
    const struct value_rule rule = {.type = VALUE_COUNT, .max = INT64_MAX};
    *remote = (struct remote){.command = given->command,
                              .target = given->target,
                              .is_json = given->is_json,
                              .is_forced = given->is_forced,
                              .values[OPTION_END] = given->values[OPTION_END],
                              .values[OPTION_TIMEOUT] = given->values[OPTION_TIMEOUT],
                              .flags[OPTION_PARTIAL] = given->flags[OPTION_PARTIAL],
                              .flags[OPTION_ALL] = given->flags[OPTION_ALL],
                              .own = given->own,
                              .arguments = {1, prefix}};
    pages->remote = remote;
    pages->fence = given->values[OPTION_FENCE];
    pages->undoing.has_as_of = given->values[OPTION_AS_OF] != nullptr;
    consens_request_t *txn = consens_request_txn();
    const bool is_valid =
        remote_set_options(given, txn) &&
        remote_read_number(given, OPTION_AS_OF, rule, &pages->undoing.as_of) &&
        remote_check_prefix(remote, *prefix);
    consens_request_destroy(&txn);
    return is_valid ? cluster_query_open(remote, &pages->query) : CLI_USAGE;
}

/* ---- fetching ---- */

static consens_request_t *request_page(const struct undo_pages *pages,
                                       struct cs_view after)
{
    const struct key_range range = undo_pages_range(pages);
    consens_request_t *request =
        request_of(OP_UNDO, range.key.data, range.key.bytes, nullptr, 0);
    request->base.undoing = pages->undoing;
    request->base.past.revision = pages->revision;
    (void)remote_set_options(pages->remote, request);
    request_set_option(request, OPTION_AFTER, (struct option_value){.text = after});
    struct cs_buffer part = {};
    if (pages->backup.kv != nullptr) {
        (void)backup_part_pack(&part, &pages->backup, pages->cluster, range, after);
    } else if (pages->has_state) {
        backup_part_pack_items(&part, pages->state, after);
    }
    if (part.bytes > 0) {
        request_set_option(request, OPTION_STATE,
                           (struct option_value){.text = view_of_buffer(&part)});
    }
    buffer_fini(&part);
    return request;
}

static bool is_final(const struct consens_answer *answer)
{
    return answer->code != CONSENS_CHANGES_LOST && !answer->is_retryable;
}

/* It clears the progress line first, which would garble an error message. */
static int check_answer(const struct undo_pages *pages,
                        const struct consens_answer *answer)
{
    if (answer->code != CONSENS_OK) {
        console_clear_progress();
    }
    const int code = remote_check(pages->remote, answer);
    if (answer->code == CONSENS_FORBIDDEN && undo_pages_range(pages).key.bytes == 0) {
        log_message("consens %s: a prefix limits this to the keys that you may use",
                    pages->remote->command);
    }
    return code;
}

/* Stays with the node that has the history, because that node keeps it for the next pages. */
static int fetch(struct undo_pages *pages, struct cursor *cursor)
{
    struct cluster_query *query = &pages->query;
    consens_request_t *request = request_page(pages, view_of_buffer(&cursor->after));
    const bool has_planner = pages->planner != nullptr;
    consens_future_destroy(&cursor->future);
    cursor->future = consens_send(has_planner ? pages->planner : query->client, request);
    const struct consens_answer *answer = consens_future_get(cursor->future);
    if (!is_final(answer) && (has_planner || !answer->is_retryable)) {
        pages->planner = cluster_query_ask(query, request, is_final, &cursor->future,
                                           &(struct endpoint){});
        answer = consens_future_get(cursor->future);
    }
    consens_request_destroy(&request);
    pages->last_code = answer->code;
    const int code = check_answer(pages, answer);
    if (code != CLI_OK) {
        return code;
    }
    if (!undo_page_unpack(view_of(answer->value, answer->value_bytes), &cursor->page)) {
        log_message(
            "consens %s: the node's response is malformed. Use the program of the "
            "cluster's release",
            pages->remote->command);
        return CLI_IO_ERROR;
    }
    pages->undoing.as_of = cursor->page.as_of;
    pages->undoing.has_as_of = true;
    return CLI_OK;
}

/* False: that was the last page. */
static bool advance(struct cursor *cursor)
{
    cursor->after.bytes = 0;
    buffer_append(&cursor->after, cursor->page.after.data, cursor->page.after.bytes);
    return cursor->page.has_more;
}

static void close_cursor(struct cursor *cursor)
{
    consens_future_destroy(&cursor->future);
    buffer_fini(&cursor->after);
}

/* Joins the pages while they fit into one transaction, however many keys were compared. */
static void add_to_whole(struct undo_pages *pages, const struct undo_page *page)
{
    struct undo_page *whole = &pages->whole;
    struct undo_change change;
    for (struct cs_view rest = page->changes;
         !whole->has_more && undo_change_take(&rest, &change);) {
        const bool may_join =
            kubernetes_may_join(&pages->has_object, change.current, change.write.value);
        change.current = view_of(nullptr, 0);
        undo_change_pack(&pages->changes, &change);
        pages->change_bytes += undo_change_bytes(&change);
        pages->change_count++;
        whole->has_more =
            !may_join || pages->change_count > UNDO_PAGE_KEYS ||
            (pages->change_count > 1 && pages->change_bytes > UNDO_PAGE_BYTES);
    }
    whole->changes = view_of_buffer(&pages->changes);
    whole->planned_at = whole->planned_at != 0 ? whole->planned_at : page->planned_at;
    whole->added_bytes += page->added_bytes;
    whole->removed_bytes += page->removed_bytes;
    whole->replaced_bytes += page->replaced_bytes;
    whole->room_bytes = page->room_bytes;
}

int undo_pages_preview(struct undo_pages *pages, undo_pages_visitor *visit, void *context)
{
    struct cursor cursor = {};
    int code = CLI_OK;
    while ((code = fetch(pages, &cursor)) == CLI_OK) {
        add_to_whole(pages, &cursor.page);
        if (visit != nullptr) {
            visit(context, &cursor.page);
        }
        if (!advance(&cursor)) {
            break;
        }
    }
    close_cursor(&cursor);
    return code;
}

/* ---- writing ---- */

/* The fencing tokens follow the page's own conditions. */
static bool is_outdated(const struct consens_answer *answer, uint32_t own_count)
{
    for (uint32_t i = own_count; i < answer->result_count; i++) {
        if (answer->results[i]->code == CONSENS_PRECONDITION_FAILED) {
            return false;
        }
    }
    return answer->code == CONSENS_PRECONDITION_FAILED ||
           answer->code == CONSENS_NO_OWNER || answer->code == CONSENS_NO_LEASE ||
           answer->code == CONSENS_LOCKED;
}

enum { FULL = UNDO_PAGES_OUTDATED + 1 }; // only for a transaction with fails_if_full

consens_request_t *undo_pages_make_txn(const struct undo_page *page)
{
    consens_request_t *txn = consens_request_txn();
    txn->condition_count = txn->operation_count = undo_page_to_txn(
        page, &txn->texts[REQUEST_CONDITIONS], &txn->texts[REQUEST_OPERATIONS]);
    txn->has_write = txn->compares_revision = true;
    return txn;
}

int undo_pages_send(struct undo_pages *pages, consens_request_t *txn, bool may_repeat)
{
    const uint32_t count = txn->condition_count;
    const bool may_free = txn->fails_if_full;
    if (txn->operation_count == 0) {
        consens_request_destroy(&txn);
        return CLI_OK;
    }
    fencing_add_outer(pages->fence, txn);
    (void)remote_set_options(&(struct remote){.values[OPTION_FENCE] = pages->fence}, txn);
    (void)remote_set_options(pages->remote, txn);
    consens_future_t *future = remote_send(pages->query.client, txn);
    const struct consens_answer *answer = consens_future_get(future);
    pages->last_code = answer->code;
    const bool is_full = answer->code == CONSENS_MEMORY_FULL ||
                         answer->code == CONSENS_DISK_FULL ||
                         answer->code == CONSENS_QUOTA_EXCEEDED;
    const int code = may_free && is_full ? FULL
                     : may_repeat && is_outdated(answer, count)
                         ? UNDO_PAGES_OUTDATED
                         : check_answer(pages, answer);
    if (is_full && code != FULL && pages->whole.removed_bytes > 0) {
        log_message("consens %s: the space that a change frees counts only afterwards. "
                    "If that would suffice, first delete the keys that it deletes",
                    pages->remote->command);
    }
    if (code == CLI_OK) {
        pages->first_written =
            pages->txn_count++ == 0 ? answer->revision : pages->first_written;
        pages->last_written = answer->revision;
    }
    consens_future_destroy(&future);
    return code;
}

static int write_page(struct undo_pages *pages,
                      const struct undo_page *page,
                      bool may_free,
                      bool may_repeat)
{
    consens_request_t *txn = undo_pages_make_txn(page);
    txn->fails_if_full = may_free;
    return undo_pages_send(pages, txn, may_repeat);
}

/* Writes the pages from the cursor on. After an error the cursor is at the page that has failed. */
static int write_from(struct undo_pages *pages,
                      struct cursor *cursor,
                      bool may_free,
                      struct rollback_report *report)
{
    int code = CLI_OK;
    for (int attempts = 1; (code = fetch(pages, cursor)) == CLI_OK; attempts++) {
        code = write_page(pages, &cursor->page, may_free, attempts < UNDO_ATTEMPTS);
        if (code == UNDO_PAGES_OUTDATED) {
            continue;
        }
        if (code == CLI_OK) {
            rollback_report_page(report, &cursor->page);
        }
        if (code != CLI_OK || !advance(cursor)) {
            break;
        }
        attempts = 0;
    }
    return code;
}

/*
 * The quota ignores the space that a transaction frees, so a full store first gets the writes that
 * free space. A change of one page stays atomic if it adds data, since the rest might not fit.
 */
int undo_pages_write(struct undo_pages *pages, struct rollback_report *report)
{
    const struct undo_page *whole = &pages->whole;
    const bool may_free = whole->removed_bytes > 0 &&
                          (whole->has_more || whole->added_bytes <= whole->removed_bytes);
    struct cursor cursor = {};
    int code =
        whole->has_more ? UNDO_PAGES_OUTDATED : write_page(pages, whole, may_free, true);
    pages->undoing.is_confirmed = true;
    if (code == CLI_OK) {
        rollback_report_page(report, whole);
    } else if (code == UNDO_PAGES_OUTDATED) {
        code = write_from(pages, &cursor, may_free, report);
    }
    if (code == FULL) {
        struct cursor freeing = {};
        pages->undoing.only_frees = true;
        code = write_from(pages, &freeing, false, report);
        pages->undoing.only_frees = false;
        code = code == CLI_OK ? write_from(pages, &cursor, false, report) : code;
        close_cursor(&freeing);
    }
    close_cursor(&cursor);
    return code;
}

/* Another client's write among the command's own would be reverted too, so that needs a preview. */
void undo_pages_print_way_back(const struct undo_pages *pages)
{
    const bool is_alone = pages->last_written - pages->first_written < pages->txn_count;
    if (pages->txn_count == 0 || pages->whole.replaced_bytes > pages->whole.room_bytes) {
        return;
    }
    log_message("consens %s: %s", pages->remote->command,
                is_alone ? "to take this back:"
                         : "to preview taking this back, with the writes that other "
                           "clients made meanwhile:");
    hints_print(pages->remote, (struct hint){.undone = pages->first_written,
                                             .last_undone = pages->last_written,
                                             .is_confirmed = is_alone});
}

void undo_pages_fini(struct undo_pages *pages)
{
    cluster_query_close(&pages->query);
    backup_fini(&pages->backup);
    buffer_fini(&pages->changes);
}
