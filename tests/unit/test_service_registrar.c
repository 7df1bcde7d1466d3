/* The member table, and the admission of nodes that start as etcd (Z15). */
#include "engine/kv/store/member_table.h"
#include "engine/replica/internal.h"
#include "engine/service/members/member_set.h"
#include "protocol/wire/cluster.h"
#include "unit/support/nodes.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { ID = 77, JOIN_MS = 1500, REFUSAL_MS = LEARNER_ADMISSION_PATIENCE_MS + JOIN_MS };

static struct nodes *nodes;

static enum cs_status ask(uint32_t number, struct cs_view key, struct cs_view value)
{
    const struct request request = {
        .ticket = ++nodes->last_ticket,
        .command.op = {.number = number, .key = key, .value = value},
        .is_etcd = true,
        .timeout_ms = 3000};
    nodes_request(nodes, 0, &request);
    return nodes_await(nodes, request.ticket, 4000)->reply.result.status;
}

static enum cs_status change(uint32_t kind, struct member_entry entry)
{
    struct cs_buffer value = {};
    entry_change_pack(&value, &(struct entry_change){kind, 1, 1, {entry}});
    enum cs_status status =
        ask(OP_MEMBER_ENTRY, view_of(nullptr, 0), view_of_buffer(&value));
    buffer_fini(&value);
    return status;
}

static enum cs_status reserve(uint64_t id, const char *urls, bool is_learner)
{
    return change(ENTRY_RESERVE, (struct member_entry){.id = id,
                                                       .is_learner = is_learner,
                                                       .peer_urls = view_of_text(urls)});
}

static const struct replica *first(void)
{
    return nodes->node[0].replica;
}

static const struct member_entry *find(const char *name)
{
    return member_table_find_name(kv_member_table(replica_state(first())),
                                  view_of_text(name));
}

static void join(uint32_t seat, uint64_t ms)
{
    nodes_join(nodes, seat, 1);
    nodes_run(nodes, ms);
}

static void restart_as_etcd(uint32_t count)
{
    nodes = nodes_new(count);
    nodes->is_as_etcd = true;
    for (uint32_t seat = 0; seat < count; seat++) {
        nodes_kill(nodes, seat);
        nodes_start(nodes, seat, &(struct paxos_recovered){}, 1);
    }
    (void)nodes_run_until_led(nodes);
    assert_int_equal(ask(OP_LEADER, view_of_text("n1"), view_of(nullptr, 0)), CS_OK);
}

static int stop(void **state)
{
    (void)state;
    nodes_free(&nodes);
    return 0;
}

static void one_founder_lists_all_before_it_serves(void **state)
{
    (void)state;
    restart_as_etcd(3);
    assert_int_equal(find("n3")->id, cluster_member_id(view_of_text("n3")));
    assert_true(view_is_text(find("n3")->peer_urls, "http://n3"));
}

static void a_reservation_changes_no_quorum_and_is_unique(void **state)
{
    (void)state;
    restart_as_etcd(1);
    assert_int_equal(reserve(ID, "http://a:1,http://localhost:2", true), CS_OK);
    assert_int_equal(reserve(ID + 1, "https://127.0.0.1:2", false), CS_PRECONDITION);
    assert_int_equal(reserve(ID + 1, "http://b:1", true), CS_CHANGE_REFUSED);
    assert_int_equal(replica_view(first())->members, 1);
    assert_int_equal(change(ENTRY_CANCEL, (struct member_entry){.id = ID}), CS_OK);
    assert_int_equal(change(ENTRY_CANCEL, (struct member_entry){.id = ID}), CS_NOT_FOUND);
}

static void a_single_voter_promotes_an_added_voter(void **state)
{
    (void)state;
    restart_as_etcd(1);
    assert_int_equal(reserve(ID, "http://n2", false), CS_OK);
    join(1, JOIN_MS);
    assert_int_equal(replica_view(first())->voters, 3);
    assert_int_equal(find("n2")->id, ID);
    assert_int_equal(find("n2")->stage, ENTRY_STARTED);
    // Only a removal from Config ends it now.
    assert_int_equal(change(ENTRY_CANCEL, (struct member_entry){.id = ID}),
                     CS_PRECONDITION);
}

static void an_added_learner_waits_for_its_promotion(void **state)
{
    (void)state;
    restart_as_etcd(2);
    assert_int_equal(reserve(ID, "http://n3", true), CS_OK);
    join(2, JOIN_MS);
    assert_int_equal(member_kind_of(first(), 2), MEMBER_KIND_REPLICA);
    assert_int_equal(ask(OP_MEMBER_PROMOTE, view_of_text("n3"), view_of(nullptr, 0)),
                     CS_OK);
    nodes_run(nodes, JOIN_MS);
    assert_int_equal(replica_view(first())->voters, 7);
}

static void a_removed_member_stays_out_until_it_is_added(void **state)
{
    (void)state;
    restart_as_etcd(3);
    nodes_kill(nodes, 2);
    assert_int_equal(ask(OP_MEMBER_REMOVE, view_of_text("n3"), view_of(nullptr, 0)),
                     CS_OK);
    join(2, REFUSAL_MS);
    assert_null(find("n3"));
    assert_int_equal(replica_view(first())->members, 3);
    assert_int_equal(learner_admission_refusal(nodes->node[2].replica),
                     PAXOS_TICKET_NO_ENTRY);
    assert_int_equal(reserve(ID, "http://n3", false), CS_OK);
    nodes_run(nodes, JOIN_MS);
    assert_int_equal(find("n3")->id, ID);
    assert_int_equal(replica_view(first())->voters, 7);
}

static void a_name_at_another_address_replaces_no_member(void **state)
{
    (void)state;
    restart_as_etcd(3);
    const struct paxos_id directory =
        paxos_config_of(replica_core(first()))->incarnation[2];
    const struct member_entry moved = {.id = find("n3")->id,
                                       .peer_urls = view_of_text("http://far")};
    assert_int_equal(change(ENTRY_UPDATE, moved), CS_OK);
    assert_int_equal(reserve(ID, "http://n3", false), CS_OK);
    nodes_kill(nodes, 2);
    join(2, REFUSAL_MS);
    assert_int_equal(learner_admission_refusal(nodes->node[2].replica),
                     PAXOS_TICKET_NAME_TAKEN);
    assert_memory_equal(&paxos_config_of(replica_core(first()))->incarnation[2],
                        &directory, sizeof directory);
}

static void a_wiped_member_returns_with_its_id(void **state)
{
    (void)state;
    restart_as_etcd(3);
    nodes_kill(nodes, 2);
    join(2, REFUSAL_MS);
    assert_int_equal(member_kind_of(nodes->node[2].replica, 2), MEMBER_KIND_VOTER);
    assert_int_equal(find("n3")->id, cluster_member_id(view_of_text("n3")));
}

static void the_next_leader_completes_an_admission(void **state)
{
    (void)state;
    // The leader dies at each step from the first call to the vote.
    for (uint64_t ms = 0; ms < 800; ms += 37) {
        restart_as_etcd(3);
        assert_int_equal(reserve(ID, "http://n4", false), CS_OK);
        join(3, ms);
        nodes_kill(nodes, 0);
        nodes_run(nodes, REFUSAL_MS);
        const struct replica *added = nodes->node[3].replica;
        const struct member_entry *entry =
            member_table_find_id(kv_member_table(replica_state(added)), ID);
        assert_int_equal(member_kind_of(added, 3), MEMBER_KIND_VOTER);
        assert_int_equal(entry->stage, ENTRY_STARTED);
        nodes_free(&nodes);
    }
}

static void empty_nodes_with_the_state_existing_found_nothing(void **state)
{
    (void)state;
    restart_as_etcd(2);
    nodes_kill(nodes, 0);
    nodes_kill(nodes, 1);
    join(0, 0);
    join(1, JOIN_MS);
    assert_int_equal(paxos_config_of(replica_core(first()))->member_count, 0);
}

static void a_restore_drops_the_table_unless_it_is_a_takeover(void **state)
{
    (void)state;
    const struct member_entry member = {.id = ID, .name = view_of_text("m")};
    struct kv *kv = kv_new();
    assert_true(kv_import_member(kv, &member));
    assert_false(kv_import_member(kv, &member));
    kv_forget_members(kv);
    assert_int_equal(kv_member_table(kv)->count, 1);
    kv_destroy(&kv);
    restart_as_etcd(1);
    kv_forget_members(nodes->node[0].replica->kv);
    assert_null(find("n1"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(one_founder_lists_all_before_it_serves, stop),
        cmocka_unit_test_teardown(a_reservation_changes_no_quorum_and_is_unique, stop),
        cmocka_unit_test_teardown(a_single_voter_promotes_an_added_voter, stop),
        cmocka_unit_test_teardown(an_added_learner_waits_for_its_promotion, stop),
        cmocka_unit_test_teardown(a_removed_member_stays_out_until_it_is_added, stop),
        cmocka_unit_test_teardown(a_name_at_another_address_replaces_no_member, stop),
        cmocka_unit_test_teardown(a_wiped_member_returns_with_its_id, stop),
        cmocka_unit_test(the_next_leader_completes_an_admission),
        cmocka_unit_test_teardown(empty_nodes_with_the_state_existing_found_nothing,
                                  stop),
        cmocka_unit_test_teardown(a_restore_drops_the_table_unless_it_is_a_takeover,
                                  stop),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
