/* Replicas while members change: cards and routes (Z9), limits and forwarding. */
#include "base/level.h"
#include "engine/kv/state.h"
#include "engine/replica/internal.h"
#include "support/address_book.h"
#include "unit/support/nodes.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { SILENT_MS = 3000 }; // before a seat is given to another directory

static struct nodes *nodes;
static struct wire_frame frame; // large
static struct {
    uint32_t counts[PAXOS_MESSAGE_TYPES];
    uint32_t refusals;
    uint32_t cut;                     // mask of two seats between which all is lost
    struct paxos_message hello_reply; // the last of seat 2 to a Hello of seat 0
    struct paxos_message rosters[NODES_MAX]; // the last one of each seat
    struct cs_buffer forward;                // the first one
} tap;

static bool watch(void *context, const struct nodes_frame *queued)
{
    (void)context;
    assert_int_equal(wire_unpack(view_of_buffer(&queued->bytes), &frame), WIRE_OK);
    tap.refusals += frame.kind == WIRE_REFUSED;
    if (frame.kind == WIRE_FORWARD && tap.forward.bytes == 0) {
        buffer_append(&tap.forward, queued->bytes.data, queued->bytes.bytes);
    }
    if (frame.kind != WIRE_CORE) {
        return true;
    }
    if ((1u << queued->from | 1u << queued->to) == tap.cut) {
        return false;
    }
    if (frame.core.type == PAXOS_HELLO_REPLY && queued->from == 2 &&
        frame.core.hello_reply.author == 2 && frame.core.hello_reply.about == 0 &&
        queued->to == 0) {
        tap.hello_reply = frame.core;
    }
    tap.counts[frame.core.type]++;
    if (frame.core.type == PAXOS_CONFIG) {
        tap.rosters[queued->from] = frame.core;
    }
    return true;
}

static void begin(uint32_t count)
{
    memset(&tap, 0, sizeof tap);
    nodes = nodes_new(count);
    nodes->filter = watch;
}

static int end(void **state)
{
    (void)state;
    nodes_free(&nodes);
    buffer_fini(&tap.forward);
    return 0;
}

static struct replica *at(uint32_t seat)
{
    return nodes->node[seat].replica;
}

static enum cs_status put(uint32_t seat, const char *key, const char *value)
{
    return nodes_await(nodes, nodes_put(nodes, seat, key, value), 1000)
        ->reply.result.status;
}

static void await_members(uint32_t seat, uint32_t members, uint32_t voters)
{
    const struct paxos_view *view = replica_view(at(seat));
    for (int i = 0; i < 2 * SILENT_MS; i++) {
        if (view->members == members && view->voters == voters &&
            view->leader_index != NO_MEMBER &&
            paxos_config_of(replica_core(at(seat)))->is_joining == 0) {
            nodes_run(nodes, 300);
            return;
        }
        nodes_run(nodes, 1);
    }
    fail_msg("members are %x and voters %x", view->members, view->voters);
}

static void note_verdict(void *context, const struct paxos_change *change)
{
    (void)context;
    *(uint32_t *)nodes->context = change->verdict;
}

static uint32_t change(uint32_t seat, uint32_t kind, const char *name)
{
    static uint64_t last_id;
    const struct paxos_change request = {.id = ++last_id,
                                         .name = member_name_digest(name),
                                         .kind = kind};
    static uint32_t verdict;
    verdict = PAXOS_VERDICT_NONE;
    nodes->context = &verdict;
    at(seat)->observer.change_judged = note_verdict;
    for (int i = 0; i < 100 && verdict == PAXOS_VERDICT_NONE; i++) {
        replica_change(at(seat), &request);
        nodes_run(nodes, 20);
    }
    return verdict;
}

static void founders_raise_the_level_and_store_their_addresses(void **state)
{
    (void)state;
    begin(3);
    for (uint32_t seat = 0; seat < 3; seat++) {
        at(seat)->kv->level = LEVEL_PLAIN;
    }
    (void)nodes_run_until_led(nodes);
    nodes_run(nodes, 1500);
    for (uint32_t seat = 0; seat < 3; seat++) {
        assert_int_equal(kv_level(at(seat)->kv), LEVEL_OWN);
        assert_in_range(nodes->node[seat].books_stored, 1, 3);
        assert_int_equal(replica_member_info(at(seat), (seat + 1) % 3)->boot, 1);
    }
}

static void one_node_grows_to_three_and_shrinks_with_a_gap(void **state)
{
    (void)state;
    begin(1);
    (void)nodes_run_until_led(nodes);
    assert_int_equal(put(0, "a", "1"), CS_CREATED);
    assert_string_equal(replica_name(at(0), 1), "?");
    nodes_join(nodes, 1, 1);
    uint64_t early = nodes_put(nodes, 1, "b", "2"); // it waits for the admission
    await_members(1, 0x3, 0x1);
    assert_int_equal(nodes_status_of(nodes, early), CS_CREATED);
    nodes_join(nodes, 2, 1);
    await_members(2, 0x7, 0x7);
    assert_string_equal(replica_name(at(1), 2), "n3");
    assert_int_equal(nodes->trace_counts[PAXOS_TRACE_ADMITTED], 1 + 2);
    assert_int_equal(change(2, PAXOS_CHANGE_REMOVE, "n2"), PAXOS_VERDICT_DONE);
    assert_int_equal(replica_halt(at(1)), PAXOS_HALT_REMOVED);
    assert_string_equal(nodes->node[0].routes[1], "n2");
    nodes_kill(nodes, 1);
    assert_int_equal(put(2, "c", "3"), CS_CREATED);
    nodes_run(nodes, SILENT_MS + 200);
    assert_string_equal(nodes->node[0].routes[1], "");
    assert_string_equal(replica_name(at(0), 1), "n2");
    assert_int_equal(change(2, PAXOS_CHANGE_REMOVE, "n1"), PAXOS_VERDICT_DONE);
    assert_int_equal(put(2, "d", "4"), CS_CREATED);
    assert_int_equal(kv_revision(at(2)->kv), 4);
}

/* Seat 0 gets the last ROSTER of seat 1 again, with this card alone. */
static void show_card(const struct member_info *card)
{
    struct cs_buffer cards = {};
    struct cs_buffer bytes = {};
    member_info_pack(&cards, card);
    wire_pack_config_message(&bytes, &tap.rosters[1], view_of_buffer(&cards));
    nodes_deliver(nodes, 0, view_of_buffer(&bytes));
    buffer_fini(&cards);
    buffer_fini(&bytes);
}

static void fall_silent(uint32_t seats)
{
    for (uint32_t seat = 0; seat < 3; seat++) {
        if (mask_has(seats, seat)) {
            nodes_kill(nodes, seat);
        }
    }
    nodes_run(nodes, SILENT_MS + 100);
}

static void route_follows_only_a_newer_card_of_the_member(void **state)
{
    (void)state;
    begin(3);
    (void)nodes_run_until_led(nodes);
    nodes_run(nodes, 1100);
    const char *route = nodes->node[0].routes[2];
    struct member_info card = *replica_member_info(at(0), 2);
    uint32_t stored = nodes->node[0].books_stored;
    (void)snprintf(card.peer, sizeof card.peer, "moved");
    show_card(&card); // it is not newer
    card.boot++;
    show_card(&card); // the member still answers at its address
    assert_string_equal(route, "n3");
    fall_silent(1u << 2);
    card.incarnation.high++;
    show_card(&card); // it is of a copy, or of a namesake in another cluster
    assert_string_equal(route, "n3");
    assert_int_equal(nodes->node[0].books_stored, stored);
    card.incarnation.high--;
    card.boot -= 2;
    show_card(&card);
    assert_string_equal(route, "n3");
    card.boot += 2;
    show_card(&card);
    assert_string_equal(route, "moved");
    assert_int_equal(nodes->node[0].books_stored, stored + 1);
    nodes_run(nodes, 1100); // the others still forward the older card
    assert_string_equal(route, "moved");
}

/* A later process of the seat calls seat 0. `stopped`: its card of a run that it ended cleanly. */
static void
call_from(uint32_t seat, const char *address, const struct member_info *stopped)
{
    struct paxos_message roster = tap.rosters[seat];
    struct member_info card = *replica_member_info(at(0), seat);
    struct cs_buffer cards = {};
    struct cs_buffer bytes = {};
    (void)snprintf(card.peer, sizeof card.peer, "%s", address);
    roster.boot = card.boot += 1 + strlen(address);
    roster.config_message.answering = roster.config_message.is_reply = 0;
    member_info_pack(&cards, &card);
    if (stopped != nullptr) {
        member_info_pack(&cards, stopped);
    }
    wire_pack_config_message(&bytes, &roster, view_of_buffer(&cards));
    nodes_deliver(nodes, 0, view_of_buffer(&bytes));
    buffer_fini(&cards);
    buffer_fini(&bytes);
}

static void address_of_the_settings_stays_until_the_node_moves(void **state)
{
    (void)state;
    begin(3);
    for (uint32_t seat = 1; seat < 3; seat++) { // "n2" and "n3" stand for relays
        struct member_info *own = &at(seat)->members.address_book.infos[seat];
        (void)snprintf(own->peer, sizeof own->peer, "inner");
        own->has_joined = seat == 2;
    }
    nodes_run(nodes, 1100);
    assert_string_equal(replica_member_info(at(0), 1)->peer, "inner");
    assert_string_equal(nodes->node[0].routes[1], "n2");
    assert_string_equal(nodes->node[0].routes[2], "inner");
    fall_silent(1u << 1);
    call_from(1, "inner", nullptr);
    assert_string_equal(nodes->node[0].routes[1], "n2");
    call_from(1, "moved", replica_member_info(at(0), 1));
    assert_string_equal(nodes->node[0].routes[1], "moved");
    assert_string_equal(replica_address_book(at(0))->listed[1], "n2");
}

static const char *begin_with_cards(void)
{
    begin(3);
    (void)nodes_run_until_led(nodes);
    nodes_run(nodes, 1100);
    return nodes->node[0].routes[2];
}

static void stated_address_is_only_tried_and_only_for_a_silent_member(void **state)
{
    (void)state;
    const char *route = begin_with_cards();
    uint32_t stored = nodes->node[0].books_stored;
    call_from(2, "clone", nullptr);
    assert_string_equal(route, "n3");
    fall_silent(1u << 2);
    call_from(2, "clone", nullptr);
    assert_string_equal(route, "clone");
    call_from(2, "n3", nullptr); // the member is back
    assert_string_equal(route, "n3");
    nodes_run(nodes, (uint64_t)2 * SILENT_MS);
    call_from(2, "clone", nullptr);
    assert_string_equal(route, "clone");
    nodes_run(nodes, SILENT_MS + 300); // nobody responds there
    assert_string_equal(route, "n3");
    assert_int_equal(nodes->node[0].books_stored, stored);
}

static void caller_with_another_quorum_is_not_tried(void **state)
{
    (void)state;
    const char *route = begin_with_cards();
    fall_silent(1u << 2);
    tap.rosters[2].ballot.round += 10;
    call_from(2, "clone", nullptr);
    assert_string_equal(route, "n3");
}

static void silent_quorum_moves_only_after_a_clean_stop(void **state)
{
    (void)state;
    const char *route = begin_with_cards();
    struct member_info last = *replica_member_info(at(0), 2);
    fall_silent(1u << 1 | 1u << 2);
    for (int i = 0; i < 3; i++) {
        call_from(2, "clone", nullptr);
        nodes_run(nodes, 600);
    }
    assert_string_equal(route, "n3");
    assert_string_equal(replica_refused_address(at(0), 2), "clone");
    last.boot++; // a run that this node does not know
    call_from(2, "moved", &last);
    assert_string_equal(route, "n3");
    last.boot--;
    call_from(2, "moved", &last);
    assert_string_equal(route, "moved");
}

/* ---- the search (G9) ---- */

static bool
is_called_back(uint32_t seat, const char *address, const struct member_info *stopped)
{
    call_from(seat, address, stopped);
    return replica_last_sender(at(0)).may_be_dialed;
}

/* Seat 0 gets this message, and returns what it makes of its sender. */
static struct frame_sender show(const struct paxos_message *message)
{
    struct cs_buffer bytes = {};
    wire_pack_core(&bytes, message, nullptr, nullptr);
    nodes_deliver(nodes, 0, view_of_buffer(&bytes));
    buffer_fini(&bytes);
    return replica_last_sender(at(0));
}

static void only_the_member_is_called_back_while_it_is_heard(void **state)
{
    (void)state;
    (void)begin_with_cards();
    const struct member_info last = *replica_member_info(at(0), 2);
    struct paxos_message roster = tap.rosters[2];
    assert_false(show(&roster).may_be_dialed); // it responds where it is dialed
    assert_false(is_called_back(2, "n3", &last));
    tap.cut = 1u << 0 | 1u << 2;
    nodes_run(nodes, (uint64_t)2 * SILENT_MS);
    assert_false(is_called_back(2, "n3", &last)); // a clone: seat 1 relays the member
    assert_true(show(&roster).may_be_dialed);
    assert_int_equal(replica_last_sender(at(0)).member_index, 2);
    roster.cluster_id.low++;
    assert_false(show(&roster).may_be_dialed);
    roster.cluster_id.low--;
    roster.from_incarnation.low++;
    assert_false(show(&roster).may_be_dialed);
}

static void rival_is_called_back_only_on_the_grounds_of_a_move(void **state)
{
    (void)state;
    (void)begin_with_cards();
    const struct member_info last = *replica_member_info(at(0), 2);
    fall_silent(1u << 2);
    assert_true(is_called_back(2, "n3", nullptr));
    fall_silent(1u << 1);
    assert_false(
        is_called_back(2, "n3", nullptr)); // although the settings list what it states
    assert_true(is_called_back(2, "n3", &last));
}

static void clone_at_a_searched_address_does_not_displace_a_relayed_member(void **state)
{
    (void)state;
    (void)begin_with_cards();
    struct paxos_message response = tap.hello_reply;
    const uint64_t boot = response.boot++;
    tap.cut = 1u << 0 | 1u << 2;
    nodes_run(nodes, SILENT_MS);
    replica_note_roaming(at(0), 1u << 2);
    assert_int_equal(show(&response).kinship, KIN_CLONE);
    assert_int_equal(paxos_member_of(replica_core(at(0)), 2).boot, boot);
    fall_silent(1u << 2);
    (void)show(&response);
    assert_int_equal(paxos_member_of(replica_core(at(0)), 2).boot, boot + 1);
}

static void address_from_the_url_is_only_tried_and_only_for_a_silent_member(void **state)
{
    (void)state;
    const char *route = begin_with_cards();
    uint32_t stored = nodes->node[0].books_stored;
    assert_int_equal(replica_tell_address(at(0), "n3", "told", true), PAXOS_MEMBERS_MAX);
    nodes_run(nodes, 500);
    assert_string_equal(route, "n3");
    fall_silent(1u << 1 | 1u << 2);
    assert_int_equal(replica_tell_address(at(0), "n3", "told", true), 2);
    (void)replica_tell_address(at(0), "n3", "hearsay", false);
    nodes_run(nodes, 500);
    assert_string_equal(route, "told");
    assert_string_equal(replica_peer_address(at(0), 2), "told");
    nodes_run(nodes, PEER_ADDRESSES_TOLD_MS + SILENT_MS);
    assert_string_equal(route, "n3");
    assert_int_equal(nodes->node[0].books_stored, stored);
}

static void applicant_that_is_not_reached_leaves_no_trace(void **state)
{
    (void)state;
    begin(1);
    (void)nodes_run_until_led(nodes);
    nodes_join(nodes, 1, 1);
    struct member_info *own = &at(1)->members.address_book.infos[1];
    (void)snprintf(own->peer, sizeof own->peer, "mistyped");
    nodes_run(nodes, 1000);
    assert_string_equal(nodes->node[0].routes[1], "mistyped");
    assert_int_equal(put(0, "a", "1"), CS_CREATED);
    nodes_kill(nodes, 1);
    nodes_run(nodes, (uint64_t)2 * SILENT_MS);
    assert_int_equal(replica_view(at(0))->members, 0x1);
    assert_string_equal(nodes->node[0].routes[1], "");
    assert_string_equal(replica_address_book(at(0))->dialed[1], "");
    assert_int_equal(nodes->node[0].books_stored, 1);
}

static void new_member_never_has_the_name_of_its_predecessor(void **state)
{
    (void)state;
    begin(3);
    (void)nodes_run_until_led(nodes);
    for (uint32_t seat = 0; seat < 3; seat++) {
        address_book_list(&at(seat)->members.address_book, 3, "removed", "there");
    }
    nodes_join(nodes, 3, 1);
    await_members(3, 0xf, 0xf); // the nodes check the name in each trace
    assert_int_equal(nodes->trace_counts[PAXOS_TRACE_ADMITTED], 3);
    assert_string_equal(replica_address_book(at(1))->dialed[3], "n4");
    assert_string_equal(replica_address_book(at(1))->listed[3], "");
}

static void small_node_without_a_vote_stops_no_write(void **state)
{
    (void)state;
    begin(3);
    uint32_t leader = nodes_run_until_led(nodes);
    assert_int_equal(put(leader, "a", "1"), CS_CREATED);
    nodes->state_bytes_max = 1;
    nodes_join(nodes, 3, 1);
    await_members(3, 0xf, 0x7);
    nodes->is_replica = true;
    nodes_join(nodes, 4, 1);
    await_members(4, 0x1f, 0x7);
    assert_int_equal(change(0, PAXOS_CHANGE_PROMOTE, "n5"), PAXOS_VERDICT_BEHIND);
    assert_int_equal(replica_view(at(leader))->voters, 0x7);
    assert_int_equal(put(4, "b", "2"), CS_CREATED);
    assert_int_equal(put(leader, "c", "3"), CS_CREATED);
    uint64_t read = nodes_get(nodes, 4, "c", 0, 0);
    assert_string_equal((const char *)nodes_await(nodes, read, 100)->value.data, "3");
}

static void small_replica_between_voters_stops_no_write(void **state)
{
    (void)state;
    begin(3);
    uint32_t leader = nodes_run_until_led(nodes);
    uint64_t bytes_max = nodes->state_bytes_max;
    nodes->state_bytes_max = 1;
    nodes->is_replica = true;
    nodes_join(nodes, 3, 1);
    await_members(3, 0xf, 0x7);
    nodes->state_bytes_max = bytes_max;
    nodes->is_replica = false;
    nodes_join(nodes, 4, 1);
    await_members(4, 0x1f, 0x17);
    nodes_run(nodes, 1500); // until every node has told its limit
    assert_int_equal(put(leader, "a", "1"), CS_CREATED);
    assert_true(replica_state_limit(at(leader)).bytes_max > 1);
}

static void replace(uint32_t seat, uint64_t boot)
{
    nodes_kill(nodes, seat);
    nodes_join(nodes, seat, boot);
    await_members(seat, 0x7, 0x7);
}

static void forward_is_not_judged_again_after_the_seat_changed_hands(void **state)
{
    (void)state;
    begin(3);
    uint32_t leader = nodes_run_until_led(nodes);
    uint32_t seat = (leader + 1) % 3;
    assert_int_equal(put(seat, "a", "1"), CS_CREATED);
    at(leader)->reports.limits[seat].bytes_max = 1; // as reported by this directory
    nodes_kill(nodes, seat);
    assert_int_equal(change(leader, PAXOS_CHANGE_REMOVE, replica_name(at(leader), seat)),
                     PAXOS_VERDICT_DONE);
    assert_true(at(leader)->reports.limits[seat].bytes_max == UINT64_MAX);
    nodes_join(nodes, seat, 2);
    await_members(seat, 0x7, 0x7);
    assert_int_equal(put(seat, "b", "2"), CS_CREATED);
    replace(seat, 1); // to the leader, the first contact is back
    tap.refusals = 0;
    nodes_deliver(nodes, leader, view_of_buffer(&tap.forward));
    assert_int_equal(tap.refusals, 0);
    assert_int_equal(put(seat, "c", "3"), CS_CREATED);
    assert_int_equal(kv_revision(at(leader)->kv), 3);
}

/* The survivor of that cluster will call nobody after its recovery (Z10). */
static void an_empty_node_keeps_its_addresses_when_a_cluster_ends(void **state)
{
    (void)state;
    begin(3);
    (void)nodes_run_until_led(nodes);
    nodes_run(nodes, 1500);
    struct paxos_message roster = tap.rosters[0];
    for (uint32_t seat = 0; seat < 3; seat++) {
        nodes_kill(nodes, seat);
    }
    nodes_run(nodes, 10);
    nodes_join(nodes, 2, 1);
    nodes_run(nodes, 10);
    roster.config_message.config.generation = 1;
    roster.config_message.config.name[0] = member_name_digest("n2");
    roster.config_message.config.name[1] = member_name_digest("n1");
    struct cs_buffer bytes = {};
    wire_pack_config_message(&bytes, &roster, view_of_text(""));
    nodes_deliver(nodes, 2, view_of_buffer(&bytes));
    buffer_fini(&bytes);
    assert_string_equal(nodes->node[2].routes[0], "n2");
    nodes_run(nodes, SILENT_MS + 500);
    assert_string_equal(nodes->node[2].routes[0], "n1");
    assert_string_equal(nodes->node[2].routes[1], "n2");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(founders_raise_the_level_and_store_their_addresses,
                                  end),
        cmocka_unit_test_teardown(one_node_grows_to_three_and_shrinks_with_a_gap, end),
        cmocka_unit_test_teardown(route_follows_only_a_newer_card_of_the_member, end),
        cmocka_unit_test_teardown(address_of_the_settings_stays_until_the_node_moves,
                                  end),
        cmocka_unit_test_teardown(
            stated_address_is_only_tried_and_only_for_a_silent_member, end),
        cmocka_unit_test_teardown(caller_with_another_quorum_is_not_tried, end),
        cmocka_unit_test_teardown(silent_quorum_moves_only_after_a_clean_stop, end),
        cmocka_unit_test_teardown(only_the_member_is_called_back_while_it_is_heard, end),
        cmocka_unit_test_teardown(rival_is_called_back_only_on_the_grounds_of_a_move,
                                  end),
        cmocka_unit_test_teardown(
            clone_at_a_searched_address_does_not_displace_a_relayed_member, end),
        cmocka_unit_test_teardown(
            address_from_the_url_is_only_tried_and_only_for_a_silent_member, end),
        cmocka_unit_test_teardown(applicant_that_is_not_reached_leaves_no_trace, end),
        cmocka_unit_test_teardown(new_member_never_has_the_name_of_its_predecessor, end),
        cmocka_unit_test_teardown(small_node_without_a_vote_stops_no_write, end),
        cmocka_unit_test_teardown(small_replica_between_voters_stops_no_write, end),
        cmocka_unit_test_teardown(
            forward_is_not_judged_again_after_the_seat_changed_hands, end),
        cmocka_unit_test_teardown(an_empty_node_keeps_its_addresses_when_a_cluster_ends,
                                  end),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
