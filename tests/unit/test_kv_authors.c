/* Who changed a key (V10): in the table, in tombstones, in the history, and after a load. */
#include "engine/kv/store/authors.h"

#include "base/text.h"
#include "engine/kv/history/history_pack.h"
#include "engine/kv/records/load.h"
#include "engine/kv/records/save.h"
#include "engine/kv/state.h"
#include "protocol/wire/user.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { KEYS = 40, STEPS = 3000, VALUE_BYTES_MAX = 20000 };

static const struct history_limits HISTORY = {.bytes_max = (uint64_t)256 * 1024};
static const char *const NAMES[] = {"", "root", "pay", "pay/ci", "web"};
enum { USERS = sizeof NAMES / sizeof *NAMES };

static struct kv *kv;
static uint64_t time_ms;

/* Applies the command as the log stores it. */
static enum cs_status apply(const char *name, struct command command)
{
    const struct user *user = kv_user_by_name(kv, view_of_text(name));
    struct cs_buffer packed = {};
    struct response response;
    command.user = user != nullptr ? user->id : 0;
    command.is_root = strcmp(name, USER_ROOT_NAME) == 0;
    command_pack(&packed, &command);
    struct reader reader = reader_over(view_of_buffer(&packed), true);
    assert_true(command_unpack(&reader, &command));
    kv_apply(kv, &command, time_ms, &response);
    buffer_fini(&packed);
    return response.result.status;
}

static enum cs_status change(const char *name, uint32_t operation, const char *key)
{
    const struct operation step = {.number = operation, .key = view_of_text(key)};
    return apply(name, (struct command){.op = step});
}

static void add_user(const char *caller, const char *name)
{
    struct user user = {.name = view_of_text(name),
                        .grant_count = 1,
                        .grants = {{view_of_text("k"), true}},
                        .may_delegate = strcmp(name, "pay") == 0};
    struct cs_buffer value = {};
    (void)snprintf((char *)user.digests.hash, CREDENTIAL_BYTES, "hash of %s", name);
    (void)snprintf((char *)user.digests.key, CREDENTIAL_BYTES, "key of %s", name);
    user_pack(&value, &user);
    const struct operation add = {.number = OP_TOKEN_ADD,
                                  .key = user.name,
                                  .value = view_of_buffer(&value)};
    assert_int_equal(apply(caller, (struct command){.op = add}), CS_CREATED);
    buffer_fini(&value);
}

static int set_up(void **state)
{
    (void)state;
    kv = kv_new();
    time_ms = 1000;
    kv_keep_history(kv, HISTORY);
    kv_raise_level(kv, LEVEL_AUTHORS);
    add_user("root", "pay");
    add_user("pay", "pay/ci");
    add_user("root", "web");
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    kv_destroy(&kv);
    return 0;
}

static void assert_author(const struct author *author, const char *name)
{
    assert_true(view_is_text(author_name(author), name));
}

static const struct author *author_of(const struct kv *state, const char *key)
{
    struct kv_item item;
    struct kv_deletion deletion;
    if (kv_get(state, view_of_text(key), &item) == CS_OK) {
        return item.author;
    }
    const bool is_found = kv_next_deletion(state, view_of_text(key), &deletion) &&
                          view_is_text(deletion.key, key);
    return is_found ? deletion.author : nullptr;
}

static const char *load(struct cs_view records, struct kv **out_kv)
{
    struct kv_load *loading = kv_load_begin();
    (void)kv_load_records(loading, records);
    return kv_load_end(&loading, out_kv);
}

static void a_name_outlives_its_token(void **state)
{
    (void)state;
    assert_int_equal(change("web", OP_PUT, "k"), CS_CREATED);
    assert_int_equal(change("root", OP_TOKEN_RM, "web"), CS_DELETED);
    assert_author(author_of(kv, "k"), "web");
    assert_int_equal(change("pay/ci", OP_DELETE, "k"), CS_DELETED);
    const struct history_record record = history_read(&kv->history, kv->history.end - 1);
    assert_author(record.item.author, "pay/ci");
    assert_author(record.old.author, "web");
    assert_int_equal(kv_team_bytes(kv, view_of_text("web")), 0);
}

static void a_renewal_keeps_the_author_and_an_expiry_has_none(void **state)
{
    (void)state;
    struct command command = {
        .op = {.number = OP_PUT, .key = view_of_text("k"), .ttl_ms = 10}};
    assert_int_equal(apply("pay", command), CS_CREATED);
    command.op.number = OP_TOUCH;
    assert_int_equal(apply("web", command), CS_OK);
    assert_author(author_of(kv, "k"), "pay");
    kv_expire(kv, time_ms + 10);
    assert_int_equal(kv_item_count(kv), 0);
    assert_null(author_of(kv, "k"));
    assert_null(history_read(&kv->history, kv->history.end - 1).item.author);
}

static void a_lease_keeps_its_share_in_a_snapshot(void **state)
{
    (void)state;
    const struct command grant = {
        .op = {.number = OP_LEASE_GRANT, .lease = 7, .amount = 10}};
    const struct cs_view team = view_of_text("pay");
    struct cs_buffer records = {};
    struct kv *loaded = nullptr;
    assert_int_equal(apply("pay/ci", grant), CS_CREATED);
    assert_true(kv_team_bytes(kv, team) > LEASE_BYTES);
    kv_save_begin(kv, &records);
    assert_int_equal(kv_save_next(kv, SIZE_MAX), KV_SAVE_DONE);
    assert_null(load(view_of_buffer(&records), &loaded));
    assert_int_equal(kv_team_bytes(loaded, team), kv_team_bytes(kv, team));
    kv_expire(loaded, time_ms + 10);
    assert_int_equal(kv_team_bytes(loaded, team), 0);
    kv_destroy(&loaded);
    buffer_fini(&records);
}

static void nothing_has_an_author_below_the_level(void **state)
{
    (void)state;
    kv->level = LEVEL_AUTHORS - 1;
    assert_int_equal(change("web", OP_PUT, "k"), CS_CREATED);
    assert_null(author_of(kv, "k"));
    assert_false(kv_team_after(kv, view_of(nullptr, 0), &(struct kv_team){}));
}

static void a_changed_name_fails_the_save_and_the_load(void **state)
{
    (void)state;
    struct cs_buffer records = {};
    struct kv *loaded = nullptr;
    assert_int_equal(change("root", OP_PUT, "k"), CS_CREATED);
    kv_save_begin(kv, &records);
    assert_int_equal(kv_save_next(kv, SIZE_MAX), KV_SAVE_DONE);
    size_t at = records.bytes - strlen("root");
    while (memcmp(records.data + at, "root", strlen("root")) != 0) {
        at--;
    }
    records.data[at] = 'b';
    assert_non_null(load(view_of_buffer(&records), &loaded));

    kv->author->name[0] = 'b';
    kv_save_begin(kv, &records);
    assert_int_equal(kv_save_next(kv, SIZE_MAX), KV_SAVE_DAMAGED);
    buffer_fini(&records);
}

/* ---- at random ---- */

struct authors_run {
    unsigned seed;
    const char *authors[KEYS];
};

static const char *key_of(unsigned number)
{
    static char key[16];
    (void)snprintf(key, sizeof key, "k%02u", number);
    return key;
}

static void change_at_random(struct authors_run *run)
{
    static const uint8_t VALUE[VALUE_BYTES_MAX] = {};
    static const size_t SIZES[] = {0, 5, 5, 100, 2000, VALUE_BYTES_MAX};
    const unsigned key = (unsigned)rand_r(&run->seed) % KEYS;
    const char *name = NAMES[rand_r(&run->seed) % USERS];
    struct command command = {
        .op = {.number = OP_DELETE, .key = view_of_text(key_of(key))}};
    if (rand_r(&run->seed) % 4 != 0) {
        command.op.number = OP_PUT;
        command.op.value = view_of(VALUE, SIZES[rand_r(&run->seed) % 6]);
        command.op.ttl_ms = rand_r(&run->seed) % 4 == 0 ? 1000 : 0;
    }
    if (apply(name, command) != CS_NOT_FOUND) {
        run->authors[key] = name;
    }
}

static void check_state(const struct kv *state, const struct authors_run *run)
{
    struct kv_team team = {};
    struct kv_item item;
    uint64_t key_count = 0;
    uint64_t bytes = 0;
    for (unsigned key = 0; key < KEYS; key++) {
        const struct author *author = author_of(state, key_of(key));
        assert_author(author, run->authors[key] != nullptr ? run->authors[key] : "");
        if (kv_get(state, view_of_text(key_of(key)), &item) == CS_OK &&
            author == nullptr) {
            key_count++;
            bytes += items_count_bytes(1, item.key.bytes + item.value.bytes) +
                     (item.ttl_ms > 0 ? sizeof(struct expiry) : 0);
        }
    }
    while (kv_team_after(state, team.name, &team)) {
        assert_false(view_is_text(team.name, "pay/ci"));
        key_count += team.key_count;
        bytes += team.bytes;
    }
    assert_int_equal(key_count, kv_item_count(state));
    assert_int_equal(bytes, state->items.bytes + state->items.authors.bytes);
}

/* Writes continue during the save, so that some authors get their records early. */
static void check_save(struct authors_run *run)
{
    const struct authors_run before = *run;
    const struct cs_digest digest = kv_digest(kv);
    const uint64_t bytes = kv_bytes(kv);
    struct cs_buffer records = {};
    struct kv *loaded = nullptr;
    enum kv_save_step step = KV_SAVE_MORE;
    kv_save_begin(kv, &records);
    while (step == KV_SAVE_MORE) {
        change_at_random(run);
        step = kv_save_next(kv, 500);
    }
    assert_int_equal(step, KV_SAVE_DONE);
    assert_null(load(view_of_buffer(&records), &loaded));
    assert_int_equal(kv_digest(loaded).low, digest.low);
    assert_int_equal(kv_bytes(loaded), bytes);
    check_state(loaded, &before);
    kv_destroy(&loaded);
    buffer_fini(&records);
}

/* A restart keeps the names of the history. */
static void check_history(void)
{
    const struct history *history = &kv->history;
    struct history_span span =
        history_span_between(history, history->first, history->end, SIZE_MAX);
    struct cs_buffer packed = {};
    struct cs_buffer newest = {};
    const struct cs_view name =
        author_name(history_read(history, history->end - 1).item.author);
    text_format(&newest, "%.*s%c", (int)name.bytes,
                name.bytes > 0 ? (const char *)name.data : "", 0);
    history_pack(history, &span, buffer_extend(&packed, span.bytes));
    history_unpack_begin(kv, span.floor);
    assert_true(history_unpack(kv, view_of_buffer(&packed), span.floor, kv->revision));
    assert_true(history_unpack_end(kv));
    assert_author(history_read(history, history->end - 1).item.author,
                  (const char *)newest.data);
    buffer_fini(&packed);
    buffer_fini(&newest);
}

static void authors_and_shares_follow_any_writes(void **state)
{
    (void)state;
    struct authors_run run = {.seed = 1};
    for (unsigned step = 1; step <= STEPS; step++) {
        change_at_random(&run);
        check_state(kv, &run);
        if (step % 100 == 0) {
            check_save(&run);
            check_history();
        }
    }
    (void)change("", OP_CLEAR, "k");
    kv_keep_history(kv, HISTORY);
    deletions_forget(&kv->deletions, kv->revision);
    assert_true(RB_EMPTY(&kv->items.authors.teams) &&
                RB_EMPTY(&kv->items.authors.children));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_name_outlives_its_token, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_renewal_keeps_the_author_and_an_expiry_has_none,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_lease_keeps_its_share_in_a_snapshot, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(nothing_has_an_author_below_the_level, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_changed_name_fails_the_save_and_the_load,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(authors_and_shares_follow_any_writes, set_up,
                                        tear_down),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
