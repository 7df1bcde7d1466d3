/* The transactions of `consens lock`, applied to a store in the orders that lost responses and
 * paused processes cause (K17). */
#include "cli/jobs/lock_keys.h"

#include "base/level.h"
#include "client/request.h"
#include "engine/kv/kv.h"
#include "protocol/wire/branches.h"
#include "protocol/wire/client_response.h"
#include "protocol/wire/txn.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { TTL_MS = 30000, PROCESSES = 3 };

struct world {
    struct kv *kv;
    uint64_t now_ms;
    struct lock_keys keys[PROCESSES];
    uint64_t found; // the created revision in the first result of the last request
};

static struct world begin(uint64_t holders_max, const char *value)
{
    struct world world = {.kv = kv_new(), .now_ms = 1000};
    kv_raise_level(world.kv, LEVEL_GUARDED_LOCKS);
    for (int i = 0; i < PROCESSES; i++) {
        world.keys[i] = (struct lock_keys){.name = "l",
                                           .ttl_ms = TTL_MS,
                                           .holders_max = holders_max,
                                           .value = value};
        lock_keys_init(&world.keys[i]);
    }
    return world;
}

static void end(struct world *world)
{
    for (int i = 0; i < PROCESSES; i++) {
        lock_keys_fini(&world->keys[i]);
    }
    kv_destroy(&world->kv);
}

static void pack_for_log(const consens_request_t *txn, struct cs_buffer *out)
{
    static struct branches_storage storage;
    struct cs_buffer sent = {};
    struct branches branches;
    char reason[TXN_REASON_BYTES];
    request_pack_txn(txn, &sent);
    assert_true(txn_unpack(view_of_buffer(&sent), &storage, &branches, reason));
    const struct condition fence = command_fence(&txn->base.command);
    branches.fence = fence.key.bytes > 0 ? &fence : nullptr;
    branches_pack(out, &branches);
    buffer_fini(&sent);
}

/* Destroys the request. False: a condition has failed. */
static bool apply(struct world *world, consens_request_t *request)
{
    struct cs_buffer packed = {};
    struct response response;
    struct command command = request->base.command;
    if (command.op.number == OP_TXN) {
        pack_for_log(request, &packed);
        command.branches = view_of_buffer(&packed);
    }
    kv_apply(world->kv, &command, world->now_ms, &response);
    assert_int_not_equal(response.result.status, CS_MALFORMED);
    assert_int_not_equal(response.result.status, CS_LOCKED);
    struct key_result first = {};
    (void)key_result_take(&response.results, &first);
    world->found = first.created_revision;
    buffer_fini(&packed);
    consens_request_destroy(&request);
    return response.result.status != CS_PRECONDITION;
}

/* 0: the name is free. */
static uint64_t created(const struct world *world)
{
    struct kv_item item;
    return kv_get(world->kv, view_of_text("l"), &item) == CS_OK ? item.created_revision
                                                                : 0;
}

static bool join(struct world *world, int process)
{
    struct lock_keys *keys = &world->keys[process];
    (void)apply(world, lock_keys_request_opening(keys));
    keys->opened = created(world);
    return apply(world, lock_keys_request_grant(keys));
}

/* Sends the request with the process's fencing token. False: it holds nothing. */
static bool apply_as(struct world *world,
                     int process,
                     consens_request_t *(*make)(const struct lock_keys *keys))
{
    const struct lock_keys *keys = &world->keys[process];
    if (!apply(world, lock_keys_request_token(keys)) || world->found == 0) {
        return false;
    }
    consens_request_t *request = make(keys);
    consens_request_set_fence(request, keys->own.data, keys->own.bytes, world->found);
    return apply(world, request);
}

static void pass(struct world *world, uint64_t ms)
{
    world->now_ms += ms;
    kv_expire(world->kv, world->now_ms);
}

static void a_withdrawal_spares_a_leader_with_the_same_value(void **state)
{
    (void)state;
    struct world world = begin(0, "10.0.0.1:80");
    assert_true(apply(&world, lock_keys_request_grant(&world.keys[0])));
    assert_false(apply(&world, lock_keys_request_grant(&world.keys[1])));
    assert_false(apply_as(&world, 1, lock_keys_request_release));
    assert_true(apply_as(&world, 0, lock_keys_request_release));
    assert_int_equal(created(&world), 0);
    end(&world);
}

static void a_withdrawal_frees_only_its_own_seat(void **state)
{
    (void)state;
    struct world world = begin(2, nullptr);
    assert_true(join(&world, 0));
    assert_true(join(&world, 1));
    assert_false(join(&world, 2));
    assert_false(apply_as(&world, 2, lock_keys_request_release));
    assert_false(join(&world, 2));
    assert_true(apply_as(&world, 0, lock_keys_request_release));
    assert_true(join(&world, 2));
    end(&world);
}

static void the_name_is_held_as_long_as_any_seat(void **state)
{
    (void)state;
    struct world world = begin(2, nullptr);
    assert_true(join(&world, 0));
    pass(&world, TTL_MS - 1);
    assert_true(join(&world, 1));
    pass(&world, TTL_MS - 1);
    assert_true(apply_as(&world, 1, lock_keys_request_renewal));
    pass(&world, TTL_MS - 1);
    assert_false(apply(&world, lock_keys_request_closing(&world.keys[0])));
    assert_int_equal(created(&world), world.keys[1].opened);
    assert_true(apply_as(&world, 1, lock_keys_request_release));
    assert_true(apply(&world, lock_keys_request_closing(&world.keys[1])));
    assert_int_equal(created(&world), 0);
    end(&world);
}

static void late_requests_of_a_semaphore_leave_the_next_lock_alone(void **state)
{
    (void)state;
    struct world world = begin(2, nullptr);
    assert_true(join(&world, 0));
    assert_true(apply_as(&world, 0, lock_keys_request_release));
    assert_true(apply(&world, lock_keys_request_closing(&world.keys[0])));
    assert_true(apply(&world, consens_request_put("l", 1, "plain", 5)));
    assert_false(apply(&world, lock_keys_request_grant(&world.keys[0])));
    assert_false(apply(&world, lock_keys_request_renewal(&world.keys[0])));
    assert_false(apply(&world, lock_keys_request_closing(&world.keys[0])));
    end(&world);
}

static void a_seat_makes_a_lock_of_a_name_that_was_a_plain_key(void **state)
{
    (void)state;
    struct world world = begin(2, nullptr);
    struct kv_item marker;
    assert_true(apply(&world, consens_request_put("l", 1, "up to 2", 7)));
    assert_true(join(&world, 0));
    assert_int_equal(kv_get(world.kv, view_of_buffer(&world.keys[0].marker), &marker),
                     CS_OK);
    end(&world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_withdrawal_spares_a_leader_with_the_same_value),
        cmocka_unit_test(a_withdrawal_frees_only_its_own_seat),
        cmocka_unit_test(the_name_is_held_as_long_as_any_seat),
        cmocka_unit_test(late_requests_of_a_semaphore_leave_the_next_lock_alone),
        cmocka_unit_test(a_seat_makes_a_lock_of_a_name_that_was_a_plain_key),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
