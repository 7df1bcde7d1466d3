/*
 * hash.c - HashKV and Hash: a digest of all keys at one revision, as a Range would show them.
 *
 * It depends on neither the history nor the compaction mark. It reads the node's own state, one
 * page at a time, while the engine keeps the revision (scan.h). Nodes of different releases are
 * compared, so the digest of a state must never change.
 */
#include "base/check.h"
#include "base/digest.h"
#include "etcd/api/handlers.h"
#include "etcd/api/scan.h"
#include "protocol/wire/client_response.h"
#include "protocol/wire/cluster.h"

enum { RESTARTS_MAX = 3 };

struct hashing {
    struct scan scan;
    uint64_t named_revision; // 0: the current one
    uint64_t digest;
    uint64_t compaction_mark;
    bool is_hash_kv;
};

/* A native TTL is left out: a renewal may change it without a revision. */
static uint64_t add_item(uint64_t digest, const struct response_item *item)
{
    const uint64_t words[] = {digest,
                              digest_64(item->key.data, item->key.bytes, 0),
                              digest_64(item->value.data, item->value.bytes, 0),
                              item->created_revision,
                              item->modified_revision,
                              item->version,
                              item->lease};
    return digest_words(words, sizeof words / sizeof *words).low;
}

static void finish(struct etcd_call *call, const struct hashing *hashing)
{
    Pb__HashResponse plain = PB__HASH_RESPONSE__INIT;
    Pb__HashKvResponse reply = PB__HASH_KV_RESPONSE__INIT;
    plain.header = reply.header = &call->header;
    plain.hash = reply.hash = (uint32_t)hashing->digest;
    reply.compact_revision =
        hashing->compaction_mark > 0 ? (int64_t)hashing->compaction_mark : -1;
    reply.hash_revision = (int64_t)hashing->scan.revision;
    call_reply(call, hashing->is_hash_kv ? &reply.base : &plain.base);
}

static call_callback take_page;

static void ask_page(struct etcd_call *call, struct cs_view after)
{
    static const uint8_t ZERO[1] = {}; // as both ends of a range: all keys
    struct hashing *hashing = call->state;
    struct scan *scan = &hashing->scan;
    struct request request = {
        .command.op = {.number = OP_LIST,
                       .key = view_of(ZERO, 1),
                       .end = view_of(ZERO, 1),
                       .listing = {.after = after, .limit = LIMIT_LIST_KEYS}},
        .consistency = REQUEST_LOCAL,
        .past.revision = scan->revision,
    };
    if (after.bytes > 0) {
        request.caller.scan = scan_hold(call, scan, scan->revision);
        request.caller.scan.page_bytes = scan_page_bytes(call);
        request.caller.scan.flags = SCAN_HAS_BEGUN;
    }
    (void)call_ask(call, &request, take_page, nullptr);
}

/* Begins at the first key: initially, and after the history has lost the scan's revision. */
static void start_over(struct etcd_call *call)
{
    struct hashing *hashing = call->state;
    scan_fini(call, &hashing->scan);
    hashing->scan.revision = hashing->named_revision;
    hashing->digest = 0;
    ask_page(call, view_of(nullptr, 0));
}

static void
take_page(struct etcd_call *call, void *context, const struct response *response)
{
    (void)context;
    struct hashing *hashing = call->state;
    if (response->result.status == CS_CHANGES_LOST && hashing->named_revision == 0) {
        if (hashing->scan.restart_count++ < RESTARTS_MAX) {
            start_over(call);
        } else {
            call_end(call, OWN_FAILURE(UNAVAILABLE,
                                       "the keys change too fast to be hashed at one "
                                       "revision. Raise server/limits/history"));
        }
        return;
    }
    if (!call_check(call, response)) {
        return;
    }
    if (hashing->scan.revision == 0) {
        hashing->scan.revision = response->revision;
    }
    struct response_item item;
    struct cs_view last_key = {};
    for (struct cs_view rest = response->result.value;
         response_item_take(&rest, &item);) {
        hashing->digest = add_item(hashing->digest, &item);
        last_key = item.key;
    }
    if (response->has_more) {
        ask_page(call, last_key);
    } else {
        // etcdctl 3.4 and 3.5 show no hash_revision, so the header must not be of a later page.
        if (hashing->named_revision == 0) {
            call->header.revision = (int64_t)hashing->scan.revision;
        }
        finish(call, hashing);
    }
}

static void close_hashing(struct etcd_call *call)
{
    struct hashing *hashing = call->state;
    scan_fini(call, &hashing->scan);
}

static void
take_report(struct etcd_call *call, void *context, const struct response *response)
{
    (void)context;
    struct hashing *hashing = call->state;
    struct cluster_report report;
    if (call_check(call, response)) {
        bool is_unpacked = cluster_report_unpack(response->result.value, &report);
        CHECK(is_unpacked);
        hashing->compaction_mark = report.compaction_mark;
        start_over(call);
    }
}

/* Only HashKV returns the compaction mark, for which it needs the node's report. */
static void
take_permit(struct etcd_call *call, void *context, const struct response *response)
{
    (void)context;
    const struct hashing *hashing = call->state;
    struct request request = {.command.op.number = OP_CLUSTER};
    if (!call_check(call, response)) {
        return;
    }
    if (hashing->is_hash_kv) {
        (void)call_ask(call, &request, take_report, nullptr);
    } else {
        start_over(call);
    }
}

/* As in etcd, an account needs the role root. */
static void receive_hash(struct etcd_call *call, const ProtobufCMessage *message)
{
    struct hashing *hashing = call->state;
    hashing->is_hash_kv = message->descriptor == &pb__hash_kv_request__descriptor;
    if (hashing->is_hash_kv) {
        int64_t revision = ((const Pb__HashKvRequest *)message)->revision;
        hashing->named_revision = revision > 0 ? (uint64_t)revision : 0;
    }
    struct request request = {.command.op = {.number = OP_PERMIT, .amount = 1}};
    (void)call_ask(call, &request, take_permit, nullptr);
}

const struct etcd_handler etcd_hash_handler = {.state_bytes = sizeof(struct hashing),
                                               .receive = receive_hash,
                                               .close = close_hashing};
