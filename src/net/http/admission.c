#include "net/http/admission.h"

#include "base/extremes.h"
#include "base/limits/descriptors.h"
#include "base/limits/memory.h"
#include "net/http/connection_limit.h"

enum { PLACE_TEXT_BYTES = 4096 }; // of a login, for each further place that it takes

// So many requests may always run without a share.
static uint64_t count_free_places(const struct http *http)
{
    return smaller(http->settings->http_threads, connection_limit_max() / 8);
}

bool admission_is_crowded(const struct http *http)
{
    return atomic_load(&http->free_count) >= count_free_places(http) &&
           (descriptors_used(DESCRIPTORS_HTTP) > connection_limit_max() / 2 ||
            !memory_is_ample() || limit_is_memory_short());
}

bool admission_enter(struct http *http,
                     const struct http_request *request,
                     const struct http_plan *plan,
                     uint64_t bytes,
                     struct admission *out,
                     struct refusal *refusal)
{
    if (plan->wait != HTTP_WAITS_LONG && !request->is_crowded) {
        out->is_free = true;
        (void)atomic_fetch_add(&http->free_count, 1);
        return true;
    }
    const struct caller_key caller = {view_of_text(request->address), .user = plan->user};
    const struct limit_claim memory = {RESOURCE_HTTP_STREAM_MEMORY, caller,
                                       .amount = bytes};
    // The listener accepts a connection only while it has one that it can close.
    const uint64_t files = connection_limit_max();
    const uint64_t taken =
        files / LIMIT_RESERVE_PART +
        larger(atomic_load(&http->free_count), count_free_places(http));
    const struct limit_claim file = {RESOURCE_HTTP_REQUESTS, caller,
                                     .capacity = larger(minus(files, taken), 1)};
    if (!limit_take(&file, &out->file)) {
        return refuse_claim(refusal, file);
    }
    if (!limit_take(&memory, &out->memory)) {
        limit_return(&out->file);
        return refuse_claim(refusal, memory);
    }
    memory_count(MEMORY_CONNECTIONS, &out->counted_bytes, bytes);
    return true;
}

void admission_leave(struct http *http, struct admission *admission)
{
    if (admission->is_free) {
        (void)atomic_fetch_sub(&http->free_count, 1);
        admission->is_free = false;
    }
    limit_return(&admission->file);
    limit_return(&admission->memory);
    memory_count(MEMORY_CONNECTIONS, &admission->counted_bytes, 0);
}

/*
 * Admits a request that waits for a password check. That is slow, so logins have their own limit.
 * A large request counts as several. It counts no refusal, because a request with a remembered
 * password passes without a place.
 */
bool http_begin_login(const struct http_request *request, struct cs_view user)
{
    size_t bytes = request->path.bytes + request->query.bytes + request->body.bytes;
    for (size_t i = 0; i < request->field_count; i++) {
        bytes += request->fields[i].name.bytes + request->fields[i].value.bytes;
    }
    const struct limit_claim claim = {
        RESOURCE_HTTP_LOGINS,
        {view_of_text(request->address), caller_user_of(user),
         .connection = (uint32_t)request->descriptor},
        .amount = 1 + bytes / PLACE_TEXT_BYTES,
        .capacity = smaller(LIMIT_HTTP_LOGINS, descriptors_pool() / 3)};
    return limit_take(&claim, &request->client->login);
}

/* A front calls this after a password check, so that another login can have the place. */
void http_end_login(const struct http_request *request)
{
    limit_return(&request->client->login);
}
