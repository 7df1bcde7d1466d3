/*
 * Searches for an undo that ends or hijacks what a process holds (V13, V14), that a touch defeats
 * (J8), or whose preview depends on keys that its caller may not read (V15). A few keys get random
 * writes, also between a plan and its transaction. The judge compares copies of the state.
 */
#include "engine/kv/undo/plan.h"

#include "engine/kv/etcd.h"
#include "engine/kv/history/history.h"
#include "protocol/wire/branches.h"
#include "protocol/wire/txn.h"
#include "protocol/wire/user.h"
#include "unit/support/draw.h"
#include "unit/support/txn_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { SEEDS = 1000, STEPS = 120, REVISIONS_MAX = 8 * STEPS, TTL_MS = 1000, LEASE = 7 };
enum { MINE = 3, LOCK = 5, MARKER, KEYS, NO_KEY = KEYS };

// The token may read the keys from MINE on.
static const char *const NAMES[KEYS + 1] = {
    "f/a", "f/b", "f/c", "m/a", "m/b", "m/l", "m/l/.consens-lock", ""};

struct copy {         // of a key
    uint64_t created; // 0: it is missing
    uint64_t modified;
    uint64_t ttl_ms;
    uint64_t deadline_ms;
    uint64_t grant; // which of the grants of the one id made its lease; 0: none
    uint32_t owner;
    size_t value; // its length
};

struct state {
    struct copy keys[KEYS + 1];
};

static struct {
    struct kv *kv;
    uint64_t number; // of the seed
    uint64_t seed;
    uint64_t now_ms;
    uint64_t grant_count;
    uint64_t revision;
    struct state past[REVISIONS_MAX]; // when each revision was new
    uint64_t restored[KEYS + 1]; // the last revision in which an undo has created the key
} world;

static struct {
    uint32_t outdated, prolonged, owned, leased, compared, revived;
} seen;

#define REQUIRE(condition) require(condition, #condition)

static void require(bool holds, const char *condition)
{
    if (!holds) {
        fail_msg("seed %llu: %s", (unsigned long long)world.number, condition);
    }
}

static uint32_t below(uint32_t bound)
{
    return draw_below(&world.seed, bound);
}

static struct state copy_state(void)
{
    struct state state = {};
    for (uint32_t key = 0; key < KEYS; key++) {
        struct kv_item item = {};
        uint32_t owner = 0;
        (void)kv_get(world.kv, view_of_text(NAMES[key]), &item);
        while (!view_is_text(item.owner, NAMES[owner])) {
            owner++;
        }
        state.keys[key] = (struct copy){item.created_revision,
                                        item.modified_revision,
                                        item.ttl_ms,
                                        item.deadline_ms,
                                        item.lease != 0 ? world.grant_count : 0,
                                        owner,
                                        item.value.bytes};
    }
    return state;
}

static void note_revision(void)
{
    if (kv_revision(world.kv) != world.revision) {
        world.revision = kv_revision(world.kv);
        assert_in_range(world.revision, 1, REVISIONS_MAX - 1);
        world.past[world.revision] = copy_state();
    }
}

static enum cs_status apply(struct command command)
{
    struct response response;
    kv_apply(world.kv, &command, world.now_ms, &response);
    note_revision();
    return response.result.status;
}

static enum cs_status apply_branches(const struct branches *branches)
{
    struct cs_buffer bytes = {};
    branches_pack(&bytes, branches);
    const enum cs_status status =
        apply((struct command){.op.number = OP_TXN, .branches = view_of_buffer(&bytes)});
    buffer_fini(&bytes);
    return status;
}

static void pass_time(uint64_t ms)
{
    world.now_ms += ms;
    kv_expire(world.kv, world.now_ms);
    note_revision();
}

static void begin(uint64_t number)
{
    struct user user = {.name = view_of_text("u"),
                        .grant_count = 1,
                        .grants = {{view_of_text("m/"), number % 2 == 0}},
                        .digests = {.hash = "hash", .key = "key"}};
    struct cs_buffer value = {};
    kv_destroy(&world.kv);
    world.kv = txn_rig_new(LEVEL_OWN);
    world.number = world.seed = number;
    world.now_ms = world.grant_count = world.revision = 0;
    memset(world.restored, 0, sizeof world.restored);
    kv_keep_history(world.kv,
                    (struct history_limits){.bytes_max = (uint64_t)1024 * 1024});
    world.past[0] = copy_state();
    user_pack(&value, &user);
    REQUIRE(apply((struct command){.op = {.number = OP_TOKEN_ADD,
                                          .key = user.name,
                                          .value = view_of_buffer(&value)}}) ==
            CS_CREATED);
    buffer_fini(&value);
}

/* ---- other clients ---- */

/* A write of a key below `end`, whose owner is too. Many are refused, which does no harm. */
static void write_key(uint32_t end)
{
    struct operation step = {.number = OP_PUT, .key = view_of_text(NAMES[below(end)])};
    const uint32_t kind = below(12);
    if (kind < 3) {
        step.number = OP_DELETE;
    } else if (kind < 5) {
        step.number = OP_TOUCH;
    } else {
        step.value = view_of("v", below(4) == 0 ? 1 : 0);
        step.lease = kind == 5 && end > MINE ? LEASE : 0;
        step.owner = view_of_text(NAMES[kind >= 9 ? below(end) : NO_KEY]);
    }
    if (step.number != OP_DELETE && step.lease == 0 && (kind < 8 || below(6) == 0)) {
        step.ttl_ms = (uint64_t)TTL_MS * (below(3) == 0 ? 1 + below(3) : 2);
    }
    (void)apply_branches(&(struct branches){.count = 1,
                                            .sizes = &(struct branch_size){0, 1},
                                            .operations = &step});
}

/* Takes the lock, or releases it. */
static void use_lock(void)
{
    const struct cs_view name = view_of_text(NAMES[LOCK]);
    const struct condition token = {.what = CONDITION_CREATED,
                                    .relation = RELATION_EQUAL,
                                    .key = name,
                                    .number = copy_state().keys[LOCK].created};
    struct operation steps[] = {
        {.number = OP_PUT, .key = name},
        {.number = OP_PUT, .key = view_of_text(NAMES[MARKER]), .owner = name}};
    if (token.number != 0) {
        steps[0].number = OP_DELETE;
    } else if (below(4) == 0) {
        steps[0].owner = view_of_text(NAMES[MINE]);
    } else {
        steps[0].ttl_ms = (uint64_t)2 * TTL_MS;
    }
    (void)apply_branches(
        &(struct branches){.count = 1,
                           .sizes = &(struct branch_size){1, token.number != 0 ? 1 : 2},
                           .conditions = &token,
                           .operations = steps});
}

/* A process ends, and another one creates an equal key. */
static void replace_key(void)
{
    const uint32_t key = below(LOCK);
    const struct copy old = copy_state().keys[key];
    const struct cs_view name = view_of_text(NAMES[key]);
    const struct operation steps[] = {{.number = OP_DELETE, .key = name},
                                      {.number = OP_PUT,
                                       .key = name,
                                       .value = view_of("v", old.value),
                                       .ttl_ms = old.ttl_ms}};
    for (size_t i = 0; i < 2 && old.created != 0; i++) {
        (void)apply_branches(&(struct branches){.count = 1,
                                                .sizes = &(struct branch_size){0, 1},
                                                .operations = &steps[i]});
    }
}

static void act(void)
{
    const uint32_t kind = below(20);
    if (kind < 2) {
        use_lock();
    } else if (kind == 2) {
        pass_time(below(TTL_MS));
    } else if (kind == 3) {
        (void)apply((struct command){.op = {.number = OP_LEASE_REVOKE, .lease = LEASE}});
        REQUIRE(apply((struct command){.op = {.number = OP_LEASE_GRANT,
                                              .lease = LEASE,
                                              .amount = (int64_t)3 * TTL_MS}}) ==
                CS_CREATED);
        world.grant_count++;
    } else if (kind < 6) {
        replace_key();
    } else {
        write_key(MARKER);
    }
}

/* ---- undos ---- */

static struct undo_query draw_query(void)
{
    static const char *const RANGES[][2] = {{"", ""},
                                            {"", ""},
                                            {"m/", ""},
                                            {"f/", ""},
                                            {"m/a", "m/l/"}};
    const char *const *range = RANGES[below(sizeof RANGES / sizeof *RANGES)];
    const uint64_t back = 1 + below(8);
    const uint64_t since = world.revision > back ? world.revision - back : 0;
    return (struct undo_query){
        .range = {view_of_text(range[0]), view_of_text(range[1])},
        .since = since,
        .until = below(2) == 0 && since < world.revision ? since + 1 : world.revision,
        .as_of = world.revision,
        .time_ms = world.now_ms,
        .is_confirmed = below(2) == 0};
}

static struct undo_page plan(const struct undo_query *query, struct cs_buffer *out)
{
    struct undo_page page;
    bool has_more = false;
    uint64_t work = 0;
    REQUIRE(undo_plan(world.kv, query, out, &has_more, &work) && !has_more);
    REQUIRE(undo_page_unpack(view_of_buffer(out), &page));
    return page;
}

static enum cs_status write_page(const struct undo_page *page)
{
    static struct branches_storage storage;
    struct cs_buffer parts[3] = {};
    struct branches branches;
    char reason[TXN_REASON_BYTES];
    const uint32_t count = undo_page_to_txn(page, &parts[0], &parts[1]);
    txn_pack(&parts[2],
             &(struct txn_form){.conditions = {count, view_of_buffer(&parts[0])},
                                .operations = {count, view_of_buffer(&parts[1])}});
    REQUIRE(txn_unpack(view_of_buffer(&parts[2]), &storage, &branches, reason));
    const enum cs_status status = count > 0 ? apply_branches(&branches) : CS_OK;
    for (size_t i = 0; i < 3; i++) {
        buffer_fini(&parts[i]);
    }
    return status;
}

static bool is_lock(const struct state *state, uint32_t key)
{
    return key == LOCK && state->keys[MARKER].owner == LOCK;
}

/* V13, for a key that the undo has changed. */
static void judge_holder(const struct state *before, const struct copy *now, uint32_t key)
{
    const struct copy *old = &before->keys[key];
    REQUIRE(key != MARKER && !is_lock(before, key));
    REQUIRE(old->grant == 0 && before->keys[old->owner].ttl_ms == 0);
    if (old->ttl_ms > 0) {
        REQUIRE(now->created == old->created && now->value == old->value &&
                now->owner == old->owner && now->grant == 0);
        REQUIRE(now->ttl_ms == 0 ||
                (now->ttl_ms >= old->ttl_ms && now->deadline_ms >= old->deadline_ms));
        seen.prolonged++;
    }
}

/* V13: a key that the undo has left alone ends no sooner than before. */
static void
judge_owned(const struct state *before, const struct state *after, uint32_t key)
{
    const uint32_t owner = after->keys[key].owner;
    const struct copy *old = &before->keys[owner];
    const struct copy *now = &after->keys[owner];
    REQUIRE(now->ttl_ms == 0 ||
            (old->ttl_ms > 0 && now->deadline_ms >= old->deadline_ms));
}

/* V13 and V14, for a key that the undo has put. An owner stays the same when it is written. */
static void judge_return(const struct state *target,
                         const struct state *planned,
                         const struct state *after,
                         uint32_t key)
{
    const struct copy *now = &after->keys[key];
    const struct copy *owner = &planned->keys[now->owner];
    const struct copy *wanted = &target->keys[now->owner];
    REQUIRE(!is_lock(target, key));
    REQUIRE(now->grant == target->keys[key].grant);
    seen.leased += now->grant != 0;
    if (after->keys[now->owner].modified == world.revision) {
        return; // the owner has returned with it
    }
    REQUIRE(after->keys[now->owner].created == owner->created);
    if (owner->created != wanted->created) {
        REQUIRE(owner->value == wanted->value);
        REQUIRE(owner->ttl_ms == 0 || owner->created == world.restored[now->owner]);
        seen.owned += owner->ttl_ms > 0;
    }
}

static void undo(struct undo_query query, uint32_t race_count)
{
    struct cs_buffer bytes = {};
    const struct undo_page page = plan(&query, &bytes);
    const struct state planned = copy_state();
    for (uint32_t i = 0; i < race_count; i++) {
        act();
    }
    const struct state before = copy_state();
    const enum cs_status status = write_page(&page);
    const struct state after = copy_state();
    buffer_fini(&bytes);
    if (status != CS_OK && status_applied(status) != CS_APPLIED_YES) {
        REQUIRE(status == CS_PRECONDITION || status == CS_NO_OWNER ||
                status == CS_NO_LEASE || status == CS_LOCKED);
        REQUIRE(race_count > 0 || !query.is_confirmed);
        seen.outdated++;
    }
    for (uint32_t key = 0; key < KEYS; key++) {
        const struct copy *now = &after.keys[key];
        if (now->modified == before.keys[key].modified) {
            judge_owned(&before, &after, key);
            continue;
        }
        judge_holder(&before, now, key);
        REQUIRE(before.keys[key].ttl_ms == 0 ||
                now->created == world.past[query.since].keys[key].created);
        if (now->created != 0) {
            judge_return(&world.past[query.since], &planned, &after, key);
        }
        world.restored[key] =
            now->created == world.revision ? now->created : world.restored[key];
    }
}

/* V15: foreign keys change, and the token's own do not. */
static void compare_previews(void)
{
    struct undo_query query = draw_query();
    struct cs_buffer bytes[2] = {};
    query.range = (struct key_range){.key = view_of_text("m/")};
    query.user = kv_user_by_name(world.kv, view_of_text("u"))->id;
    const struct state before = copy_state();
    const struct undo_page first = plan(&query, &bytes[0]);
    write_key(MINE);
    write_key(MINE);
    const struct state after = copy_state();
    const struct undo_page second = plan(&query, &bytes[1]);
    bool is_comparable = true;
    for (uint32_t key = 0; key < KEYS; key++) {
        // That a key owns some other is a fact about itself.
        is_comparable &=
            key >= MINE
                ? before.keys[key].modified == after.keys[key].modified
                : before.keys[key].owner < MINE || before.keys[key].owner == NO_KEY;
    }
    if (is_comparable) {
        REQUIRE(view_compare(first.changes, second.changes) == 0);
        REQUIRE(first.added_bytes == second.added_bytes &&
                first.removed_bytes == second.removed_bytes &&
                first.replaced_bytes == second.replaced_bytes);
        seen.compared += first.changes.bytes > 0;
    }
    buffer_fini(&bytes[0]);
    buffer_fini(&bytes[1]);
}

/* J8: once all that is temporary has ended, a rollback brings each permanent key back. */
static void roll_back_at_rest(void)
{
    const uint64_t since = below((uint32_t)world.revision + 1);
    if (copy_state().keys[MARKER].created != 0) {
        use_lock();
    }
    pass_time((uint64_t)4 * TTL_MS);
    undo((struct undo_query){.since = since,
                             .until = world.revision,
                             .as_of = world.revision,
                             .time_ms = world.now_ms,
                             .is_confirmed = true},
         0);
    const struct state after = copy_state();
    for (uint32_t key = 0; key < KEYS; key++) {
        const struct copy *wanted = &world.past[since].keys[key];
        if (wanted->created != 0 && (wanted->ttl_ms | wanted->grant) == 0 &&
            wanted->owner == NO_KEY) {
            REQUIRE(after.keys[key].created != 0 && after.keys[key].ttl_ms == 0 &&
                    after.keys[key].value == wanted->value);
            seen.revived++;
        }
    }
}

static void no_undo_harms_a_holder_or_reveals_a_foreign_key(void **state)
{
    (void)state;
    for (uint64_t number = 1; number <= SEEDS; number++) {
        begin(number);
        for (uint32_t step = 0; step < STEPS; step++) {
            const uint32_t kind = below(8);
            if (kind < 2) {
                undo(draw_query(), below(2) * below(5));
            } else if (kind == 2) {
                compare_previews();
            } else {
                act();
            }
        }
        roll_back_at_rest();
    }
    kv_destroy(&world.kv);
    print_message(
        "outdated %u, prolonged %u, owned %u, leased %u, compared %u, revived %u\n",
        seen.outdated, seen.prolonged, seen.owned, seen.leased, seen.compared,
        seen.revived);
    assert_true(seen.outdated > 0 && seen.prolonged > 0 && seen.owned > 0 &&
                seen.leased > 0 && seen.compared > 0 && seen.revived > 0);
}

static void an_expired_key_returns_from_a_touch_unless_it_was_a_lock(void **state)
{
    (void)state;
    const struct cs_view name = view_of_text(NAMES[LOCK]);
    const struct operation puts[] = {
        {.number = OP_PUT, .key = name, .ttl_ms = (uint64_t)9 * TTL_MS},
        {.number = OP_PUT, .key = view_of_text(NAMES[MARKER]), .owner = name}};
    const struct operation touch = {.number = OP_TOUCH, .key = name, .ttl_ms = TTL_MS};
    for (uint32_t count = 1; count <= 2; count++) {
        begin(count);
        (void)apply_branches(&(struct branches){.count = 1,
                                                .sizes = &(struct branch_size){0, count},
                                                .operations = puts});
        const uint64_t since = world.revision;
        const struct condition token = {.what = CONDITION_CREATED,
                                        .relation = RELATION_EQUAL,
                                        .key = name,
                                        .number = since};
        (void)apply_branches(&(struct branches){.count = 1,
                                                .sizes = &(struct branch_size){1, 1},
                                                .conditions = &token,
                                                .operations = &touch});
        pass_time((uint64_t)2 * TTL_MS);
        assert_int_equal(world.revision, since + 2);
        undo((struct undo_query){.since = since,
                                 .until = since + 1,
                                 .as_of = world.revision,
                                 .time_ms = world.now_ms,
                                 .is_confirmed = true},
             0);
        assert_int_equal(copy_state().keys[LOCK].created != 0, count == 1);
    }
    kv_destroy(&world.kv);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_undo_harms_a_holder_or_reveals_a_foreign_key),
        cmocka_unit_test(an_expired_key_returns_from_a_touch_unless_it_was_a_lock),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
