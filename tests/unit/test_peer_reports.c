/* Any node tells the state of all (H5), and counts only the failures that it survives (H6). */
#include "base/level.h"
#include "config/etcd/table.h"
#include "engine/paxos/member.h"
#include "engine/replica/peer_addresses.h"
#include "engine/service/reports/warning_kinds.h"
#include "engine/service/state.h"
#include "unit/support/nodes.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define HOUR_MS ((int64_t)3600 * 1000)
#define HEALTHY                                                                          \
    "\"ok\",\"summary\":\"All 3 nodes are healthy, and the "                             \
    "cluster can lose 1.\",\"findings\":[]"

static struct rig {
    struct nodes *nodes;
    uint32_t cut;        // mask of the two ends of a link that loses all frames
    uint32_t mute;       // mask of the nodes whose reports are lost
    uint32_t starved;    // mask of the nodes that get no entries
    uint32_t sent_count; // reports from n1 to n2
    struct cs_buffer last_sent;
    int64_t clock_ms[3]; // added to the true time
} rig;

static uint64_t wall_us_of(uint32_t seat)
{
    return (uint64_t)(1000 * HOUR_MS + (int64_t)rig.nodes->now_ms + rig.clock_ms[seat]) *
           1000;
}

static uint64_t wall_us_of_n1(void)
{
    return wall_us_of(0);
}

static uint64_t wall_us_of_n2(void)
{
    return wall_us_of(1);
}

static uint64_t wall_us_of_n3(void)
{
    return wall_us_of(2);
}

static bool filter(void *context, const struct nodes_frame *frame)
{
    (void)context;
    static struct wire_frame contents;
    if (mask_has(rig.starved, frame->to) && frame->kind == WIRE_CORE) {
        assert_int_equal(wire_unpack(view_of_buffer(&frame->bytes), &contents), WIRE_OK);
        return contents.core.entry_count == 0;
    }
    bool is_report = frame->kind == WIRE_RENEWED;
    if (is_report && frame->from == 0 && frame->to == 1) {
        rig.sent_count++;
        rig.last_sent.bytes = 0;
        buffer_append(&rig.last_sent, frame->bytes.data, frame->bytes.bytes);
    }
    return (1u << frame->from | 1u << frame->to) != rig.cut &&
           !(is_report && mask_has(rig.mute, frame->from));
}

static struct service *service_of(uint32_t seat)
{
    return rig.nodes->node[seat].service;
}

/* The last node leads. */
static void start(uint32_t count)
{
    rig.nodes = nodes_new(count);
    rig.nodes->filter = filter;
    service_of(0)->peer_reports.wall_us = wall_us_of_n1;
    service_of(1)->peer_reports.wall_us = wall_us_of_n2;
    service_of(2)->peer_reports.wall_us = wall_us_of_n3;
    service_of(0)->reads.times.wall_us = wall_us_of_n1;
    service_of(1)->reads.times.wall_us = wall_us_of_n2;
    (void)nodes_run_until_led(rig.nodes);
    nodes_run(rig.nodes, 500);
    const struct request lead = {
        .ticket = ++rig.nodes->last_ticket,
        .command.op = {.number = OP_LEADER,
                       .key = view_of_text(count == 3 ? "n3" : "n5")},
        .timeout_ms = 3000};
    nodes_request(rig.nodes, 0, &lead);
    assert_int_equal(nodes_await(rig.nodes, lead.ticket, 3000)->reply.result.status,
                     CS_OK);
    nodes_run(rig.nodes, 1000);
    assert_int_equal(nodes_run_until_led(rig.nodes), count - 1);
}

static int end(void **state)
{
    (void)state;
    nodes_free(&rig.nodes);
    buffer_fini(&rig.last_sent);
    rig = (struct rig){};
    return 0;
}

/* No time passes, so the response cannot have waited for a peer. */
static const char *page(uint32_t seat, uint32_t operation)
{
    const struct nodes_answer *answer =
        nodes_answer_to(rig.nodes, nodes_ask(rig.nodes, seat, operation));
    assert_non_null(answer);
    assert_int_equal(answer->reply.result.status, CS_OK);
    return (const char *)answer->value.data;
}

static void expect(uint32_t seat, uint32_t operation, const char *text)
{
    const char *got = page(seat, operation);
    if (strstr(got, text) == nullptr) {
        fail_msg("%s is not in %s", text,
                 operation == OP_STATUS ? strstr(got, "\"quorum") : got);
    }
}

static void a_peers_warning_is_named_and_changes_no_health(void **state)
{
    (void)state;
    start(3);
    expect(0, OP_STATUS, HEALTHY);
    service_of(1)->settings.durability = WAL_SYNC + 1;
    nodes_run(rig.nodes, 300);
    expect(
        0, OP_STATUS,
        "\"failures_tolerated\":1,\"warnings\":[],\"health\":\"ok\",\"summary\":\"All 3 "
        "nodes are up, and the cluster can lose 1; n2 has a "
        "warning.\",\"findings\":[\"n2 "
        "has a log that is not synced on each write. For details, ");
    expect(0, OP_MEMBERS,
           "{\"release\":\"1.0-test\",\"serves\":true,\"warnings\":[\"durability\"],"
           "\"hears\":[\"n1\",\"n3\"],\"clock_offset_ms\":0,"
           "\"problems\":\"a log that is not synced on each write\"}");
    expect(0, OP_METRICS, "consens_member_warning{member=\"n2\",kind=\"durability\"} 1");
    expect(0, OP_METRICS, "\nconsens_warnings 0");
    expect(0, OP_READY, "");
    service_of(1)->settings.durability = WAL_SYNC;
    nodes_run(rig.nodes, 300);
    expect(0, OP_STATUS, HEALTHY);
}

static void another_release_is_named(void **state)
{
    (void)state;
    start(3);
    service_of(1)->settings.version = "9.1.0";
    nodes_run(rig.nodes, PEER_REPORTS_EVERY_MS);
    expect(0, OP_STATUS, "n2 runs release 9.1.0, and n1 runs 1.0-test");
    expect(0, OP_MEMBERS, "\"version\":\"9.1.0\"");
}

static void a_report_shows_a_peer_that_is_too_old(void **state)
{
    (void)state;
    start(3);
    service_of(1)->settings.version = "0.9.0";
    service_of(2)->settings.version = RELEASE_OLDEST_PEER;
    nodes_run(rig.nodes, PEER_REPORTS_EVERY_MS);
    expect(0, OP_STATUS, "\"warnings\":[\"n2 runs a release before " RELEASE_OLDEST_PEER);
    service_of(1)->settings.version = RELEASE_OLDEST_PEER;
    nodes_run(rig.nodes, PEER_REPORTS_EVERY_MS);
    expect(0, OP_STATUS, "\"warnings\":[],\"health\":\"ok\"");
}

static void peers_that_are_too_old_count_as_down_and_change_no_log(void **state)
{
    (void)state;
    start(3);
    struct replica *replica = rig.nodes->node[0].replica;
    cs_slot length = replica_view(replica)->length;
    replica_note_too_old(replica, 1u << 1 | 1u << 2);
    assert_int_equal(nodes_await(rig.nodes, nodes_put(rig.nodes, 2, "k", "v"), 1000)
                         ->reply.result.status,
                     CS_CREATED);
    nodes_run(rig.nodes, 5000);
    assert_int_equal(replica_view(replica)->length, length);
    expect(0, OP_STATUS, "\"warnings\":[\"n2, n3 run a release before");
    assert_null(strstr(page(0, OP_STATUS), "cannot be reached"));
    replica_note_too_old(replica, 0);
    nodes_run(rig.nodes, 5000);
    expect(0, OP_STATUS, HEALTHY);
}

static void a_voter_that_cannot_serve_counts_as_failed(void **state)
{
    (void)state;
    start(3);
    rig.starved = 2;
    (void)nodes_put(rig.nodes, 2, "k", "v");
    nodes_run(rig.nodes, 1500);
    expect(0, OP_STATUS,
           "\"failures_tolerated\":0,\"warnings\":[],"
           "\"health\":\"degraded\",\"summary\":\"n2 is catching up");
}

static void every_node_names_a_cut_link_to_the_leader(void **state)
{
    (void)state;
    start(3);
    rig.cut = 6;
    nodes_run(rig.nodes, 5000);
    expect(
        0, OP_STATUS,
        "\"failures_tolerated\":0,\"warnings\":[],"
        "\"health\":\"degraded\",\"summary\":\"n2 "
        "is cut off from the leader and cannot serve: the cluster works, but cannot lose "
        "another node; the link between n2 and n3 fails.");
    expect(0, OP_STATUS, "in both directions\"]");
    expect(0, OP_METRICS, "consens_member_serves{member=\"n2\"} 0");
    expect(0, OP_READY, "");
    for (uint32_t seat = 0; seat < 3; seat++) {
        expect(seat, OP_METRICS, "consens_link_failed{member=\"n2\",peer=\"n3\"} 1");
        expect(seat, OP_METRICS, "consens_link_failed{member=\"n1\",peer=\"n2\"} 0");
    }
    rig.cut = 0;
    while (!health_is_ready(rig.nodes->node[1].replica) && rig.nodes->now_ms < 20000) {
        nodes_run(rig.nodes, 1);
    }
    nodes_run(rig.nodes, 2);
    expect(0, OP_METRICS, "consens_member_serves{member=\"n2\"} 1");
    nodes_run(rig.nodes, 500);
    expect(0, OP_STATUS, HEALTHY);
}

#define CUT                                                                              \
    "the link between n1 and n2 fails, although both run. Check the addresses, "         \
    "firewalls and MTU between their peer ports, in both directions"

static void three_nodes_cannot_lose_the_one_between_two_followers(void **state)
{
    (void)state;
    start(3);
    rig.cut = 3;
    nodes_run(rig.nodes, 5000);
    expect(2, OP_STATUS,
           "\"failures_tolerated\":0,\"warnings\":[],"
           "\"health\":\"degraded\",\"summary\":\"All "
           "3 nodes are up, but one failure could cause an outage; "
           "the link between n1 and n2 fails.");
    expect(2, OP_STATUS, "\"findings\":[\"" CUT "\"]");
    expect(0, OP_STATUS, "\"warnings\":[\"" CUT "\"]");
    expect(0, OP_STATUS, "\"findings\":[]");
}

static void nodes_with_the_same_problem_share_one_message(void **state)
{
    (void)state;
    start(3);
    service_of(1)->settings.log_io = service_of(2)->settings.log_io = SERVICE_IO_BUFFERED;
    nodes_run(rig.nodes, 300);
    expect(
        0, OP_STATUS,
        "\"findings\":[\"n2 and n3 have a file system without direct I/O. For details, "
        "read the log of n2\"]");
    expect(1, OP_STATUS, "unnoticed. n3 also has a file system without direct I/O\"]");
    expect(1, OP_STATUS, "1 warning needs attention.\",\"findings\":[]");

    service_of(0)->settings.durability = WAL_SYNC + 1;
    service_of(2)->settings.port_warning = "text";
    nodes_run(rig.nodes, 300);
    expect(1, OP_STATUS, "[\"n1 has a log that is not synced on each write. For");
    expect(1, OP_STATUS, "\"n3 has ports in the ephemeral range. For");
    expect(0, OP_STATUS, "\"n3 has ports in the ephemeral range and a file system");
}

static void a_full_disk_is_one_problem(void **state)
{
    (void)state;
    assert_string_equal(
        warning_kinds_describe("ports slow_disk disk_full small_volume snapshots ", "")
            .text,
        "ports in the ephemeral range, a slow disk and a full disk");
    assert_string_equal(warning_kinds_describe("snapshots ", "").text,
                        "failed to write a snapshot");
}

static void a_kind_of_a_newer_release_is_not_printed(void **state)
{
    (void)state;
    assert_string_equal(
        warning_kinds_describe("quota snap secret ", "secrets ").text,
        "a warning of a newer release and a problem with the secret file");
}

static void five_nodes_count_only_a_fully_linked_quorum(void **state)
{
    (void)state;
    start(5);
    rig.cut = 3;
    nodes_run(rig.nodes, 5000);
    expect(2, OP_STATUS,
           "All 5 nodes are up, and the cluster can lose 1; the link between n1 and n2");
}

static void a_stopped_node_is_unknown_and_blames_no_link(void **state)
{
    (void)state;
    start(3);
    nodes_kill(rig.nodes, 1);
    for (int i = 0; i < 100; i++) {
        nodes_run(rig.nodes, 50);
        assert_null(strstr(page(0, OP_STATUS), "the link"));
        expect(0, OP_STATUS, "\"findings\":[]");
    }
    expect(0, OP_STATUS, "check its log and the network\"]");
    expect(0, OP_MEMBERS, "\"report\":null");
    expect(0, OP_METRICS, "consens_member_warning{member=\"n3\",kind=\"unreachable\"} 1");

    nodes_run(rig.nodes, 30000);
    expect(0, OP_STATUS, "start it once with --join, which copies");
    service_of(0)->settings.glossary = AS_ETCD_GLOSSARY;
    expect(0, OP_STATUS, "with initial-cluster-state=existing, which copies");
    service_of(0)->settings.port_warning = "run `consens member rm`";
    expect(0, OP_STATUS, "`. For consens member rm, use etcdctl member remove\"");
}

static void a_peer_that_has_never_reported_does_not_count(void **state)
{
    (void)state;
    rig.mute = 2;
    start(3);
    nodes_run(rig.nodes, 2 * (uint64_t)PEER_REPORTS_STALE_MS);
    expect(0, OP_STATUS,
           "but one failure could cause an outage; n2 is in an unknown state.");
    expect(0, OP_STATUS, "n2 is unknown: it has sent no report yet");
    expect(0, OP_MEMBERS, "\"version\":null");
    assert_null(strstr(page(0, OP_METRICS), "consens_member_serves{member=\"n2\"}"));
}

static void a_step_of_the_own_clock_blames_no_peer(void **state)
{
    (void)state;
    start(3);
    service_of(1)->peer_reports.repeat_ms += PEER_REPORTS_EVERY_MS / 2;
    nodes_run(rig.nodes, 3000);
    rig.clock_ms[2] = -HOUR_MS;
    for (int i = 0; i < 70; i++) {
        nodes_run(rig.nodes, 100);
        assert_null(strstr(page(2, OP_STATUS), "clock of n1"));
        assert_null(strstr(page(2, OP_STATUS), "clock of n2"));
    }
    expect(2, OP_STATUS, "the clock of n3 is out of sync");
}

/* The seconds that the node maps to a revision, from `first_s` to the present of its clock. */
static uint32_t count_recorded(uint32_t seat, uint64_t first_s)
{
    const struct timeline *timeline = &service_of(seat)->reads.times.timeline;
    uint32_t count = 0;
    for (uint64_t s = first_s; s <= wall_us_of(seat) / 1000000; s++) {
        count += timeline_find_revision(timeline, s).verdict == TIMELINE_KNOWN;
    }
    return count;
}

static void a_clock_that_steps_is_not_recorded_before_it_is_compared(void **state)
{
    (void)state;
    start(3);
    nodes_run(rig.nodes, 11000);
    for (int sign = -1; sign <= 1; sign += 2) {
        rig.clock_ms[0] = sign * HOUR_MS;
        uint64_t step_s = wall_us_of(0) / 1000000;
        for (int i = 0; i < 15; i++) {
            nodes_run(rig.nodes, 1000);
            assert_int_equal(count_recorded(0, step_s), 0);
        }
    }
    rig.clock_ms[0] = 0;
    nodes_run(rig.nodes, 15000);
    assert_int_equal(count_recorded(0, wall_us_of(0) / 1000000 - 2), 3);
}

static void a_clock_that_is_wrong_from_the_start_leaves_no_record(void **state)
{
    (void)state;
    rig.clock_ms[0] = -HOUR_MS;
    rig.mute = 7;
    start(3);
    nodes_run(rig.nodes, 2000);
    uint64_t first_s = wall_us_of(0) / 1000000 - 60;
    assert_true(count_recorded(0, first_s) > 0);
    rig.mute = 0;
    nodes_run(rig.nodes, 8000);
    assert_int_equal(count_recorded(0, first_s), 0);
    assert_true(count_recorded(1, wall_us_of(1) / 1000000 - 60) >= 9);
}

static void a_write_before_an_outage_is_not_dated_to_its_end(void **state)
{
    (void)state;
    start(3);
    const uint64_t written_s = wall_us_of(0) / 1000000;
    rig.starved = 1;
    // The leader reports a decision late only if its entry closely follows another (A6).
    (void)nodes_await(rig.nodes, nodes_delete(rig.nodes, 2, "missing"), 1000);
    const uint64_t ticket = nodes_put(rig.nodes, 2, "k", "v");
    assert_int_equal(nodes_await(rig.nodes, ticket, 1000)->reply.result.status,
                     CS_CREATED);
    rig.cut = 3;
    nodes_kill(rig.nodes, 2);
    nodes_run(rig.nodes, 9000);
    assert_int_equal(kv_revision(replica_state(rig.nodes->node[1].replica)), 0);
    rig.cut = 0;
    nodes_run(rig.nodes, 1000); // the new leader cannot decide its log's tail yet
    rig.starved = 0;
    nodes_run(rig.nodes, 9000);
    for (uint32_t seat = 0; seat < 2; seat++) {
        const struct timeline *timeline = &service_of(seat)->reads.times.timeline;
        assert_true(timeline_find_oldest(timeline, 1) > written_s);
        assert_int_equal(timeline_find_time(timeline, 1), 0);
    }
}

static void the_newest_backup_ages_on_all_nodes(void **state)
{
    (void)state;
    start(3);
    expect(1, OP_STATUS, HEALTHY ",\"backup_age_ms\":null");
    peer_reports_note_backup(&service_of(2)->peer_reports);
    nodes_run(rig.nodes, 1000);
    peer_reports_note_backup(&service_of(0)->peer_reports);
    nodes_run(rig.nodes, 500);
    struct cs_buffer late = rig.last_sent;
    rig.last_sent = (struct cs_buffer){};
    nodes_run(rig.nodes, 5000);
    nodes_deliver(rig.nodes, 1, view_of_buffer(&late));
    buffer_fini(&late);
    for (uint32_t seat = 0; seat < 3; seat++) {
        expect(seat, OP_METRICS, "\nconsens_backup_age_seconds 5.");
    }
    expect(1, OP_METRICS, "\nconsens_backups_total 0");
}

static void a_stale_report_is_unknown_and_does_not_count(void **state)
{
    (void)state;
    start(3);
    rig.mute = 2;
    nodes_run(rig.nodes, PEER_REPORTS_STALE_MS + 2 * PEER_REPORTS_CUT_MS);
    expect(0, OP_STATUS,
           "but one failure could cause an outage; n2 is in an unknown state.");
    expect(0, OP_STATUS, "n2 is unknown: its reports are late");
    expect(0, OP_MEMBERS, "\"report\":null");
}

static void a_secure_peer_shows_nothing_to_a_caller_without_a_credential(void **state)
{
    (void)state;
    start(3);
    service_of(1)->settings.security = SERVICE_SECURE;
    service_of(1)->settings.durability = WAL_SYNC + 1;
    service_of(1)->settings.version = "9.1.0";
    rig.clock_ms[1] = HOUR_MS;
    nodes_run(rig.nodes, 300);
    expect(0, OP_STATUS, "n2 is unknown: it shows its state only to callers with a");
    rig.cut = 6;
    nodes_run(rig.nodes, 5000);
    expect(0, OP_STATUS, "\"summary\":\"n2 cannot serve: the cluster works");
    assert_null(strstr(page(0, OP_STATUS), "clock"));
    assert_null(strstr(page(0, OP_STATUS), "9.1.0"));
    assert_null(strstr(strstr(page(0, OP_STATUS), "findings"), "durability"));
    assert_null(strstr(page(0, OP_MEMBERS), "9.1.0"));
    assert_null(strstr(page(0, OP_METRICS), "durability"));
}

static bool has_sample(uint32_t seat, const char *name)
{
    char text[64];
    (void)snprintf(text, sizeof text, "{\"name\":\"%s\",\"age_ms\":", name);
    return strstr(page(seat, OP_ACTIVITY), text) != nullptr;
}

static void a_poll_of_one_node_brings_all_samples_to_all(void **state)
{
    (void)state;
    start(3);
    service_of(1)->settings.durability = WAL_SYNC + 1;
    expect(0, OP_ACTIVITY, "]}},{\"name\":\"n2\"},{\"name\":\"n3\"}]}");
    nodes_run(rig.nodes, 100);
    assert_true(has_sample(2, "n1") && has_sample(2, "n2") && has_sample(0, "n3"));
    expect(2, OP_ACTIVITY, "\"warnings\":[\"");

    // Without further polls, the samples expire.
    nodes_run(rig.nodes, ACTIVITY_STALE_MS);
    assert_false(has_sample(0, "n2"));
}

static void many_polls_send_few_samples(void **state)
{
    (void)state;
    start(3);
    rig.sent_count = 0;
    for (uint32_t i = 0; i < 100; i++) {
        assert_true(has_sample(i % 3, (const char *[]){"n1", "n2", "n3"}[i % 3]));
        nodes_run(rig.nodes, 10);
    }
    assert_in_range(rig.sent_count, 3, 1000 / ACTIVITY_EVERY_MS + 2); // with a report
}

static void a_malformed_or_private_sample_is_not_shown(void **state)
{
    (void)state;
    start(3);
    const struct peer_note note = {1, ACTIVITY_NOTE_FURTHER, true, view_of_text("{}]")};
    activity_receive(&service_of(0)->activity, &note);
    assert_false(has_sample(0, "n2"));
    service_of(1)->settings.security = SERVICE_SECURE;
    nodes_run(rig.nodes, 300);
    assert_false(has_sample(0, "n2"));
    assert_true(has_sample(0, "n3"));
}

static void every_node_names_the_clock_that_is_off(void **state)
{
    (void)state;
    start(3);
    for (int sign = -1; sign <= 1; sign += 2) {
        rig.clock_ms[1] = sign * HOUR_MS;
        nodes_run(rig.nodes, 3 * PEER_REPORTS_EVERY_MS + 10);
        for (uint32_t seat = 0; seat < 3; seat++) {
            expect(seat, OP_STATUS,
                   "\"ok\",\"summary\":\"All 3 nodes are up, and the "
                   "cluster can lose 1; the "
                   "clock of n2 is out of sync.");
            expect(seat, OP_STATUS,
                   sign < 0 ? "n2 is 3600.0 s behind" : "n2 is 3600.0 s ahead");
        }
    }
    nodes_kill(rig.nodes, 0);
    nodes_run(rig.nodes, 2000);
    expect(2, OP_STATUS, "the clocks of n2 and n3 are out of sync");
    rig.clock_ms[1] = 900;
    nodes_run(rig.nodes, 3 * PEER_REPORTS_EVERY_MS + 10);
    assert_null(strstr(page(2, OP_STATUS), "clock"));
}

static void a_late_report_is_no_wrong_clock(void **state)
{
    (void)state;
    start(3);
    struct cs_buffer late = rig.last_sent;
    rig.last_sent = (struct cs_buffer){};
    nodes_run(rig.nodes, 5000);
    nodes_deliver(rig.nodes, 1, view_of_buffer(&late));
    expect(1, OP_STATUS, HEALTHY);
    buffer_fini(&late);
}

static void an_unchanged_state_is_sent_once_in_a_period(void **state)
{
    (void)state;
    start(3);
    rig.sent_count = 0;
    nodes_run(rig.nodes, 5 * (uint64_t)PEER_REPORTS_EVERY_MS);
    assert_int_equal(rig.sent_count, 5);
}

static void the_largest_report_fits_a_small_frame(void **state)
{
    (void)state;
    struct node_report report;
    memset(&report, 'x', sizeof report);
    report.backup_age_ms = report.wall_ms = report.lead_ms = NODE_REPORT_MS_MAX;
    report.is_fit = report.is_private = 1;
    report.release[sizeof report.release - 1] = '\0';
    report.obstacle[sizeof report.obstacle - 1] = '\0';
    report.warnings[sizeof report.warnings - 1] = '\0';
    struct cs_buffer body = {};
    struct cs_buffer frame = {};
    node_report_pack(&body, &report);
    wire_pack_renewed(&frame,
                      &(struct wire_renewed){.cluster_id = {UINT64_MAX, UINT64_MAX},
                                             .branch = 1,
                                             .result = view_of_buffer(&body)});
    assert_in_range(frame.bytes, body.bytes, NODE_REPORT_FRAME_BYTES_MAX);
    assert_false(node_report_unpack(view_of(body.data, body.bytes - 1), &report));
    buffer_append(&body, "\1", 1); // as from a later release
    assert_true(node_report_unpack(view_of_buffer(&body), &report));
    body.data[body.bytes - 2] = '\033';
    assert_false(node_report_unpack(view_of_buffer(&body), &report));
    buffer_fini(&body);
    buffer_fini(&frame);
}

static void too_many_warnings_are_cut_between_kinds(void **state)
{
    (void)state;
    start(3);
    static const char WARNING[] = "certificate\0it expires";
    struct cs_buffer warnings = {};
    for (int i = 0; i < 40; i++) {
        buffer_append(&warnings, WARNING, sizeof WARNING);
    }
    const struct node_report report =
        peer_reports_describe(&service_of(0)->peer_reports, view_of_buffer(&warnings));
    assert_int_equal(strlen(report.warnings), 21 * strlen("certificate "));
    buffer_fini(&warnings);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_write_before_an_outage_is_not_dated_to_its_end, end),
        cmocka_unit_test_teardown(a_peers_warning_is_named_and_changes_no_health, end),
        cmocka_unit_test_teardown(every_node_names_a_cut_link_to_the_leader, end),
        cmocka_unit_test_teardown(a_step_of_the_own_clock_blames_no_peer, end),
        cmocka_unit_test_teardown(
            a_clock_that_steps_is_not_recorded_before_it_is_compared, end),
        cmocka_unit_test_teardown(a_clock_that_is_wrong_from_the_start_leaves_no_record,
                                  end),
        cmocka_unit_test_teardown(the_newest_backup_ages_on_all_nodes, end),
        cmocka_unit_test_teardown(another_release_is_named, end),
        cmocka_unit_test_teardown(a_report_shows_a_peer_that_is_too_old, end),
        cmocka_unit_test_teardown(peers_that_are_too_old_count_as_down_and_change_no_log,
                                  end),
        cmocka_unit_test_teardown(a_voter_that_cannot_serve_counts_as_failed, end),
        cmocka_unit_test_teardown(three_nodes_cannot_lose_the_one_between_two_followers,
                                  end),
        cmocka_unit_test_teardown(nodes_with_the_same_problem_share_one_message, end),
        cmocka_unit_test(a_full_disk_is_one_problem),
        cmocka_unit_test(a_kind_of_a_newer_release_is_not_printed),
        cmocka_unit_test_teardown(five_nodes_count_only_a_fully_linked_quorum, end),
        cmocka_unit_test_teardown(a_stopped_node_is_unknown_and_blames_no_link, end),
        cmocka_unit_test_teardown(a_peer_that_has_never_reported_does_not_count, end),
        cmocka_unit_test_teardown(a_stale_report_is_unknown_and_does_not_count, end),
        cmocka_unit_test_teardown(
            a_secure_peer_shows_nothing_to_a_caller_without_a_credential, end),
        cmocka_unit_test_teardown(a_poll_of_one_node_brings_all_samples_to_all, end),
        cmocka_unit_test_teardown(many_polls_send_few_samples, end),
        cmocka_unit_test_teardown(a_malformed_or_private_sample_is_not_shown, end),
        cmocka_unit_test_teardown(every_node_names_the_clock_that_is_off, end),
        cmocka_unit_test_teardown(a_late_report_is_no_wrong_clock, end),
        cmocka_unit_test_teardown(an_unchanged_state_is_sent_once_in_a_period, end),
        cmocka_unit_test(the_largest_report_fits_a_small_frame),
        cmocka_unit_test_teardown(too_many_warnings_are_cut_between_kinds, end),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
