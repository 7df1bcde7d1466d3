#include "engine/service/access/audit_wait.h"

#include "base/alloc.h"

#include <stdlib.h>

struct held_response {
    struct held_response *next;
    uint64_t client;
    uint64_t line_count; // of administration; it leaves once so many are written
    uint64_t until_ms;
    size_t bytes;
    struct response response;
    uint8_t views[]; // its value and its leader
};

static bool must_wait(const struct audit_backlog *backlog, uint64_t line_count)
{
    return !backlog->is_stalled &&
           backlog->shares[LOG_SHARE_ADMINISTRATION].written_count < line_count;
}

bool audit_wait_hold(struct audit_wait *wait,
                     const struct service_callbacks *callbacks,
                     uint64_t client,
                     const struct response *response,
                     uint64_t now_ms)
{
    if (callbacks->audit_backlog == NULL) {
        return false;
    }
    const struct audit_backlog backlog = callbacks->audit_backlog(callbacks->context);
    const struct cs_view value = response->result.value;
    uint64_t line_count = backlog.shares[LOG_SHARE_ADMINISTRATION].queued_count;
    size_t bytes = sizeof(struct held_response) + value.bytes + response->leader.bytes;
    if (!must_wait(&backlog, line_count) || wait->bytes + bytes > AUDIT_WAIT_BYTES) {
        return false;
    }
    struct held_response *held = alloc_bytes(bytes);
    *held = (struct held_response){.client = client,
                                   .line_count = line_count,
                                   .until_ms = now_ms + AUDIT_WAIT_MS,
                                   .bytes = bytes,
                                   .response = *response};
    (void)store_view(store_view(held->views, value), response->leader);
    held->response.result.value.data = held->views;
    held->response.leader.data = held->views + value.bytes;
    held->response.page = NULL;
    *(wait->last != NULL ? &wait->last->next : &wait->first) = held;
    wait->last = held;
    wait->bytes += bytes;
    return true;
}

void audit_wait_flush(struct audit_wait *wait,
                      const struct service_callbacks *callbacks,
                      uint64_t now_ms)
{
    if (wait->first == NULL) {
        return;
    }
    const struct audit_backlog backlog = callbacks->audit_backlog(callbacks->context);
    struct held_response *held = NULL;
    while ((held = wait->first) != NULL &&
           (now_ms >= held->until_ms || !must_wait(&backlog, held->line_count))) {
        wait->first = held->next;
        wait->last = held->next != NULL ? wait->last : NULL;
        wait->bytes -= held->bytes;
        callbacks->respond(callbacks->context, held->client, &held->response);
        free(held);
    }
}
