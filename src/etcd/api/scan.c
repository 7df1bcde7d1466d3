/*
 * scan.c - reads the ranges of a call page by page, all at one revision, which the engine pins
 * meanwhile. A range of several pages is only measured here, and range_sender.c sends it.
 */
#include "etcd/api/scan.h"

#include "base/clock.h"
#include "base/limits/memory.h"
#include "base/limits/resources.h"

#include <inttypes.h>

enum {
    MIB = 1024 * 1024,
    RESTARTS_MAX = 3,
    KEPT_BYTES_MAX =
        LIMIT_LIST_BYTES, // of a txn's ranges; further ones are only measured
    // A large range holds about one page, however slow its reader. Many get smaller pages.
    ALL_PAGES_BYTES = 16 * MIB,
    PAGE_BYTES_MIN = 32 * 1024,
};

/* Divides the memory for pages among the running scans, so that many slow readers fit. */
uint32_t scan_page_bytes(const struct etcd_call *call)
{
    uint64_t room_bytes = memory_room(MEMORY_TRANSFERS) / 4;
    uint64_t bytes = (room_bytes < ALL_PAGES_BYTES ? room_bytes : ALL_PAGES_BYTES) /
                     atomic_load(&call->etcd->scan_count);
    return bytes < PAGE_BYTES_MIN     ? PAGE_BYTES_MIN
           : bytes > LIMIT_LIST_BYTES ? LIMIT_LIST_BYTES
                                      : (uint32_t)bytes;
}

/* Also unpins the revision, so that the engine may drop its history. */
void scan_fini(struct etcd_call *call, struct scan *scan)
{
    for (size_t i = 0; i < scan->range_response_count; i++) {
        range_response_fini(&scan->range_responses[i]);
    }
    if (scan->step.id != 0) {
        struct request request = {.command.op.number = OP_CANCEL,
                                  .caller.scan.id = scan->step.id};
        call_tell(call, &request);
        (void)atomic_fetch_sub(&call->etcd->scan_count, 1);
    }
    scan->range_response_count = 0;
    scan->step = (struct scan_step){};
    scan->other_bytes = 0;
    scan->other_late_bytes = 0;
}

/* ---- memory ---- */

static void await_memory(struct etcd_call *call, void *context)
{
    struct scan *scan = context;
    if (call_try_hold(call, scan->reserved_bytes)) {
        scan->restart(call);
    } else if (clock_now_ms() >= scan->wait_until_ms) {
        (void)limit_count_refusal(RESOURCE_TRANSFERS);
        call_end(call, FAILURE_OVERLOADED);
    } else {
        call_pause(call, await_memory, scan);
    }
}

/*
 * Charges `bytes` to the budget. False: the call has ended, or will begin again. It frees all
 * before it waits, because calls that each kept a part could deadlock. It then reserves twice as
 * much, so few waits follow.
 */
static bool hold(struct etcd_call *call, struct scan *scan, uint64_t bytes)
{
    if (call_try_hold(call,
                      bytes > scan->reserved_bytes ? bytes : scan->reserved_bytes)) {
        return true;
    }
    uint64_t bytes_max = call_hold_max();
    if (bytes > bytes_max) {
        call_fail(call, ETCD_FAILED_PRECONDITION,
                  "consens: sorting this range takes more than the %" PRIu64
                  " MiB of memory that the node can spare. Set `limit`, read the keys in "
                  "ascending order, or raise server/limits/memory",
                  bytes_max / MIB);
        return false;
    }
    scan_fini(call, scan);
    (void)call_try_hold(call, 0);
    scan->reserved_bytes = bytes < bytes_max / 2 ? 2 * bytes : bytes_max;
    if (scan->wait_until_ms == 0) {
        scan->wait_until_ms = clock_now_ms() + SCAN_WAIT_MS;
    }
    call_pause(call, await_memory, scan);
    return false;
}

/* Keeps a complete range of a txn while the next ones are read. False: do not go on. */
bool scan_keep(struct etcd_call *call, struct scan *scan)
{
    range_response_keep(scan->range_response);
    scan->other_bytes += range_response_bytes(scan->range_response);
    scan->other_late_bytes += scan->range_response->late_bytes;
    return hold(call, scan, scan->other_bytes);
}

/* ---- pages ---- */

/* Returns the step with which a request pins this revision, and all later ones, in the engine. */
struct scan_step scan_hold(struct etcd_call *call, struct scan *scan, uint64_t revision)
{
    struct scan_step *step = &scan->step;
    if (step->id == 0) {
        step->id = atomic_fetch_add(&call->etcd->last_scan_id, 1) + 1;
        step->revision = revision;
        (void)atomic_fetch_add(&call->etcd->scan_count, 1);
    }
    step->revision = revision < step->revision ? revision : step->revision;
    return *step;
}

/* From now on the range is only measured, and the engine keeps its revision. */
static void defer(struct etcd_call *call, struct scan *scan)
{
    range_response_defer(scan->range_response, call->sink->format);
    (void)scan_hold(call, scan, scan->revision);
}

static struct request request_of(const struct etcd_call *call,
                                 const struct scan *scan,
                                 struct operation operation)
{
    struct request request = {
        .command.op = operation,
        .consistency = scan->is_local ? REQUEST_LOCAL : REQUEST_LINEARIZABLE,
        .past.revision = scan->revision,
        .caller.scan = scan->step,
    };
    struct listing *listing = &request.command.op.listing;
    if (operation.number == OP_LIST && listing->limit == 0) {
        listing->limit = LIMIT_LIST_KEYS;
    }
    if (scan->step.id != 0) {
        request.caller.scan.page_bytes = scan_page_bytes(call);
    }
    return request;
}

/* A read of the second pass, at the revision at which the range was measured. */
void scan_ask_again(struct etcd_call *call,
                    const struct scan *scan,
                    struct operation operation,
                    call_callback *callback,
                    void *context)
{
    struct request request = request_of(call, scan, operation);
    request.past.revision = scan->range_response->revision;
    request.caller.scan.flags = SCAN_HAS_BEGUN;
    (void)call_ask(call, &request, callback, context);
}

static void ask_page(struct etcd_call *call, struct scan *scan, struct cs_view after);

/* The history has lost the revision. The client has named none, so a newer one will do. */
static void restart(struct etcd_call *call, struct scan *scan)
{
    if (scan->restart_count++ < RESTARTS_MAX) {
        scan_fini(call, scan);
        scan->restart(call);
    } else {
        call_end(call, SCAN_FAILURE_LOST);
    }
}

/* The first page fixes the revision, so later ones are local reads and need no quorum. */
static void
take_page(struct etcd_call *call, void *context, const struct response *response)
{
    struct scan *scan = context;
    struct range_response *range_response = scan->range_response;
    if (response->result.status == CS_CHANGES_LOST &&
        range_response->request->revision <= 0) {
        restart(call, scan);
        return;
    }
    if (!call_check(call, response)) {
        return;
    }
    if (range_response->visited_count == 0) {
        scan->header_revision = call->header.revision;
        scan->revision = scan->revision != 0 ? scan->revision : response->revision;
        scan->is_local = true;
        range_response->revision = scan->revision;
    }
    struct key_result result = response->result;
    struct cs_view last_key;
    result.items = result.value;
    range_response_add(range_response, &result, &last_key);
    if (!response->has_more || range_response_is_complete(range_response)) {
        scan->finish(call);
        return;
    }
    defer(call, scan);
    range_response_keep(range_response);
    uint64_t bytes = range_response_bytes(range_response) +
                     range_response_scratch_bytes(range_response);
    if (hold(call, scan, scan->other_bytes + bytes)) {
        ask_page(call, scan, last_key);
    }
}

static void ask_page(struct etcd_call *call, struct scan *scan, struct cs_view after)
{
    const struct range_response *range_response = scan->range_response;
    struct operation operation = range_response_operation(range_response);
    uint64_t last_count =
        after.bytes == 0 ? range_response_last_count(range_response) : 0;
    operation.listing.after = after;
    if (last_count > 0) {
        operation.listing.limit = last_count;
        operation.listing.counts = true;
    }
    scan->step.rest_bytes = scan->other_late_bytes + range_response->late_bytes;
    struct request request = request_of(call, scan, operation);
    bool has_begun = after.bytes > 0 || range_response->request->revision <= 0;
    request.caller.scan.flags =
        (has_begun ? SCAN_HAS_BEGUN : 0) | (last_count > 0 ? SCAN_WANTS_LAST : 0) |
        (range_response_omits_values(range_response) ? SCAN_OMITS_VALUES : 0);
    (void)call_ask(call, &request, take_page, scan);
}

/* Once a txn's earlier ranges fill a page, even a small range is deferred, to bound the memory. */
void scan_begin(struct etcd_call *call, struct scan *scan)
{
    if (scan->other_bytes > KEPT_BYTES_MAX) {
        defer(call, scan);
    }
    ask_page(call, scan, view_of(nullptr, 0));
}
