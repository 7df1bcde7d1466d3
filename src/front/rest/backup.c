/*
 * backup.c - GET /-/snapshot. Each part is sent before the next one is fetched from the engine, so
 * a backup of any size needs little memory.
 */
#include "base/clock.h"
#include "base/limits/resources.h"
#include "front/rest/endpoints.h"

#include <stdio.h>

enum {
    WAIT_MS = 2 * 1000, // for one response, while the snapshot is being written
    PART_MS = 5 * 1000, // for one part
    PART_TRIES = 3,     // while the engine is overloaded
};

// It fails if the engine does not respond.
static enum http_step await_snapshot(struct exchange *exchange, struct response *out)
{
    struct request request = {.command = {.op.number = OP_SNAPSHOT},
                              .consistency = exchange->options.request.consistency};
    uint64_t now_ms = clock_now_ms();
    uint64_t deadline_ms = serve_deadline(exchange);
    do {
        uint64_t left_ms = now_ms < deadline_ms ? deadline_ms - now_ms : 1;
        exchange->options.request.timeout_ms = left_ms < WAIT_MS ? left_ms : WAIT_MS;
        const enum http_step step = serve_call(exchange, &request, out);
        if (step != HTTP_STEP_DONE) {
            return step;
        }
        // With a minimum revision, the next request continues the same backup.
        request.min_revision = out->revision > 0 ? 1 : 0;
        now_ms = clock_now_ms();
    } while (out->result.status == CS_TIMED_OUT && now_ms < deadline_ms);
    return HTTP_STEP_DONE;
}

enum http_step backup_serve(struct exchange *exchange)
{
    struct labels *labels = &exchange->labels;
    struct backup_download *backup = &exchange->backup;
    struct response response;
    const struct limit_claim claim = {RESOURCE_BACKUPS, .node = labels->node};
    if (backup->place.amount == 0 && !limit_take(&claim, &backup->place)) {
        return SERVE_FAIL(exchange, CS_OVERLOADED, "%s", limit_refuse(&claim).text);
    }
    const enum http_step step = await_snapshot(exchange, &response);
    if (step != HTTP_STEP_DONE) {
        return step;
    }
    serve_label(exchange, &response);
    if (response.result.status != CS_OK) {
        labels->consistency = LABEL_NONE;
        return serve_refuse(exchange, &response);
    }
    (void)snprintf(backup->file_name, sizeof backup->file_name, "consens-%llu%s.snapshot",
                   (unsigned long long)response.revision,
                   labels->consistency == LABEL_LOCAL ? "-local" : "");
    labels->file_name = backup->file_name;
    backup->slot = response.snapshot_slot;
    backup->offset = response.result.value.bytes;
    serve_put_body(exchange, CONTENT_VALUE, response.result.value);
    exchange->reply.more_bytes = response.snapshot_bytes - response.result.value.bytes;
    return HTTP_STEP_DONE;
}

enum http_step backup_read_more(struct exchange *exchange, struct cs_view *out_part)
{
    struct request request = {.command = {.op.number = OP_SNAPSHOT},
                              .snapshot_slot = exchange->backup.slot,
                              .offset = exchange->backup.offset};
    struct response response;
    exchange->options.request.timeout_ms = PART_MS;
    enum http_step step = HTTP_STEP_DONE;
    while ((step = serve_call(exchange, &request, &response)) == HTTP_STEP_DONE) {
        if (response.result.status == CS_OK) {
            *out_part = response.result.value;
            exchange->backup.offset += response.result.value.bytes;
            exchange->backup.tries = 0;
            return HTTP_STEP_DONE;
        }
        if (!response.is_retryable || ++exchange->backup.tries == PART_TRIES) {
            return HTTP_STEP_FAILED;
        }
    }
    return step;
}

void backup_finish(struct exchange *exchange)
{
    limit_return(&exchange->backup.place);
}
