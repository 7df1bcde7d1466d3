#include "engine/service/token_uses.h"

#include "base/extremes.h"
#include "engine/service/members/unavailability.h"

enum { PAUSE_MS = 1000 };

uint64_t token_uses_next_ms(const struct callers *callers)
{
    bool has_work = callers->uses.count > 0 &&
                    unavailability_find(callers->replica, UNAVAILABILITY_UNREADY) == 0;
    return has_work ? larger(callers->next_uses_ms, replica_now_ms(callers->replica))
                    : UINT64_MAX;
}

/* The outcome is ignored: if the write is lost, the token's next use is collected again. */
void token_uses_flush(struct callers *callers, struct write_path *writes)
{
    const uint64_t now_ms = replica_now_ms(callers->replica);
    if (token_uses_next_ms(callers) > now_ms) {
        return;
    }
    struct cs_buffer value = {};
    user_pack_uses(&value, &callers->uses);
    const struct request request = {
        .command.op = {.number = OP_TOKEN_USE, .value = view_of_buffer(&value)},
        .timeout_ms = PAUSE_MS,
    };
    callers->uses.count = 0;
    callers->next_uses_ms = now_ms + PAUSE_MS;
    (void)write_path_add(writes, REQUESTER_NODE, &request);
    buffer_fini(&value);
}
