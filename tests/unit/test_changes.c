/*
 * What changes of a node reach its log, with three replicas in one process and stderr in a
 * file.
 */
#include "node/run/operator_log.h"

#include "engine/replica/internal.h"
#include "node/run/warning_log.h"
#include "unit/support/nodes.h"

#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

struct cut { // nothing goes to this node or comes from it
    uint32_t seat;
    bool is_on;
};

static struct settings settings = {
    .node_count = 3,
    .nodes = {{.name = "n1"}, {.name = "n2"}, {.name = "n3"}}};
static struct operator_log told;
static struct warning_log *warnings; // NULL: they are not logged
static char said[4096];

/* `said`: the lines for what has changed since the last call. */
static void tell(const struct nodes *nodes, uint32_t seat)
{
    FILE *file = tmpfile();
    int before = dup(STDERR_FILENO);
    assert_non_null(file);
    assert_int_equal(dup2(fileno(file), STDERR_FILENO), STDERR_FILENO);
    settings.node_index = seat;
    operator_log_update(&told, nodes->node[seat].replica, &settings, nodes->now_ms);
    if (warnings != NULL) {
        warning_log_update(warnings, nodes->node[seat].service, nodes->now_ms);
    }
    assert_int_equal(dup2(before, STDERR_FILENO), STDERR_FILENO);
    (void)close(before);
    rewind(file);
    said[fread(said, 1, sizeof said - 1, file)] = '\0';
    (void)fclose(file);
}

static void tell_after(struct nodes *nodes, uint64_t ms)
{
    nodes->now_ms += ms;
    tell(nodes, 0);
}

static bool passes(void *context, const struct nodes_frame *frame)
{
    const struct cut *cut = context;
    return !cut->is_on || (frame->from != cut->seat && frame->to != cut->seat);
}

static void a_lost_quorum_is_a_warning_and_its_return_is_told(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new(3);
    uint32_t leader = nodes_run_until_led(nodes);
    struct cut cut = {.seat = leader};
    nodes->filter = passes;
    nodes->context = &cut;
    nodes_run(nodes, 1500); // of grace after a start
    told = (struct operator_log){0};
    tell(nodes, leader);
    assert_string_equal(said, "");
    cut.is_on = true;
    nodes_run(nodes, 1500);
    tell(nodes, leader);
    char unheard[64];
    (void)snprintf(unheard, sizeof unheard, " warn event=quorum_lost unheard=%s\n",
                   leader == 0   ? "n2,n3"
                   : leader == 1 ? "n1,n3"
                                 : "n1,n2");
    assert_non_null(strstr(said, unheard));
    tell(nodes, leader);
    assert_string_equal(said, ""); // once
    cut.is_on = false;
    nodes_run(nodes, 1000);
    tell(nodes, leader);
    assert_non_null(strstr(said, " info event=quorum_back after_ms=1000\n"));
    nodes_free(&nodes);
}

static void entries_that_gave_way_to_others_are_told(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new(3);
    uint32_t leader = nodes_run_until_led(nodes);
    (void)nodes_await(nodes, nodes_put(nodes, leader, "k", "decided"), 1000);
    nodes_run(nodes, 300);
    struct cut cut = {.seat = leader, .is_on = true};
    nodes->filter = passes;
    nodes->context = &cut;
    told = (struct operator_log){0};
    (void)nodes_put(nodes, leader, "k", "never decided");
    nodes_run(nodes, 10);
    cs_slot last = replica_view(nodes->node[leader].replica)->length;
    uint32_t other = (leader + 1) % 3;
    (void)nodes_await(nodes, nodes_put(nodes, other, "k", "by others"), 4000);
    cut.is_on = false;
    nodes_run(nodes, 2000);
    tell(nodes, leader);
    char expected[64];
    (void)snprintf(expected, sizeof expected,
                   "event=entries_replaced first=%llu last=%llu ",
                   (unsigned long long)last, (unsigned long long)last);
    assert_non_null(strstr(said, expected));
    told = (struct operator_log){0};
    tell(nodes, other);
    assert_null(strstr(said, "entries_replaced")); // it only added some
    nodes_free(&nodes);
}

static void snapshots_are_told_once_a_minute(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new(1);
    struct replica *replica = nodes->node[0].replica;
    told = (struct operator_log){0};
    nodes->now_ms += 1000 * 1000;
    tell(nodes, 0);
    assert_string_equal(said, "");
    replica->stats.snapshots = 1;
    replica->saving.base.slot = 70;
    tell(nodes, 0);
    assert_non_null(strstr(said, " info event=snapshots count=1 last_slot=70 "));
    replica->stats.snapshots = 150;
    nodes->now_ms += 59 * 1000;
    tell(nodes, 0);
    assert_string_equal(said, "");
    nodes->now_ms += 1000;
    tell(nodes, 0);
    assert_non_null(strstr(said, " info event=snapshots count=149 "));
    nodes_free(&nodes);
}

static void a_snapshot_that_cannot_be_written_is_a_warning(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new(1);
    struct replica *replica = nodes->node[0].replica;
    told = (struct operator_log){0};
    warnings = &(struct warning_log){0};
    struct snapshot_notice notice = {.kind = NOTICE_ABORTED, .message = "no room"};
    replica_on_snapshot(replica, &notice, nodes->now_ms);
    tell(nodes, 0);
    tell_after(nodes, 1000);
    assert_non_null(strstr(said, " warn event=warning_begins name=snapshots text="));
    assert_non_null(strstr(said, "the log keeps growing: no room. "));
    tell_after(nodes, 1000);
    assert_string_equal(said, ""); // once
    uint64_t ask = nodes_ask(nodes, 0, OP_STATUS);
    assert_int_equal(nodes_status_of(nodes, ask), CS_OK);
    const struct cs_view *status = &nodes_answer_to(nodes, ask)->reply.result.value;
    assert_non_null(
        strstr((const char *)status->data, "the log keeps growing: no room. "));
    notice.kind = NOTICE_FINISHED;
    replica_on_snapshot(replica, &notice, nodes->now_ms);
    tell_after(nodes, 5000);
    assert_non_null(strstr(said, " info event=warning_ends name=snapshots "));
    warnings = NULL;
    nodes_free(&nodes);
}

static void new_advice_is_logged_once_it_has_lasted_a_second(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new(1);
    struct replica_settings *own = &nodes->node[0].replica->settings;
    told = (struct operator_log){0};
    warnings = &(struct warning_log){0};
    own->takeover_advice = "start n2";
    tell(nodes, 0);
    tell_after(nodes, 1000);
    assert_non_null(strstr(said, "event=warning_begins name=advice text=\"start n2\"\n"));
    own->takeover_advice = "start n3";
    tell_after(nodes, 1000);
    own->takeover_advice = "start n4";
    tell_after(nodes, 1000);
    assert_string_equal(said, "");
    tell_after(nodes, 1000);
    assert_non_null(
        strstr(said, "event=warning_changes name=advice text=\"start n4\"\n"));
    tell_after(nodes, 1000);
    assert_string_equal(said, "");
    warnings = NULL;
    nodes_free(&nodes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_lost_quorum_is_a_warning_and_its_return_is_told),
        cmocka_unit_test(entries_that_gave_way_to_others_are_told),
        cmocka_unit_test(snapshots_are_told_once_a_minute),
        cmocka_unit_test(a_snapshot_that_cannot_be_written_is_a_warning),
        cmocka_unit_test(new_advice_is_logged_once_it_has_lasted_a_second),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
