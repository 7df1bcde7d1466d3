#include "engine/service/pending/postponed.h"

#include "base/alloc.h"
#include "base/extremes.h"
#include "base/limits/memory.h"
#include "engine/replica/inspect.h"
#include "engine/service/access/callers.h"
#include "protocol/wire/password.h"

#include <stdlib.h>

static const struct limits {
    uint32_t count;
    size_t bytes;
    uint64_t wait_ms;
} LIMITS[POSTPONED_REASONS] = {
    [POSTPONED_FOR_ETCD] = {POSTPONED_ETCD_MAX, POSTPONED_ETCD_BYTES_MAX, UINT64_MAX},
    [POSTPONED_FOR_PASSWORD] = {POSTPONED_PASSWORDS_MAX, POSTPONED_CREDENTIAL_BYTES_MAX,
                                UINT64_MAX},
    [POSTPONED_FOR_CREDENTIAL] = {POSTPONED_CREDENTIAL_MAX,
                                  POSTPONED_CREDENTIAL_BYTES_MAX, SERVICE_UNDECIDED_MS},
    [POSTPONED_FOR_LOGIN] = {POSTPONED_ACCOUNTS_MAX, POSTPONED_CREDENTIAL_BYTES_MAX,
                             UINT64_MAX},
    [POSTPONED_FOR_RIGHTS] = {POSTPONED_ACCOUNTS_MAX, POSTPONED_CREDENTIAL_BYTES_MAX,
                              UINT64_MAX},
    [POSTPONED_FOR_ORDER] = {POSTPONED_ORDERS_MAX, POSTPONED_CREDENTIAL_BYTES_MAX,
                             UINT64_MAX},
};

void postponed_init(struct postponed *postponed, struct wait_index *index)
{
    postponed->index = index;
    for (uint32_t reason = 0; reason < POSTPONED_REASONS; reason++) {
        TAILQ_INIT(&postponed->lists[reason].requests);
    }
}

/* A request's views are valid only during its call, so the copy gets their bytes, in one block. */
static struct postponed_request *copy_request(const struct request *request)
{
    struct request copy = *request;
    struct cs_view *const views[] = {
        &copy.command.op.key,
        &copy.command.op.value,
        &copy.command.op.owner,
        &copy.command.branches,
        &copy.command.fence,
        &copy.command.once,
        &copy.command.op.listing.after,
        &copy.command.op.listing.owner,
        &copy.command.op.end,
        &copy.undoing.state,
        &copy.caller.credential,
        &copy.caller.address,
    };
    size_t bytes = 0;
    for (size_t i = 0; i < sizeof views / sizeof views[0]; i++) {
        bytes += views[i]->bytes;
    }
    struct postponed_request *added = alloc_zeroed(1, sizeof *added + bytes);
    for (size_t i = 0; i < sizeof views / sizeof views[0]; i++) {
        store_view(added->data + added->bytes, *views[i]);
        views[i]->data = added->data + added->bytes;
        added->bytes += views[i]->bytes;
    }
    added->request = copy;
    return added;
}

/* Unchecked passwords count by the name that they claim, and so apart from all other requests. */
static struct limit_claim claim_of(const struct postponed *postponed,
                                   enum postponed_reason reason,
                                   const struct caller *caller)
{
    struct identity identity;
    struct cs_view password = {};
    struct limit_claim claim = {
        RESOURCE_POSTPONED,
        callers_identify(callers_find(postponed->callers, caller, &identity), caller),
        .used = postponed->lists[reason].count, .capacity = LIMITS[reason].count};
    if (reason == POSTPONED_FOR_PASSWORD) {
        claim.resource = RESOURCE_PASSWORD_REQUESTS;
        claim.caller.user =
            caller_user_of(password_unpack(caller->credential, &password));
    }
    return claim;
}

/*
 * Keeps a copy within the limits of its reason and its caller's share of them, so that one caller
 * cannot shut out the others. A large request counts as several places. NULL: there is no room.
 */
struct postponed_request *postponed_add(struct postponed *postponed,
                                        enum postponed_reason reason,
                                        uint64_t client,
                                        const struct request *request)
{
    const struct limits *limits = &LIMITS[reason];
    struct postponed_list *list = &postponed->lists[reason];
    uint64_t *counted_bytes = &postponed->counted_bytes;
    struct limit_claim claim = claim_of(postponed, reason, &request->caller);
    const size_t place_bytes = limits->bytes / limits->count + 1;
    if (!limit_allows(&claim)) { // a flood must not cost a copy of each request
        (void)limit_count_refusal(claim.resource);
        return nullptr;
    }
    struct postponed_request *copy = copy_request(request);
    claim.amount = 1 + copy->bytes / place_bytes;
    claim.used = larger(claim.used, (list->bytes + copy->bytes) / place_bytes);
    if (!memory_allows_request(counted_bytes, *counted_bytes, copy->bytes) ||
        !limit_take(&claim, &copy->share)) {
        (void)limit_count_refusal(claim.resource);
        free(copy);
        return nullptr;
    }
    uint64_t wait_ms = request->timeout_ms;
    wait_ms = wait_ms < limits->wait_ms ? wait_ms : limits->wait_ms;
    copy->reason = reason;
    copy->client = client;
    copy->arrival_ms = replica_now_ms(postponed->callers->replica);
    wait_index_add(postponed->index, &copy->entry, WAIT_POSTPONED, copy,
                   (struct request_name){client, request->ticket});
    wait_index_schedule(postponed->index, &copy->entry, copy->arrival_ms + wait_ms);
    TAILQ_INSERT_TAIL(&list->requests, copy, links);
    list->count++;
    list->bytes += copy->bytes;
    memory_count(MEMORY_TRANSFERS, counted_bytes,
                 *counted_bytes + sizeof *copy + copy->bytes);
    return copy;
}

/* The only way out, so the copy's share and memory are returned however its request ends. */
void postponed_remove(struct postponed *postponed, struct postponed_request *copy)
{
    struct postponed_list *list = &postponed->lists[copy->reason];
    TAILQ_REMOVE(&list->requests, copy, links);
    wait_index_remove(postponed->index, &copy->entry);
    limit_return(&copy->share);
    list->count--;
    list->bytes -= copy->bytes;
    memory_count(MEMORY_TRANSFERS, &postponed->counted_bytes,
                 postponed->counted_bytes - sizeof *copy - copy->bytes);
    free(copy);
}

struct postponed_request *postponed_next(const struct postponed *postponed,
                                         const struct postponed_request *copy)
{
    struct postponed_request *next = copy != nullptr ? TAILQ_NEXT(copy, links) : nullptr;
    uint32_t reason = copy != nullptr ? copy->reason + 1 : 0;
    for (; next == nullptr && reason < POSTPONED_REASONS; reason++) {
        next = TAILQ_FIRST(&postponed->lists[reason].requests);
    }
    return next;
}
