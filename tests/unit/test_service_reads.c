/* Reads as a node serves them: past revisions, scans over turns, waiting lists, reading txns. */
#include "engine/service/results/reads.h"

#include "base/work.h"
#include "engine/kv/pace.h"
#include "engine/replica/internal.h"
#include "engine/service/keys/read_path.h"
#include "protocol/wire/client_response.h"
#include "unit/support/cases_rig.h"
#include "unit/support/nodes.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { HISTORY_BYTES = 8192 }; // 119 creations

#define READ(name, text, ...)                                                            \
    ask((struct request){.command.op.number = OP_##name,                                 \
                         .command.op.key = view_of_text(text),                           \
                         .command.op.listing.limit = 3,                                  \
                         __VA_ARGS__})
#define LOCAL .consistency = REQUEST_LOCAL

static struct nodes *nodes;
static struct replica *replica;

static int start(void **state)
{
    (void)state;
    nodes = nodes_new(1);
    replica = nodes->node[nodes_run_until_led(nodes)].replica;
    kv_keep_history(replica->kv, (struct history_limits){.bytes_max = HISTORY_BYTES});
    nodes_run(nodes, 100);
    return 0;
}

static int stop(void **state)
{
    (void)state;
    nodes_free(&nodes);
    return 0;
}

static uint64_t ask(struct request request)
{
    request.ticket = ++nodes->last_ticket;
    request.timeout_ms = request.timeout_ms > 0 ? request.timeout_ms : 5000;
    nodes_request(nodes, 0, &request);
    return request.ticket;
}

static struct response await(uint64_t ticket)
{
    return nodes_await(nodes, ticket, 6000)->reply;
}

static uint64_t put(const char *key, const char *value)
{
    return await(nodes_put(nodes, 0, key, value)).revision;
}

/* Changes the state behind the log, so that a test decides between which slices that happens. */
static void fill(const char *prefix, uint32_t count)
{
    kv_mark_after(replica->kv, UINT32_MAX);
    assert_int_equal(cases_rig_fill(replica->kv, OPERATION(PUT, prefix), count), CS_OK);
}

static void a_past_revision_is_read_until_the_history_drops_it(void **state)
{
    (void)state;
    const uint64_t first = put("a", "old");
    const uint64_t second = put("b", "kept");
    const uint64_t last = await(nodes_delete(nodes, 0, "a")).revision;
    struct response got = await(READ(GET, "a", .past.revision = first));
    assert_true(view_is_text(got.result.value, "old"));
    assert_int_equal(got.revision, first);
    assert_int_equal(got.current_revision, last);
    got = await(READ(HEAD, "a", .past.preferred = second, LOCAL));
    assert_true(got.result.item_revision == first && got.result.value.bytes == 0);
    got = await(READ(GET, "b", .past.revision = first, .wait_ms = 60000));
    assert_int_equal(got.result.status, CS_NOT_FOUND);
    assert_int_equal(await(READ(LIST, "", .past.revision = second)).list_count, 2);
    assert_int_equal(await(READ(LIST, "", LOCAL)).current_revision, 0);

    got = await(READ(GET, "b", .past.revision = last + 1));
    assert_int_equal(got.result.status, CS_FUTURE_REVISION);
    assert_int_equal(await(READ(LIST, "", .past.preferred = last + 1, LOCAL)).revision,
                     last);
    got = await(READ(LIST, "", .past.preferred = first, .min_revision = second));
    assert_int_equal(got.revision, last);

    fill("k", 119);
    got = await(READ(GET, "a", .past.revision = first));
    assert_int_equal(got.result.status, CS_CHANGES_LOST);
    assert_in_range(got.oldest_revision, second, last + 1);
    assert_non_null(strstr((const char *)got.detail.data, "limits/history"));
    got = await(READ(GET, "b", .past.revision = got.oldest_revision));
    assert_true(view_is_text(got.result.value, "kept"));
    assert_int_equal(await(READ(LIST, "", .past.preferred = first)).revision, last + 1);
}

static void only_etcd_is_refused_below_the_compaction_mark(void **state)
{
    (void)state;
    const uint64_t first = put("a", "1");
    const uint64_t mark = put("a", "2");
    (void)put("a", "3");
    const struct request compact = {
        .command.op = {.number = OP_COMPACT, .amount = (int64_t)mark}};
    assert_int_equal(await(ask(compact)).result.status, CS_OK);
    struct response got = await(READ(GET, "a", .past.revision = first, .is_etcd = true));
    assert_int_equal(got.result.status, CS_CHANGES_LOST);
    assert_int_equal(got.oldest_revision, mark);
    got = await(READ(GET, "a", .past.revision = mark, .is_etcd = true));
    assert_true(view_is_text(got.result.value, "2"));
    got = await(READ(GET, "a", .past.revision = first));
    assert_true(view_is_text(got.result.value, "1"));
}

static void a_get_reports_the_ttl_that_is_left(void **state)
{
    (void)state;
    struct request request = {.command.op = OPERATION(PUT, "lease")};
    request.command.op.ttl_ms = 9000;
    (void)await(ask(request));
    (void)await(ask((struct request){.command.op = OWNED("held", "lease")}));
    nodes_run(nodes, 300);
    struct key_result result = await(READ(GET, "lease", .min_revision = 1)).result;
    assert_int_equal(result.ttl_ms, 9000);
    assert_in_range(result.ttl_left_ms, 8650, 8700);
    result = await(READ(HEAD, "held", LOCAL)).result;
    assert_true(view_is_text(result.owner, "lease"));
    assert_in_range(result.ttl_left_ms, 8650, 8700);
}

static void fill_owned(uint32_t count)
{
    kv_mark_after(replica->kv, UINT32_MAX);
    assert_int_equal(cases_rig_fill(replica->kv, OWNED("k", "o"), count), CS_OK);
}

#define OWNED_COUNT                                                                      \
    .command.op.listing.counts = true, .command.op.listing.owner = view_of_text("o")

/* Only the keys of a large owner are counted by a scan. */
static void counts_are_exact_while_every_turn_overwrites_the_history(void **state)
{
    (void)state;
    enum { KEYS = 9000, COUNTS = READ_SCANS_MAX + 3 };
    uint64_t tickets[COUNTS];
    (void)put("o", "");
    fill_owned(KEYS);
    const uint64_t named = kv_revision(replica->kv);
    fill_owned(120);
    replica->settings.turn_work = 240 * WORK_OF_STEP;
    const uint64_t exact = READ(GET, "k000059", .past.revision = named, LOCAL);
    const uint64_t preferred = READ(LIST, "k", .past.preferred = named, LOCAL);
    for (size_t i = 0; i < COUNTS; i++) {
        tickets[i] = READ(LIST, "k", OWNED_COUNT, LOCAL);
    }
    // A short scan does not wait for the long ones.
    const uint64_t few = READ(LIST, "k008999", OWNED_COUNT, LOCAL);
    uint32_t turn_count = 0;
    while (nodes_answer_to(nodes, tickets[COUNTS - 1]) == nullptr) {
        assert_true(nodes_answer_to(nodes, tickets[0]) == nullptr ||
                    nodes_answer_to(nodes, few) != nullptr);
        fill_owned(100);
        nodes_flush(nodes, 0);
        assert_in_range(++turn_count, 1, 2000);
    }
    assert_in_range(turn_count, COUNTS * 2, 2000);
    for (size_t i = 0; i < COUNTS; i++) {
        const struct response got = await(tickets[i]);
        assert_true(got.result.has_count && got.has_more && got.list_count == 3);
        assert_int_equal(got.result.count, KEYS);
    }
    assert_int_equal(await(few).result.count, 1);
    assert_int_equal(await(exact).result.status, CS_CHANGES_LOST);
    assert_true(await(preferred).revision > named && await(preferred).list_count == 3);
    const uint64_t late = READ(LIST, "k", OWNED_COUNT, .timeout_ms = 2);
    assert_int_equal(await(late).result.status, CS_TIMED_OUT);
    assert_non_null(strstr((const char *)await(late).detail.data, "could not scan"));
}

static void a_list_waits_for_its_first_key(void **state)
{
    (void)state;
    const uint64_t first = READ(LIST, "q/", .wait_ms = 3000);
    const uint64_t second =
        READ(LIST, "q/", .wait_ms = 3000, .command.op.listing.counts = true);
    const uint64_t range =
        READ(LIST, "q/5", .command.op.end = view_of_text("q/7"), .wait_ms = 3000);
    const uint64_t other = READ(LIST, "r/", .wait_ms = 500);
    const uint64_t cancelled = READ(LIST, "s/", .wait_ms = 3000);
    nodes_run(nodes, 20);
    (void)put("q", "");
    assert_null(nodes_answer_to(nodes, first));
    (void)put("q/1", "");
    assert_int_equal(nodes_await(nodes, first, 5)->reply.list_count, 1);
    assert_int_equal(nodes_await(nodes, second, 5)->reply.result.count, 1);
    assert_null(nodes_answer_to(nodes, range));
    (void)put("q/6", "");
    assert_int_equal(nodes_await(nodes, range, 5)->reply.list_count, 1);
    nodes_request(nodes, 0,
                  &(struct request){.ticket = cancelled, .command.op.number = OP_CANCEL});
    assert_int_equal(nodes_status_of(nodes, cancelled), CS_OK);
    assert_null(nodes_answer_to(nodes, other));
    assert_true(await(other).is_list && await(other).list_count == 0);
}

/* The scan of an empty page began before the key was created, so nothing else would wake it. */
static void a_waiting_list_sees_a_key_that_was_created_during_its_scan(void **state)
{
    (void)state;
    const struct operation owner = OPERATION(PUT, "o");
    assert_int_equal(APPLY(replica->kv, owner), CS_OK);
    assert_int_equal(cases_rig_fill(replica->kv, OWNED("z", "o"), 9000), CS_OK);
    fill("k", 300);
    replica->settings.turn_work = 4 * WORK_OF_STEP;
    const uint64_t ticket =
        READ(LIST, "k", .command.op.listing.owner = owner.key, .wait_ms = 3000);
    nodes_run(nodes, 3);
    kv_mark_after(replica->kv, UINT32_MAX);
    assert_int_equal(APPLY(replica->kv, OWNED("k", "o")), CS_OK);
    assert_int_equal(nodes_await(nodes, ticket, 1000)->reply.list_count, 1);
}

static struct response
ask_txn(struct operation step, uint64_t version, struct request request)
{
    const struct branch_size size = {.condition_count = 1, .operation_count = 1};
    const struct condition condition = {.what = CONDITION_VERSION,
                                        .relation = RELATION_EQUAL,
                                        .key = step.key,
                                        .number = version};
    struct cs_buffer bytes = {};
    branches_pack(&bytes, &(struct branches){.count = 1,
                                             .sizes = &size,
                                             .conditions = &condition,
                                             .operations = &step});
    request.command.op.number = OP_TXN;
    request.command.branches = view_of_buffer(&bytes);
    const uint64_t ticket = ask(request);
    buffer_fini(&bytes);
    return await(ticket);
}

static void a_reading_txn_stays_out_of_the_log_and_has_the_same_response(void **state)
{
    (void)state;
    (void)put("a", "1");
    for (uint64_t version = 1; version <= 2; version++) {
        const cs_slot before = replica_applied(replica);
        const struct response got = ask_txn(
            OPERATION(GET, "a"), version, (struct request){.consistency = version == 1});
        assert_int_equal(replica_applied(replica), before);
        const struct response logged =
            ask_txn(OPERATION(GET, "a"), version,
                    (struct request){.command.once = view_of(&version, 8)});
        assert_true(replica_applied(replica) > before);
        assert_int_equal(got.result.status, version == 1 ? CS_OK : CS_PRECONDITION);
        assert_int_equal(got.result.status, logged.result.status);
        assert_int_equal(got.revision, logged.revision);
        assert_int_equal(got.results.bytes, logged.results.bytes);
        assert_int_equal(view_compare(got.branch, logged.branch), 0);
        assert_int_equal(view_compare(got.detail, logged.detail), 0);
    }
    const cs_slot before = replica_applied(replica);
    (void)ask_txn(OPERATION(DELETE, "a"), 1, (struct request){});
    assert_true(replica_applied(replica) > before);
}

static void a_long_poll_waits_for_its_key_after_its_min_revision(void **state)
{
    (void)state;
    uint64_t next = put("other", "1") + 1;
    uint64_t get = READ(GET, "k", .min_revision = next, .wait_ms = 3000);
    uint64_t list = READ(LIST, "k", .min_revision = next, .wait_ms = 3000);
    uint64_t in_vain = READ(GET, "none", .min_revision = next, .wait_ms = 3000);
    uint64_t local = READ(GET, "k", .min_revision = next, .wait_ms = 3000, LOCAL);
    nodes_run(nodes, 100);
    (void)put("other", "2");
    nodes_run(nodes, 100);
    (void)put("k", "v");
    assert_int_equal(await(local).result.status, CS_NOT_FOUND);
    assert_int_equal(await(get).result.status, CS_OK);
    assert_int_equal(await(list).list_count, 1);
    assert_null(nodes_answer_to(nodes, in_vain));
    assert_int_equal(await(in_vain).result.status, CS_NOT_FOUND);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, start, stop)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_past_revision_is_read_until_the_history_drops_it),
        TEST(only_etcd_is_refused_below_the_compaction_mark),
        TEST(a_get_reports_the_ttl_that_is_left),
        TEST(counts_are_exact_while_every_turn_overwrites_the_history),
        TEST(a_list_waits_for_its_first_key),
        TEST(a_long_poll_waits_for_its_key_after_its_min_revision),
        TEST(a_waiting_list_sees_a_key_that_was_created_during_its_scan),
        TEST(a_reading_txn_stays_out_of_the_log_and_has_the_same_response),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
