/* Which guest a leader names in place of a silent member, and when (M2, Z11). */
#include "paxos/core.h"
#include "unit/support/guests.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { SILENT_MS = 3000, TALK_MS = 200 };

struct cast {           // who says something each TALK_MS
    bool is_old;        // seat 1: does not read the new messages
    bool is_silent;     // seat 1 says nothing at all
    bool has_member;    // seat 2: its member lives
    uint32_t guests;    // ... and so many guests answer there, in turn
    bool are_elsewhere; // ... at other addresses: they ask, and are not reached
};

static void settle(struct paxos_rig *rig)
{
    struct paxos_message message = paxos_rig_accepted_from(rig, 1, rig->view.length);
    message.accepted.stream = rig->core->peers[1].stream;
    paxos_rig_receive(rig, &message);
}

static void make_settled(struct paxos_rig *rig)
{
    paxos_rig_make_leader(rig);
    settle(rig);
}

static void say_hello(struct paxos_rig *rig, uint32_t seat)
{
    struct paxos_message message = paxos_rig_hello(rig, seat);
    paxos_rig_receive(rig, &message);
}

static void talk(struct paxos_rig *rig, const struct cast *cast, uint64_t turn)
{
    const struct paxos_config config = *paxos_config_of(rig->core);
    if (!cast->is_silent) {
        say_hello(rig, 1);
    }
    if (!cast->is_silent && !cast->is_old) {
        struct paxos_message message = members_message(rig, 1, &config);
        message.members.answers = rig->settings.nonce;
        paxos_rig_receive(rig, &message);
    }
    if (cast->has_member) {
        say_hello(rig, GUEST_SEAT);
    }
    if (cast->guests > 0) {
        struct paxos_message message = members_message(rig, GUEST_SEAT, &config);
        message.from_incarnation = guest_id((uint32_t)(turn % cast->guests));
        message.members.config.is_guest = 1;
        message.members.asks = 99;
        message.members.answers = cast->are_elsewhere ? 0 : rig->settings.nonce;
        paxos_rig_receive(rig, &message);
    }
}

/* True: a guest was named, by the last step. */
static bool goes_on(struct paxos_rig *rig, const struct cast *cast, uint64_t ms)
{
    uint64_t until_ms = rig->now_ms + ms;
    uint64_t next_ms = rig->now_ms;
    uint64_t turn = 0;
    while (rig->now_ms < until_ms) {
        if (rig->now_ms >= next_ms) {
            talk(rig, cast, turn++);
            next_ms = rig->now_ms + TALK_MS;
        }
        paxos_rig_tick(rig);
        if (paxos_rig_has_traced(rig, PAXOS_TRACE_NAMED)) {
            return true;
        }
    }
    return false;
}

static void leader_names_a_guest_in_place_of_a_silent_member(void **state)
{
    (void)state;
    struct paxos_rig rig;
    const struct cast cast = {.guests = 1};
    make_settled(&rig);
    uint32_t round = rig.view.promised.round;
    assert_true(goes_on(&rig, &cast, 2 * SILENT_MS));
    const struct paxos_config *config = paxos_config_of(rig.core);
    assert_int_equal(rig.view.role, PAXOS_PREPARING);
    assert_int_equal(rig.view.promised.round, round + 1);
    assert_true(is_same_id(config->incarnation[GUEST_SEAT], guest_id(0)));
    assert_int_equal(config->named[GUEST_SEAT], round + 1);
    assert_true(config->node[GUEST_SEAT] >= FIRST_NODE);
    assert_int_equal(config->named[1], 0);
    // The ballot and its Config are durable before anybody hears of them.
    assert_int_equal(rig.effects.persist.kind, PAXOS_PERSIST_PROMISE);
    assert_null(paxos_rig_sent_now(&rig, PAXOS_PREPARE_MEMBERS, 1));
    for (uint32_t seat = 1; seat < 3; seat++) {
        const struct paxos_message *sent =
            paxos_rig_sent_after_sync(&rig, PAXOS_PREPARE_MEMBERS, seat);
        assert_non_null(sent);
        assert_memory_equal(&sent->prepare.config, config, sizeof *config);
        assert_true(is_same_id(sent->to_incarnation, config->incarnation[seat]));
    }
    paxos_rig_fini(&rig);
}

static void a_member_is_replaced_after_three_seconds_not_before(void **state)
{
    (void)state;
    struct paxos_rig rig;
    const struct cast before = {.guests = 1, .has_member = true};
    const struct cast after = {.guests = 1};
    make_settled(&rig);
    assert_false(goes_on(&rig, &before, 3 * SILENT_MS));
    assert_false(goes_on(&rig, &after, SILENT_MS - 2 * TALK_MS));
    assert_true(goes_on(&rig, &after, 4 * TALK_MS));
    paxos_rig_fini(&rig);
}

static void a_guest_at_another_address_is_never_named(void **state)
{
    (void)state;
    struct paxos_rig rig;
    const struct cast cast = {.guests = 1, .are_elsewhere = true};
    make_settled(&rig);
    assert_false(goes_on(&rig, &cast, 5 * SILENT_MS));
    // It is asked back, at the address of its seat.
    struct paxos_message message =
        members_message(&rig, GUEST_SEAT, &rig.recovered.config);
    message.members.config.is_guest = 1;
    message.members.asks = 99;
    paxos_rig_receive(&rig, &message);
    const struct paxos_message *asked =
        paxos_rig_sent_after_sync(&rig, PAXOS_MEMBERS, GUEST_SEAT);
    assert_non_null(asked);
    assert_int_equal(asked->members.answers, 99);
    assert_int_equal(asked->members.asks, rig.settings.nonce);
    paxos_rig_fini(&rig);
}

static void nobody_is_named_before_a_quorum_can_read_it(void **state)
{
    (void)state;
    struct paxos_rig rig;
    const struct cast old = {.guests = 1, .is_old = true};
    const struct cast silent = {.guests = 1, .is_silent = true};
    const struct cast updated = {.guests = 1};
    make_settled(&rig);
    assert_false(goes_on(&rig, &old, 3 * SILENT_MS));
    assert_false(goes_on(&rig, &silent, 3 * SILENT_MS));
    assert_true(goes_on(&rig, &updated, 3 * SILENT_MS));
    paxos_rig_fini(&rig);
}

static void a_guest_that_has_gone_is_not_named(void **state)
{
    (void)state;
    struct paxos_rig rig;
    const struct cast with_guest = {.guests = 1};
    const struct cast without = {0};
    make_settled(&rig);
    assert_false(goes_on(&rig, &with_guest, SILENT_MS / 2));
    assert_false(goes_on(&rig, &without, 3 * SILENT_MS));
    paxos_rig_fini(&rig);
}

static void of_two_guests_for_one_seat_one_is_named(void **state)
{
    (void)state;
    struct paxos_rig rig;
    const struct cast cast = {.guests = 2};
    make_settled(&rig);
    assert_true(goes_on(&rig, &cast, 2 * SILENT_MS));
    const struct paxos_config named = *paxos_config_of(rig.core);
    paxos_rig_persisted(&rig);
    struct paxos_message promise = paxos_rig_promise_from(&rig, 1);
    paxos_rig_receive(&rig, &promise);
    paxos_rig_persisted(&rig);
    assert_int_equal(rig.view.role, PAXOS_LEADER);
    settle(&rig);
    // The other one goes on asking. While the named one lives it stays a guest.
    const struct paxos_id named_id = named.incarnation[GUEST_SEAT];
    const struct cast other = {.guests = is_same_id(named_id, guest_id(0)) ? 2 : 1};
    for (int i = 0; i < 30; i++) {
        struct paxos_message alive = paxos_rig_message(PAXOS_ACCEPTED, GUEST_SEAT, &rig);
        alive.from_incarnation = named_id;
        paxos_rig_receive(&rig, &alive);
        assert_false(goes_on(&rig, &other, SILENT_MS / 5));
    }
    assert_memory_equal(paxos_config_of(rig.core), &named, sizeof named);
    paxos_rig_fini(&rig);
}

static void a_follower_names_nobody(void **state)
{
    (void)state;
    struct paxos_rig rig;
    (void)paxos_rig_make_follower(&rig, 1);
    const struct cast cast = {.guests = 1};
    assert_false(goes_on(&rig, &cast, 800)); // before it stands for election itself
    assert_null(paxos_rig_sent_after_sync(&rig, PAXOS_MEMBERS, 1));
    paxos_rig_fini(&rig);
}

/* ---- the switch (Z11) ---- */

static void a_leader_names_nobody_until_it_is_settled_and_has_applied(void **state)
{
    (void)state;
    struct paxos_rig rig;
    const struct cast cast = {.guests = 1};
    paxos_rig_make_leader(&rig);
    assert_false(goes_on(&rig, &cast, SILENT_MS + 2 * TALK_MS));
    struct paxos_message promise = paxos_rig_promise_from(&rig, 1); // of a new stream
    paxos_rig_receive(&rig, &promise);
    rig.is_applying = true;
    settle(&rig);
    assert_false(goes_on(&rig, &cast, 2 * TALK_MS));
    rig.is_applying = false;
    assert_true(goes_on(&rig, &cast, 2 * TALK_MS));
    paxos_rig_fini(&rig);
}

static void the_switch_needs_every_promise_and_ends_naming(void **state)
{
    (void)state;
    struct paxos_rig rig;
    const struct cast cast = {.guests = 1};
    const struct paxos_event event = {.type = PAXOS_EVENT_PROPOSE,
                                      .entry = paxos_rig_entry(0, 1),
                                      .is_switch = true};
    make_settled(&rig);
    assert_false(rig.view.can_switch);
    paxos_rig_step(&rig, &event);
    assert_int_equal(rig.effects.refusal, PAXOS_REFUSED_SWITCH);
    struct paxos_message promise = paxos_rig_promise_from(&rig, GUEST_SEAT);
    paxos_rig_receive(&rig, &promise);
    assert_true(rig.view.can_switch);
    paxos_rig_step(&rig, &event);
    assert_int_equal(rig.effects.proposed_slot, 1);
    assert_false(goes_on(&rig, &cast, 2 * SILENT_MS));
    paxos_rig_fini(&rig);
}

static struct paxos_config
with_guest(struct paxos_config config, uint32_t seat, uint32_t round)
{
    config.incarnation[seat] = guest_id(round);
    config.node[seat] = FIRST_NODE + round;
    config.named[seat] = round;
    return config;
}

static void a_replaced_directory_cannot_spread_its_appointment(void **state)
{
    (void)state;
    struct paxos_rig rig;
    paxos_rig_init(&rig, 0, 3);
    const struct paxos_config pending = with_guest(rig.recovered.config, 0, 2);
    rig.recovered.config = with_guest(rig.recovered.config, GUEST_SEAT, 3);
    paxos_rig_start(&rig);
    struct paxos_message message = members_message(&rig, GUEST_SEAT, &pending);
    paxos_rig_must_ignore(&rig, &message);
    paxos_rig_set_sender(&message, 1); // a member is believed
    paxos_rig_must_halt(&rig, &message, PAXOS_HALT_REPLACED);
    paxos_rig_fini(&rig);
    paxos_rig_make(&rig); // ... but not after the switch
    paxos_rig_step(&rig,
                   &(struct paxos_event){.type = PAXOS_EVENT_TICK, .is_switched = true});
    paxos_rig_receive(&rig, &message);
    assert_int_equal(rig.effects.halt, PAXOS_HALT_NONE);
    paxos_rig_fini(&rig);
}

static void a_promise_forgets_appointments_that_were_only_heard_of(void **state)
{
    (void)state;
    struct paxos_rig rig;
    paxos_rig_make(&rig);
    const struct paxos_config pending = with_guest(rig.recovered.config, GUEST_SEAT, 2);
    struct paxos_message message = members_message(&rig, 1, &pending);
    paxos_rig_receive(&rig, &message);
    paxos_rig_promise(&rig, paxos_rig_ballot(3, 1));
    paxos_rig_take_over(&rig);
    assert_int_equal(paxos_config_of(rig.core)->named[GUEST_SEAT], 0);
    paxos_rig_fini(&rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(leader_names_a_guest_in_place_of_a_silent_member),
        cmocka_unit_test(a_member_is_replaced_after_three_seconds_not_before),
        cmocka_unit_test(a_guest_at_another_address_is_never_named),
        cmocka_unit_test(nobody_is_named_before_a_quorum_can_read_it),
        cmocka_unit_test(a_guest_that_has_gone_is_not_named),
        cmocka_unit_test(of_two_guests_for_one_seat_one_is_named),
        cmocka_unit_test(a_follower_names_nobody),
        cmocka_unit_test(a_leader_names_nobody_until_it_is_settled_and_has_applied),
        cmocka_unit_test(the_switch_needs_every_promise_and_ends_naming),
        cmocka_unit_test(a_replaced_directory_cannot_spread_its_appointment),
        cmocka_unit_test(a_promise_forgets_appointments_that_were_only_heard_of),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
