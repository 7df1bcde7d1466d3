#include "sim/sleepers.h"

#include "engine/kv/pace.h"
#include "engine/service/state.h"

bool sleepers_has_any(const struct service *service)
{
    const struct kv *kv = replica_state(service->replica);
    bool has_sleeper = false;
    if (service->polls.queues.keys.count == 0 ||
        long_polls_next_ms(&service->polls) != UINT64_MAX || !kv_is_complete(kv)) {
        return false;
    }
    for (uint32_t i = 0; i < service->responder.waiters.used; i++) {
        const struct waiter *waiter = &service->responder.waiters.table[i];
        if (waiter->group == NULL && !waiter->has_turn) {
            continue;
        }
        if (waiter->state != WAITER_HELD) {
            return false; // its queue goes on once it is applied
        }
        const struct command command = write_item_command(waiter->item);
        struct kv_obstacle obstacle;
        has_sleeper = has_sleeper || !kv_find_obstacle(kv, &command, &obstacle);
    }
    return has_sleeper;
}
