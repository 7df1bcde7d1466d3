/* Users in the state: the table, revocation (U4), sessions and keys (U5), saved states (U6). */
#include "engine/kv/auth/users.h"

#include "engine/kv/records/load.h"
#include "engine/kv/records/record.h"
#include "engine/kv/records/save.h"
#include "engine/kv/state.h"
#include "engine/replica/internal.h"
#include "engine/service/access/new_users.h"
#include "node/start/restore.h"
#include "protocol/wire/slot_key.h"
#include "protocol/wire/user.h"
#include "unit/support/nodes.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static struct kv *kv;
static struct response response;
static uint64_t ann; // ids
static uint64_t bob;

/* Applies the command as the log stores it. */
static enum cs_status apply(uint64_t user, struct command command)
{
    struct cs_buffer packed = {};
    command.user = user;
    command_pack(&packed, &command);
    struct reader reader = reader_over(view_of_buffer(&packed), true);
    assert_true(command_unpack(&reader, &command));
    kv_apply(kv, &command, 0, &response);
    buffer_fini(&packed);
    return response.result.status;
}

static struct user user_of(const char *name)
{
    struct user user = {.name = view_of_text(name), .grant_count = 1};
    user.grants[0] = (struct grant){user.name, true};
    (void)snprintf((char *)user.digests.hash, CREDENTIAL_BYTES, "hash of %s", name);
    (void)snprintf((char *)user.digests.key, CREDENTIAL_BYTES, "key of %s", name);
    return user;
}

/* Valid until the next call. */
static struct command adding(struct user user)
{
    static struct cs_buffer value;
    value.bytes = 0;
    user_pack(&value, &user);
    return (struct command){.op = {.number = OP_TOKEN_ADD,
                                   .key = user.name,
                                   .value = view_of_buffer(&value)}};
}

static struct command removing(const char *name)
{
    return (struct command){.op = {.number = OP_TOKEN_RM, .key = view_of_text(name)}};
}

static struct command putting(const char *key)
{
    return (struct command){.op = {.number = OP_PUT, .key = view_of_text(key)}};
}

static struct command once(struct command command, struct cs_view key)
{
    command.once = key;
    return command;
}

static struct command
numbered(struct command command, uint64_t session, uint64_t sequence)
{
    command.session = session;
    command.sequence = sequence;
    return command;
}

static uint64_t add(const char *name)
{
    assert_int_equal(apply(0, adding(user_of(name))), CS_CREATED);
    return kv_user_by_name(kv, view_of_text(name))->id;
}

static uint64_t open_session(uint64_t user)
{
    assert_int_equal(apply(user, (struct command){.op.number = OP_SESSION}), CS_OK);
    return response.session;
}

static int start(void **state)
{
    (void)state;
    kv = kv_new();
    kv_raise_level(kv, LEVEL_USERS);
    ann = add("ann");
    bob = add("bob");
    return 0;
}

static int stop(void **state)
{
    (void)state;
    kv_destroy(&kv);
    return 0;
}

/* ---- the table ---- */

static void a_user_is_found_in_four_ways_until_it_is_removed(void **state)
{
    (void)state;
    const struct user given = user_of("ann");
    const struct user *user = kv_user_by_id(kv, ann);
    assert_true(view_is_text(user->grants[0].prefix, "ann") && user->grants[0].may_write);
    assert_ptr_equal(kv_user_by_hash(kv, given.digests.hash), user);
    assert_ptr_equal(kv_user_by_key(kv, given.digests.key), user);
    assert_null(kv_user_by_hash(kv, given.digests.key));
    assert_null(kv_user_by_key(kv, given.digests.hash));
    assert_ptr_equal(kv_user_after(kv, view_of(nullptr, 0)), user);
    assert_int_equal(kv_user_after(kv, given.name)->id, bob);
    assert_null(kv_user_after(kv, view_of_text("bob")));

    assert_int_equal(apply(0, removing("ann")), CS_DELETED);
    assert_int_equal(apply(0, removing("ann")), CS_NOT_FOUND);
    assert_null(kv_user_by_id(kv, ann));
    assert_null(kv_user_by_name(kv, given.name));
    assert_null(kv_user_by_hash(kv, given.digests.hash));
    assert_null(kv_user_by_key(kv, given.digests.key));
    assert_int_equal(kv_user_count(kv), 1);
    assert_int_equal(kv_user_removals(kv), 1);
    assert_int_equal(kv_revision(kv), 0);
}

static void https_only_users_have_no_key(void **state)
{
    (void)state;
    static const uint8_t ZERO[CREDENTIAL_BYTES];
    struct user users[] = {user_of("one"), user_of("two")};
    for (size_t i = 0; i < 2; i++) {
        users[i].is_https_only = true;
        assert_int_equal(apply(0, adding(users[i])), CS_CREATED);
        assert_null(kv_user_by_key(kv, users[i].digests.key));
    }
    assert_null(kv_user_by_key(kv, ZERO));
    assert_int_equal(apply(0, removing("one")), CS_DELETED);
}

static void assert_refused(struct command command, enum kv_reason cause)
{
    struct cs_digest before = kv_digest(kv);
    assert_int_equal(apply(0, command), reason_status(cause));
    assert_int_equal(response.trace.cause, cause);
    assert_true(kv_digest(kv).low == before.low);
}

static void a_name_a_hash_and_a_key_belong_to_one_user(void **state)
{
    (void)state;
    struct user other = user_of("ann");
    assert_refused(adding(other), REASON_NONE); // the same request again
    other.is_admin = true;
    assert_refused(adding(other), REASON_NAME_IN_USE);
    other.name = view_of_text("eve");
    other.digests.key[0]++;
    assert_refused(adding(other), REASON_SECRET_IN_USE);
    other.digests.key[0]--;
    other.digests.hash[0]++;
    assert_refused(adding(other), REASON_SECRET_IN_USE);
    assert_int_equal(apply(0, adding(user_of("root"))), CS_MALFORMED);
}

static void a_replacement_is_a_removal_and_an_addition_or_nothing(void **state)
{
    (void)state;
    uint64_t session = open_session(ann);
    struct user other = user_of("ann");
    other.replaces = true;
    kv_raise_level(kv, LEVEL_REPLACED_USERS);
    other.grants[other.grant_count++] = other.grants[0];
    assert_refused(adding(other), REASON_NONE);
    other.digests = user_of("bob").digests;
    assert_refused(adding(other), REASON_SECRET_IN_USE);
    assert_int_equal(apply(ann, numbered(putting("a"), session, 1)), CS_CREATED);
    assert_int_equal(kv_user_removals(kv), 0);

    other.digests = user_of("ann").digests;
    other.is_monitor = true;
    assert_int_equal(apply(ann, numbered(adding(other), session, 2)), CS_UPDATED);
    const struct user *successor = kv_user_by_name(kv, other.name);
    assert_true(successor->id > bob && successor->is_monitor && !successor->replaces);
    assert_int_equal(kv_user_removals(kv), 1);
    assert_int_equal(kv->sessions.count, 0);
    assert_int_equal(apply(ann, putting("a")), CS_UNAUTHORIZED);
    other = user_of("eve");
    other.replaces = true;
    assert_int_equal(apply(0, adding(other)), CS_CREATED);
}

static void the_number_of_users_is_limited(void **state)
{
    (void)state;
    char name[16];
    for (int i = 2; i < LIMIT_USERS; i++) {
        (void)snprintf(name, sizeof name, "u%d", i);
        (void)add(name);
    }
    assert_refused(adding(user_of("eve")), REASON_TOO_MANY_USERS);
    assert_int_equal(apply(0, removing("ann")), CS_DELETED);
    (void)add("eve");
}

static bool is_replaceable(struct user user)
{
    struct error message = {};
    const struct command command = adding(user);
    assert_int_equal(apply(0, command), CS_PRECONDITION);
    new_users_explain(kv, &command.op, &response, &message);
    return strstr(message.text, USER_REPLACEABLE) != nullptr;
}

static void the_prefixes_of_all_users_are_limited(void **state)
{
    (void)state;
    static const uint8_t PREFIX[LIMIT_USER_PREFIX_BYTES];
    const int fitting =
        LIMIT_USERS_TEXT_BYTES / (LIMIT_USER_GRANTS * LIMIT_USER_PREFIX_BYTES) - 1;
    char name[16];
    for (int i = 0; i <= fitting; i++) {
        (void)snprintf(name, sizeof name, "u%d", i);
        struct user user = user_of(name);
        for (user.grant_count = 0; user.grant_count < LIMIT_USER_GRANTS;
             user.grant_count++) {
            user.grants[user.grant_count].prefix = view_of(PREFIX, sizeof PREFIX);
        }
        const struct command command = adding(user);
        uint64_t bytes_max = kv_bytes(kv) + kv_growth(kv, &command);
        assert_int_equal(apply(0, command), i < fitting ? CS_CREATED : CS_TOO_MANY);
        assert_true(kv_bytes(kv) <= bytes_max);
        user.name = view_of_text("ann");
        assert_false(is_replaceable(user)); // the token has a name, or there is no room
    }
    struct user small = user_of("ann");
    small.is_monitor = true;
    assert_true(is_replaceable(small));
    assert_true(kv_bytes(kv) > LIMIT_USERS_TEXT_BYTES / 2);
}

static void a_retry_in_a_session_gets_its_first_result_and_changes_nothing(void **state)
{
    (void)state;
    uint64_t session = open_session(0);
    struct user admin = user_of("ann");
    admin.is_admin = true;
    assert_int_equal(apply(0, numbered(adding(admin), session, 1)), CS_PRECONDITION);
    assert_int_equal(apply(0, numbered(adding(user_of("eve")), session, 2)), CS_CREATED);
    assert_int_equal(apply(0, numbered(removing("eve"), session, 3)), CS_DELETED);
    assert_int_equal(apply(0, numbered(removing("eve"), session, 3)), CS_DELETED);
    assert_int_equal(apply(0, numbered(adding(user_of("eve")), session, 2)), CS_CREATED);
    assert_null(kv_user_by_name(kv, view_of_text("eve")));
    assert_refused(numbered(adding(admin), session, 1), REASON_NAME_IN_USE);
}

static void a_full_cluster_refuses_a_new_token_but_no_revocation(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new(1);
    struct replica *replica = nodes->node[nodes_run_until_led(nodes)].replica;
    const struct command add_eve = adding(user_of("eve"));
    const struct command remove_eve = removing("eve");
    assert_int_equal(replica_check_space(replica, &add_eve), CS_OK);
    reports_set_disk(replica, 1);
    assert_int_equal(replica_check_space(replica, &add_eve), CS_MEMORY_FULL);
    replica_on_space(replica, "its disk is full");
    assert_int_equal(replica_check_space(replica, &add_eve), CS_DISK_FULL);
    assert_int_equal(replica_check_space(replica, &remove_eve), CS_OK);
    replica->space.budget.is_stuck = true;
    assert_int_equal(replica_check_space(replica, &remove_eve), CS_OK);
    nodes_free(&nodes);
}

/* ---- revocation ---- */

static void no_write_of_a_removed_user_is_applied_or_replayed(void **state)
{
    (void)state;
    const struct command rows[] = {
        numbered(putting("a"), open_session(bob), 1),
        once(putting("b"), view_of_text("key")),
        putting("c"),
        {.op.number = OP_SESSION},
        removing("ann"),
        adding(user_of("eve")),
    };
    assert_int_equal(apply(bob, rows[0]), CS_CREATED);
    assert_int_equal(apply(bob, rows[1]), CS_CREATED);
    assert_int_equal(apply(0, removing("bob")), CS_DELETED);
    assert_int_equal(kv_session_count(kv), 0);
    struct cs_digest before = kv_digest(kv);
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        assert_int_equal(apply(bob, rows[i]), CS_UNAUTHORIZED);
        assert_int_equal(response.revision + response.results.bytes, 0);
        assert_true(kv_digest(kv).low == before.low);
    }
    assert_true(add("bob") > bob); // the same name and secret, but another user
    assert_int_equal(apply(bob, putting("c")), CS_UNAUTHORIZED);
}

static void an_admin_can_remove_itself_in_its_session(void **state)
{
    (void)state;
    assert_int_equal(apply(ann, numbered(removing("ann"), open_session(ann), 1)),
                     CS_DELETED);
    assert_int_equal(kv_session_count(kv), 0);
}

/* ---- sessions and idempotency keys ---- */

static void a_session_does_not_exist_for_other_users(void **state)
{
    (void)state;
    uint64_t session = open_session(ann);
    assert_int_equal(apply(ann, numbered(putting("a"), session, 1)), CS_CREATED);
    struct cs_digest before = kv_digest(kv);
    struct command foreign = numbered(putting("b"), session, 9);
    foreign.acknowledged = 8;
    assert_int_equal(apply(bob, foreign), CS_SESSION_EXPIRED);
    assert_int_equal(apply(0, foreign), CS_SESSION_EXPIRED);
    assert_int_equal(apply(bob, numbered(putting("a"), session, 1)), CS_SESSION_EXPIRED);
    assert_true(kv_digest(kv).low == before.low);
    assert_int_equal(apply(ann, numbered(putting("a"), session, 2)), CS_UPDATED);
    assert_int_equal(apply(ann, numbered(putting("a"), open_session(0), 1)),
                     CS_SESSION_EXPIRED);
}

static void a_flood_of_sessions_evicts_only_those_of_its_user(void **state)
{
    (void)state;
    kv_limit_sessions(kv, 4, UINT64_MAX);
    const uint64_t own[] = {open_session(ann), open_session(ann)};
    for (int i = 0; i < 10; i++) {
        (void)open_session(bob);
    }
    assert_int_equal(apply(ann, numbered(putting("a"), own[1], 1)), CS_CREATED);
    assert_int_equal(apply(ann, numbered(putting("a"), own[0], 1)), CS_UPDATED);
    (void)open_session(
        0); // a newcomer displaces the least recently used one of the largest
    assert_int_equal(apply(ann, numbered(putting("a"), own[0], 2)), CS_UPDATED);
    assert_int_equal(apply(ann, numbered(putting("a"), own[1], 2)), CS_SESSION_EXPIRED);
}

static void each_user_has_its_own_idempotency_keys(void **state)
{
    (void)state;
    const uint64_t users[] = {bob, 0, ann};
    const char *const keys[] = {"b", "r", "a"};
    for (int round = 0; round < 2; round++) {
        for (size_t i = 0; i < 3; i++) {
            assert_int_equal(apply(users[i], once(putting(keys[i]), view_of_text("1"))),
                             CS_CREATED);
            assert_int_equal(response.is_replay, round == 1);
            assert_int_equal(response.revision, i + 1);
        }
    }
}

static enum cs_status put_in_slot(uint64_t user, uint64_t number)
{
    const struct slot_key key = slot_key_of("the same client.", 0, number);
    return apply(user, once(putting("k"), view_of(key.bytes, sizeof key.bytes)));
}

static void a_slot_key_neither_outdates_nor_evicts_that_of_another_user(void **state)
{
    (void)state;
    assert_int_equal(put_in_slot(bob, 9), CS_CREATED);
    assert_int_equal(put_in_slot(ann, 1), CS_UPDATED);
    assert_int_equal(put_in_slot(bob, 10), CS_UPDATED);
    assert_int_equal(put_in_slot(0, 1), CS_UPDATED);
    assert_int_equal(put_in_slot(ann, 2), CS_UPDATED);
    assert_int_equal(put_in_slot(add("eve"), 11), CS_UPDATED);
    assert_int_equal(put_in_slot(bob, 10), CS_UPDATED);
    assert_true(response.is_replay);
    assert_int_equal(put_in_slot(bob, 9), CS_SESSION_STALE);
}

/* ---- saved states ---- */

static struct cs_buffer save(void)
{
    struct cs_buffer records = {};
    kv_save_begin(kv, &records);
    assert_int_equal(kv_save_next(kv, SIZE_MAX), KV_SAVE_DONE);
    return records;
}

/* Replaces the state, unless the records are refused. */
static bool load(struct cs_view records)
{
    struct kv_load *loading = kv_load_begin();
    struct kv *loaded = nullptr;
    (void)kv_load_records(loading, records);
    if (kv_load_end(&loading, &loaded) != nullptr) {
        return false;
    }
    kv_destroy(&kv);
    kv = loaded;
    return true;
}

static void a_save_has_the_users_of_its_start_with_their_sessions_and_keys(void **state)
{
    (void)state;
    struct cs_buffer records = {};
    const struct command in_session = numbered(putting("a"), open_session(ann), 1);
    const struct command with_key = once(putting("b"), view_of_text("1"));
    assert_int_equal(apply(ann, in_session), CS_CREATED);
    assert_int_equal(apply(ann, with_key), CS_CREATED);
    uint64_t removed = add("eve");
    assert_int_equal(apply(0, removing("eve")), CS_DELETED);
    kv_save_begin(kv, &records);
    assert_int_equal(apply(0, removing("ann")), CS_DELETED);
    assert_int_equal(kv_save_next(kv, SIZE_MAX), KV_SAVE_DONE);

    assert_true(load(view_of_buffer(&records)));
    assert_int_equal(kv_user_by_key(kv, user_of("ann").digests.key)->id, ann);
    assert_int_equal(kv_user_removals(kv), 1);
    assert_int_equal(apply(ann, in_session), CS_CREATED);
    assert_int_equal(apply(ann, with_key), CS_CREATED);
    assert_int_equal(apply(bob, in_session), CS_SESSION_EXPIRED);
    assert_int_equal(apply(bob, with_key), CS_UPDATED);
    assert_true(add("eve") > removed);
    buffer_fini(&records);
}

enum { LEVEL_AT = (size_t)2 * STATE_RECORD_HEAD_BYTES + KV_TOTALS * sizeof(uint64_t) };

static void every_changed_bit_and_every_missing_record_is_refused(void **state)
{
    (void)state;
    (void)open_session(ann);
    struct cs_buffer records = save();
    struct cs_view rest = view_of_buffer(&records);
    struct state_record record;
    for (size_t at = 0;
         state_record_take(&rest, &record) && record.type != KV_RECORD_TXNS;
         at = records.bytes - rest.bytes) {
        struct cs_buffer others = {};
        buffer_append(&others, records.data, at);
        buffer_append(&others, rest.data, rest.bytes);
        assert_false(load(view_of_buffer(&others)));
        buffer_fini(&others);
    }
    for (size_t bit = 0; bit < 8 * records.bytes; bit++) {
        records.data[bit / 8] ^= (uint8_t)(1U << (bit % 8));
        // One bit turns level 3 into 7. Only the checksum of a snapshot's chunk covers the level.
        assert_int_equal(load(view_of_buffer(&records)), bit == 8 * LEVEL_AT + 2);
        records.data[bit / 8] ^= (uint8_t)(1U << (bit % 8));
    }
    assert_true(load(view_of_buffer(&records)));
    buffer_fini(&records);
}

/* A record that only a digest would give away otherwise. */
static bool load_forged(const char *name, const char *secret, uint64_t id)
{
    const struct command command = adding(user_of(secret));
    const uint64_t words[] = {KV_LATER_USER, id, strlen(name)};
    struct cs_buffer record = {};
    kv_record_put_mixed(&record, KV_RECORD_LATER, words, 3, view_of_text(name));
    buffer_append(&record, command.op.value.data, command.op.value.bytes);
    bool is_loaded =
        users_load(&kv->users, view_of(record.data + STATE_RECORD_HEAD_BYTES,
                                       record.bytes - STATE_RECORD_HEAD_BYTES));
    buffer_fini(&record);
    return is_loaded;
}

static void a_loaded_user_is_unique_and_has_an_assigned_id(void **state)
{
    (void)state;
    assert_int_equal(apply(0, removing("bob")), CS_DELETED);
    assert_false(load_forged("eve", "eve", 0));
    assert_false(load_forged("eve", "eve", ann));
    assert_false(load_forged("eve", "eve", bob + 1));
    assert_false(load_forged("ann", "eve", bob));
    assert_false(load_forged("eve", "ann", bob));
    assert_false(load_forged("root", "eve", bob));
    assert_true(load_forged("eve", "eve", bob));
}

static void a_damaged_user_in_memory_spoils_the_save(void **state)
{
    (void)state;
    struct cs_buffer records = {};
    kv->users.sum.low++;
    kv_save_begin(kv, &records);
    assert_int_equal(kv_save_next(kv, SIZE_MAX), KV_SAVE_DAMAGED);
    buffer_fini(&records);
}

static void a_restore_keeps_the_users_and_skips_the_later_ids(void **state)
{
    (void)state;
    struct cs_buffer backup = save();
    struct snapshot_head head = {};
    uint64_t later = add("eve");
    assert_true(load(view_of_buffer(&backup)));
    beginning_prepare(kv, &head, "", (struct origin_loss){.jump = ORIGIN_JUMP_BY_CLOCK});
    const uint64_t wall_us = UINT64_C(1800000000) * 1000 * 1000;
    origin_enter_cluster(kv, origin_draw_successor((struct paxos_id){}, false, wall_us,
                                                   (struct paxos_id){1, 2}));
    assert_int_equal(apply(bob, putting("b")), CS_CREATED);
    assert_true(add("joe") > later);
    buffer_fini(&backup);
}

static struct command confirming(const char *name)
{
    return (struct command){
        .op = {.number = OP_TOKEN_CONFIRM, .key = view_of_text(name)}};
}

static bool is_suspended(uint64_t id)
{
    return kv_user_by_id(kv, id)->is_suspended;
}

static void a_suspension_is_saved_and_lasts_until_its_confirmation(void **state)
{
    (void)state;
    const struct cs_digest before = kv_digest(kv);
    kv_suspend(kv, KV_TOKENS);
    assert_int_equal(kv_level(kv), LEVEL_SUSPENDED_TOKENS);
    assert_int_not_equal(kv_digest(kv).low, before.low);
    assert_int_equal(apply(0, confirming("ann")), CS_UPDATED);
    assert_int_equal(apply(0, confirming("ann")), CS_OK);
    assert_int_equal(apply(0, confirming("eve")), CS_NOT_FOUND);
    assert_false(is_suspended(add("eve")));

    struct cs_buffer records = save();
    assert_true(load(view_of_buffer(&records)));
    assert_false(is_suspended(ann));
    assert_true(is_suspended(bob));
    assert_int_equal(kv_suspended_user_count(kv), 1);
    assert_int_equal(apply(0, confirming(USER_ALL_NAMES)), CS_UPDATED);
    assert_int_equal(apply(0, confirming(USER_ALL_NAMES)), CS_OK);
    assert_false(is_suspended(bob));
    assert_int_equal(kv_suspended_user_count(kv), 0);
    buffer_fini(&records);
}

static void a_state_without_tokens_keeps_its_level_and_digest(void **state)
{
    (void)state;
    assert_int_equal(apply(0, removing("ann")), CS_DELETED);
    assert_int_equal(apply(0, removing("bob")), CS_DELETED);
    const struct cs_digest before = kv_digest(kv);
    kv_suspend(kv, KV_TOKENS);
    assert_int_equal(kv_level(kv), LEVEL_USERS);
    assert_int_equal(kv_digest(kv).low, before.low);
}

static void only_the_same_token_and_rights_confirm_by_declaration(void **state)
{
    (void)state;
    struct user other_rights = user_of("ann");
    struct user other_token = user_of("ann");
    struct user replacing = user_of("bob");
    other_rights.is_admin = true;
    other_token.digests = user_of("eve").digests;
    replacing.replaces = true;
    kv_suspend(kv, KV_TOKENS);
    assert_int_equal(apply(0, adding(other_rights)), CS_PRECONDITION);
    assert_int_equal(apply(0, adding(other_token)), CS_PRECONDITION);
    assert_int_equal(kv_suspended_user_count(kv), 2);
    assert_int_equal(apply(0, adding(user_of("ann"))), CS_UPDATED);
    assert_int_equal(apply(0, adding(replacing)), CS_UPDATED);
    assert_false(is_suspended(ann) ||
                 is_suspended(bob)); // with their ids, for their leases
    assert_int_equal(apply(0, adding(user_of("ann"))), CS_OK);
}

static void a_removed_token_is_not_confirmed(void **state)
{
    (void)state;
    kv_suspend(kv, KV_TOKENS);
    assert_int_equal(apply(0, removing("ann")), CS_DELETED);
    assert_int_equal(kv_suspended_user_count(kv), 1);
    assert_int_equal(apply(0, confirming("ann")), CS_NOT_FOUND);
    assert_int_equal(apply(0, confirming(USER_ALL_NAMES)), CS_UPDATED);
    assert_int_equal(apply(ann, putting("a")), CS_UNAUTHORIZED);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, start, stop)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_user_is_found_in_four_ways_until_it_is_removed),
        TEST(https_only_users_have_no_key),
        TEST(a_name_a_hash_and_a_key_belong_to_one_user),
        TEST(a_replacement_is_a_removal_and_an_addition_or_nothing),
        TEST(the_number_of_users_is_limited),
        TEST(the_prefixes_of_all_users_are_limited),
        TEST(a_retry_in_a_session_gets_its_first_result_and_changes_nothing),
        TEST(a_full_cluster_refuses_a_new_token_but_no_revocation),
        TEST(no_write_of_a_removed_user_is_applied_or_replayed),
        TEST(an_admin_can_remove_itself_in_its_session),
        TEST(a_session_does_not_exist_for_other_users),
        TEST(a_flood_of_sessions_evicts_only_those_of_its_user),
        TEST(each_user_has_its_own_idempotency_keys),
        TEST(a_slot_key_neither_outdates_nor_evicts_that_of_another_user),
        TEST(a_save_has_the_users_of_its_start_with_their_sessions_and_keys),
        TEST(every_changed_bit_and_every_missing_record_is_refused),
        TEST(a_loaded_user_is_unique_and_has_an_assigned_id),
        TEST(a_damaged_user_in_memory_spoils_the_save),
        TEST(a_restore_keeps_the_users_and_skips_the_later_ids),
        TEST(a_suspension_is_saved_and_lasts_until_its_confirmation),
        TEST(a_state_without_tokens_keeps_its_level_and_digest),
        TEST(only_the_same_token_and_rights_confirm_by_declaration),
        TEST(a_removed_token_is_not_confirmed),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
