#include "client/batches.h"

#include "base/check.h"
#include "protocol/wire/client_response.h"

static_assert((int)BATCH_TRIES_MAX <= (int)CLIENT_BATCH_REQUESTS_MAX, "protocol.md");

/*
 * Only plain requests are merged. None of them blocks or scans, and none has an option for which a
 * node of another release could reject the whole batch.
 */
enum batch_kind batches_kind_of(const struct consens_request *request)
{
    const struct request *base = &request->base;
    if (request->has_special_option || base->command.op.value.bytes > BATCH_VALUE_BYTES) {
        return BATCH_NONE;
    }
    switch (request_op(request)) {
    case OP_GET:
    case OP_HEAD:
        return base->consistency == REQUEST_LOCAL ? BATCH_LOCAL_READS : BATCH_READS;
    case OP_PUT:
    case OP_DELETE:
        return BATCH_WRITES;
    default:
        return BATCH_NONE;
    }
}

bool batches_admits(const struct try_batch *batch, uint32_t link, uint64_t timeout_ms)
{
    uint32_t count_max = batch->has_session && batch->requests.bytes < BATCH_SESSION_BYTES
                             ? BATCH_TRIES_MAX
                             : BATCH_TRIES;
    return batch->count == 0 || (batch->count < count_max && batch->link == link &&
                                 batch->timeout_ms == timeout_ms);
}

void batches_add(struct try_batch *batch, uint32_t link, const struct request *request)
{
    CHECK(batches_admits(batch, link, request->timeout_ms));
    batch->has_session = request->command.session != 0;
    batch->link = link;
    batch->timeout_ms = request->timeout_ms;
    batch->ids[batch->count++] = request->ticket;
    client_request_pack(&batch->requests, request);
}

bool batches_send(const struct try_batch *batch,
                  struct link *link,
                  struct cs_buffer *scratch)
{
    if (batch->count == 1) {
        return link_send(link, view_of_buffer(&batch->requests));
    }
    scratch->bytes = 0;
    response_pack_batch(scratch, batch->count); // requests have the same header
    buffer_append(scratch, batch->requests.data, batch->requests.bytes);
    return link_send(link, view_of_buffer(scratch));
}

void batches_clear(struct try_batch *batch)
{
    batch->count = 0;
    batch->requests.bytes = 0;
}

void batches_fini(struct try_batch *batch)
{
    buffer_fini(&batch->requests);
}

uint32_t batches_take_header(struct cs_view *message)
{
    struct reader reader = reader_over(*message, false);
    uint32_t count = reader_take_array(&reader, 1, BATCH_TRIES_MAX);
    if (!reader_is_at_array(&reader)) {
        return 1;
    }
    *message = view_of(message->data + reader.at, reader_bytes_left(&reader));
    return count;
}
