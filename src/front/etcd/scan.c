#include "front/etcd/scan.h"

enum { RESTARTS_MAX = 3 };

static void ask_page(struct etcd_call *call, struct scan *scan, struct cs_view after);

static void restart(struct etcd_call *call, struct scan *scan)
{
    if (scan->restart_count++ < RESTARTS_MAX) {
        scan->restart(call);
        return;
    }
    call_end(call,
             OWN_FAILURE(UNAVAILABLE,
                         "the keys change too fast for this range to be read at one "
                         "revision. Set `limit`, or raise server/limits/history"));
}

static void
take_page(struct etcd_call *call, void *context, const struct response *response)
{
    struct scan *scan = context;
    struct selection *selection = scan->selection;
    if (response->result.status == CS_CHANGES_LOST && selection->request->revision <= 0) {
        restart(call, scan);
        return;
    }
    if (!call_check(call, response)) {
        return;
    }
    if (selection->visited_count == 0) {
        scan->header_revision = call->header.revision;
        scan->revision = scan->revision != 0 ? scan->revision : response->revision;
        scan->is_local = true;
    }
    struct key_result result = response->result;
    struct cs_view last_key;
    result.items = result.value;
    selection_add(selection, &result, &last_key);
    if (!response->has_more || selection_is_complete(selection)) {
        scan->finish(call);
        return;
    }
    selection_keep(selection);
    if (call_hold(call, scan->other_bytes + selection_bytes(selection))) {
        ask_page(call, scan, last_key);
    }
}

static void ask_page(struct etcd_call *call, struct scan *scan, struct cs_view after)
{
    struct request request = {
        .command.op = selection_operation(scan->selection),
        .consistency = scan->is_local ? REQUEST_LOCAL : REQUEST_LINEARIZABLE,
        .past.revision = scan->revision,
    };
    struct listing *listing = &request.command.op.listing;
    if (request.command.op.number == OP_LIST) {
        listing->after = after;
        listing->limit = listing->limit != 0 ? listing->limit : LIMIT_LIST_KEYS;
    }
    (void)call_ask(call, &request, take_page, scan);
}

void scan_begin(struct etcd_call *call, struct scan *scan)
{
    ask_page(call, scan, view_of(NULL, 0));
}
