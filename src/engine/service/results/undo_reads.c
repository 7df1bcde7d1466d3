#include "engine/service/results/undo_reads.h"

#include "base/extremes.h"
#include "engine/kv/history/history.h"
#include "engine/kv/undo/plan.h"
#include "engine/service/results/history_misses.h"

#include <inttypes.h>

uint64_t undo_reads_since(const struct state_read *read)
{
    return read->undoing.has_back_to ? read->undoing.back_to
                                     : minus(read->past.revision, 1);
}

static enum cs_status check_options(const struct state_read *read,
                                    struct undo_page *out_backup,
                                    struct error *why)
{
    const struct undoing *undoing = &read->undoing;
    const uint64_t revision = read->past.revision;
    if ((revision > 0 || undoing->has_back_to) == (undoing->state.bytes > 0)) {
        (void)error_set(why, "name the write to undo with revision=N, or the state to "
                             "return to with back-to=N (back_to or state in the client "
                             "protocol)");
    } else if (revision > 0 && undo_reads_since(read) >= revision) {
        (void)error_set(why, "back-to must precede revision");
    } else if (undoing->state.bytes > 0 &&
               !undo_page_unpack(undoing->state, out_backup)) {
        (void)error_set(why, "state is not a page of at most %d keys",
                        2 * UNDO_PAGE_KEYS);
    } else {
        return CS_OK;
    }
    return CS_MALFORMED;
}

static enum cs_status check_revisions(const struct kv *kv,
                                      const struct undo_query *query,
                                      struct error *why,
                                      struct response *response)
{
    const uint64_t newest = larger(larger(query->since, query->until), query->as_of);
    const uint64_t oldest = history_oldest_readable(kv_history(kv));
    if (newest > kv_revision(kv)) {
        (void)error_set(
            why, "revision %" PRIu64 " is in the future: the cluster is at %" PRIu64,
            newest, kv_revision(kv));
        return CS_FUTURE_REVISION;
    }
    const uint64_t named[] = {query->until, query->as_of,
                              query->backup == nullptr ? query->since : 0};
    for (size_t i = 0; i < sizeof named / sizeof *named; i++) {
        if (history_is_skipped(kv_history(kv), named[i])) {
            response->oldest_revision = kv_history(kv)->jump_end;
            return history_misses_refuse_skipped(kv, named[i], why);
        }
    }
    if (query->backup == nullptr && query->since < oldest) {
        response->oldest_revision = oldest;
        (void)error_set(why,
                        "this node's history cannot go back to revision %" PRIu64
                        ": it begins at %" PRIu64 ". Try another node, or a backup",
                        query->since, oldest);
        return CS_CHANGES_LOST;
    }
    if (query->as_of < query->since) {
        (void)error_set(why, "as-of must not precede the revision to go back to");
        return CS_MALFORMED;
    }
    return CS_OK;
}

bool undo_reads_serve(const struct replica *replica,
                      const struct state_read *read,
                      struct read_memory *memory,
                      uint64_t *work,
                      struct response *response)
{
    const struct kv *kv = replica_state(replica);
    const struct undoing *undoing = &read->undoing;
    struct undo_page backup;
    const struct undo_query query = {
        .range = {read->op.key, read->op.end},
        .after = read->op.listing.after,
        .since = undo_reads_since(read),
        .until = read->past.revision > 0 ? read->past.revision : kv_revision(kv),
        // cppcheck-suppress uninitvar ; only its address is taken
        .backup = undoing->state.bytes > 0 ? &backup : nullptr,
        .as_of = undoing->has_as_of ? undoing->as_of : kv_revision(kv),
        .user = read->user,
        .time_ms = replica_age_ms(replica, 0),
        .is_confirmed = undoing->is_confirmed,
        .only_frees = undoing->only_frees};
    enum cs_status status = check_options(read, &backup, &memory->message);
    if (status == CS_OK) {
        status = check_revisions(kv, &query, &memory->message, response);
    }
    response->revision = kv_revision(kv);
    response->result.status = status;
    if (status != CS_OK) {
        response->detail = view_of_text(memory->message.text);
        return true;
    }
    const bool is_done = undo_plan(kv, &query, &memory->page, &response->has_more, work);
    response->result.value = view_of_buffer(&memory->page);
    return is_done;
}
