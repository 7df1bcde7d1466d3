/*
 * bootstrap: the order of `consens bootstrap`, and a node's report. Whatever unpacks has texts that
 * end within their fields, and packs to a text that unpacks to the same fields.
 *
 *   input  an order or a report
 */
#include "fuzz/input.h"

#include "protocol/wire/bootstrap.h"

#define ENDS(field) CHECK(memchr(field, '\0', sizeof(field)) != nullptr)

/* Frees both. */
static void assert_same(struct cs_buffer *left, struct cs_buffer *right)
{
    CHECK(left->bytes == right->bytes &&
          memcmp(left->data, right->data, left->bytes) == 0);
    buffer_fini(left);
    buffer_fini(right);
}

static void try_order(struct cs_view text)
{
    struct bootstrap_order order;
    struct bootstrap_order again;
    struct cs_buffer packed = {};
    struct cs_buffer repacked = {};
    if (!bootstrap_unpack_order(text, &order)) {
        return;
    }
    CHECK(order.kind >= BOOTSTRAP_FOUND && order.kind <= BOOTSTRAP_RECOVER);
    ENDS(order.jump);
    ENDS(order.source);
    ENDS(order.survivor);
    ENDS(order.cluster);
    ENDS(order.given_up);
    CHECK(!bootstrap_lists(order.given_up, order.survivor) ||
          strstr(order.given_up, order.survivor) != nullptr);
    bootstrap_pack_order(&order, &packed);
    CHECK(bootstrap_unpack_order(view_of_buffer(&packed), &again));
    bootstrap_pack_order(&again, &repacked);
    assert_same(&packed, &repacked);
}

static void try_report(struct cs_view text)
{
    struct bootstrap_report report;
    struct bootstrap_report again;
    struct cs_buffer packed = {};
    struct cs_buffer repacked = {};
    if (!bootstrap_unpack_report(text, &report)) {
        return;
    }
    ENDS(report.name);
    ENDS(report.founders);
    ENDS(report.endpoints);
    ENDS(report.cluster);
    ENDS(report.source);
    ENDS(report.reason);
    bootstrap_pack_report(&report, &packed);
    CHECK(bootstrap_unpack_report(view_of_buffer(&packed), &again));
    bootstrap_pack_report(&again, &repacked);
    assert_same(&packed, &repacked);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    try_order(view_of(data, bytes));
    try_report(view_of(data, bytes));
    return 0;
}
