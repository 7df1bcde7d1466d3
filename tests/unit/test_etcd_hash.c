/* HashKV and Hash: one digest for one revision. */
#include "unit/support/etcd_rig.h"

#include "engine/replica/internal.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define ASK(path, request, pattern) etcd_rig_ask(path, "{" request "}", pattern)
#define HASH_KV                     "/maintenance/hashkv"

static uint32_t disturbances_left;
static bool forgets_history;

static struct replica *own_replica(void)
{
    return etcd_rig.nodes->node[etcd_rig.seat].replica;
}

static void run_command(struct operation operation)
{
    const struct request request = {.ticket = ++etcd_rig.nodes->last_ticket,
                                    .command.op = operation,
                                    .timeout_ms = 1000};
    nodes_request(etcd_rig.nodes, etcd_rig.seat, &request);
    assert_non_null(nodes_await(etcd_rig.nodes, request.ticket, 1000));
}

/* Revisions 2 to 8, in several pages. */
static void fill(void)
{
    static const uint8_t VALUE[400000];
    for (const char *key = "abcdefg"; *key != '\0'; key++) {
        run_command((struct operation){.number = OP_PUT,
                                       .key = view_of(key, 1),
                                       .value = view_of(VALUE, sizeof VALUE)});
    }
}

static unsigned long hash_at(int revision)
{
    char request[32];
    (void)snprintf(request, sizeof request, "{'revision':%d}", revision);
    struct etcd_rig_call *call = etcd_rig_open(HASH_KV);
    etcd_rig_send(call, request);
    etcd_rig_expect(call, "r* hash:* | ok");
    // The rig clears only the length of its output.
    unsigned long hash = strtoul(strchr((char *)call->output.data, ':') + 1, nullptr, 10);
    etcd_rig_close(call);
    return hash;
}

static void the_hash_of_a_state_never_changes(void **state)
{
    (void)state;
    ASK("/lease/grant", "'ID':7,'TTL':60", "*");
    ASK("/kv/put", "'key':<a>,'value':<1>,'lease':7", "r2");
    ASK("/kv/put", "'key':<^>", "r3");
    ASK(HASH_KV, "", "r3 hash:1128793783 compact_revision:-1 hash_revision:3");
    ASK("/maintenance/hash", "", "r3 hash:1128793783");
    ASK("/kv/deleterange", "'key':<a>", "r4 deleted:1");
    ASK("/kv/compaction", "'revision':3", "r4");
    for (uint32_t seat = 0; seat < 3; seat++) {
        etcd_rig_use_node(seat);
        etcd_rig_run(100);
        ASK(HASH_KV, "'revision':3",
            "r4 hash:1128793783 compact_revision:3 hash_revision:3");
    }
    ASK(HASH_KV, "'revision':2", "error 11: * has been compacted");
    ASK(HASH_KV, "'revision':5", "error 11: * is a future revision");
    ASK(HASH_KV, "'revision':-1", "r4 hash:* hash_revision:4");
}

/* Each history ends at revision 3, and differs from the first in one field of the last key. */
static void every_field_of_a_key_counts(void **state)
{
    static const char *const PUTS[][2] = {
        {"{'key':<a>}", "{'key':<a>,'value':<bc>}"},
        {"{'key':<a>}", "{'key':<a>,'value':<bd>}"},
        {"{'key':<ab>}", "{'key':<ab>,'value':<c>}"},
        {"{'key':<a>}", "{'key':<a>,'value':<bc>,'lease':7}"},
        {"{'key':<a>}", "{'key':<b>}"},
        {"{'key':<b>}", "{'key':<a>}"},
    };
    enum { COUNT = sizeof PUTS / sizeof *PUTS };
    unsigned long hashes[COUNT];
    for (size_t i = 0; i < COUNT; i++) {
        assert_int_equal(etcd_rig_setup(state), 0);
        ASK("/lease/grant", "'ID':7,'TTL':60", "*");
        etcd_rig_ask("/kv/put", PUTS[i][0], "r2");
        etcd_rig_ask("/kv/put", PUTS[i][1], "r3");
        hashes[i] = hash_at(3);
        assert_int_equal(etcd_rig_teardown(state), 0);
        for (size_t other = 0; other < i; other++) {
            assert_int_not_equal(hashes[i], hashes[other]);
        }
    }
}

static void write_between_pages(const struct request *request)
{
    if (request->command.op.listing.after.bytes == 0 || disturbances_left == 0) {
        return;
    }
    disturbances_left--;
    run_command((struct operation){.number = OP_PUT, .key = view_of_text("g")});
    uint64_t revision = kv_revision(replica_state(own_replica()));
    run_command((struct operation){.number = OP_COMPACT, .amount = (int64_t)revision});
    if (forgets_history) { // as loading a snapshot does
        kv_keep_history(own_replica()->kv,
                        (struct history_limits){.bytes_max = LIMIT_HISTORY_BYTES});
    }
}

static void writes_between_pages_do_not_change_it(void **state)
{
    (void)state;
    fill();
    unsigned long quiet = hash_at(0);
    etcd_rig.on_request = write_between_pages;
    forgets_history = false;
    disturbances_left = 2;
    assert_int_equal(hash_at(0), quiet);
    assert_int_equal(disturbances_left, 0);
    assert_int_not_equal(hash_at(0), quiet);
    etcd_rig_run(10);
    assert_int_equal(etcd_rig_held_revision(), 0);
}

static void a_lost_revision_is_replaced_unless_it_was_named(void **state)
{
    (void)state;
    fill();
    etcd_rig.on_request = write_between_pages;
    forgets_history = true;
    disturbances_left = 1;
    unsigned long restarted = hash_at(0);
    assert_int_equal(restarted, hash_at(9));
    disturbances_left = 1;
    ASK(HASH_KV, "'revision':9", "error 11: * has been compacted");
    disturbances_left = 4;
    ASK(HASH_KV, "", "error 14: consens: the keys change too fast*");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ETCD_TEST(the_hash_of_a_state_never_changes),
        cmocka_unit_test(every_field_of_a_key_counts),
        ETCD_TEST(writes_between_pages_do_not_change_it),
        ETCD_TEST(a_lost_revision_is_replaced_unless_it_was_named),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
