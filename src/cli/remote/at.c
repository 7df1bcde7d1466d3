/*
 * at.c - turns --at TIME into a revision before the command runs, so that all its requests read the
 * same state. Nodes differ in how much history they have, so several may be asked.
 */
#include "cli/remote/at.h"

#include "base/clock.h"
#include "base/log.h"
#include "cli/remote/cluster_query.h"
#include "cli/remote/local_time.h"
#include "client/request.h"

#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>

enum {
    NEAR_S = 3, // a write's own second, and one each for another node's clock and lag
    NEAR_SHOWN = 8,
};

struct near_writes { // the watch's thread owns it, but for is_complete
    uint64_t end_revision;
    uint64_t last_revision;
    uint32_t count;
    struct error list;
    atomic_bool is_complete;
};

/* Builds a request for the command's keys. NULL: an error was printed. */
static consens_request_t *request_keys(const struct remote *remote, uint32_t operation)
{
    const char *key = remote->arguments.count > 0 ? remote->arguments.values[0] : "";
    const struct remote options = {
        .command = remote->command,
        .values = {[OPTION_TIMEOUT] = remote->values[OPTION_TIMEOUT],
                   [OPTION_END] = remote->values[OPTION_END]},
        .flags = {[OPTION_CONSISTENCY] =
                      operation != OP_WATCH && remote->flags[OPTION_CONSISTENCY]}};
    consens_request_t *request = remote_request(operation, key);
    if (operation == OP_LIST) {
        consens_request_set_keys_only(request);
        consens_request_set_limit(request, 1);
    }
    if (!remote_set_options(&options, request)) {
        consens_request_destroy(&request);
    }
    return request;
}

/*
 * Builds the read whose response names the revision at this time. It is the smallest one that needs
 * the same rights as the command. NULL: an error was printed.
 */
static consens_request_t *request_at(const struct remote *remote, uint64_t time_s)
{
    consens_request_t *request =
        request_keys(remote, remote->operation == OP_GET ? OP_HEAD : OP_LIST);
    if (request != nullptr) {
        request_set_option(request, OPTION_AT, (struct option_value){.number = time_s});
    }
    return request;
}

static int ask(struct remote *remote,
               struct cluster_query *query,
               const consens_request_t *request,
               uint64_t *out_revision)
{
    consens_future_t *future = consens_send(query->client, request);
    struct consens_answer answer = *consens_future_get(future);
    bool may_differ =
        answer.code == CONSENS_CHANGES_LOST || answer.code == CONSENS_FUTURE_REVISION;
    // The command's own client may reach another node first, so a success must name one too.
    if ((may_differ || cluster_query_is_readable(&answer)) &&
        cluster_query_ask(query, request, cluster_query_is_readable, &future,
                          &remote->preferred)) {
        answer = *consens_future_get(future);
    }
    *out_revision = answer.revision; // the response for a missing key also names it
    int code =
        cluster_query_is_readable(&answer) ? CLI_OK : remote_check(remote, &answer);
    consens_future_destroy(&future);
    return code;
}

static void take_event(const struct consens_event *event, void *context)
{
    struct near_writes *near = context;
    const uint64_t revision =
        event->revision + ((const struct client_event *)event)->has_more;
    if (event->item_count > 0 && revision > near->last_revision &&
        revision <= near->end_revision && near->count++ < NEAR_SHOWN) {
        near->last_revision = revision;
        error_add(&near->list, "%s --revision %" PRIu64, near->count > 1 ? "," : ":",
                  revision);
    }
    if (event->revision >= near->end_revision || near->count > NEAR_SHOWN) {
        atomic_store(&near->is_complete, true);
    }
}

/*
 * `history` shows the second during which a key was written, but a time stands for the start of its
 * second. So this names the writes to the command's keys that the user may have meant to include.
 */
static void warn_of_near_writes(const struct remote *remote,
                                consens_client_t *client,
                                uint64_t time_s,
                                uint64_t revision)
{
    consens_request_t *request = request_at(remote, time_s + NEAR_S);
    consens_future_t *future = consens_send(client, request);
    // in the future, or in a gap
    if (!cluster_query_is_readable(consens_future_get(future))) {
        consens_future_destroy(&future);
        request->base.past.at_s = 0;
        future = consens_send(client, request);
    }
    const struct consens_answer *end = consens_future_get(future);
    struct near_writes near = {
        .end_revision = cluster_query_is_readable(end) ? end->revision : UINT64_MAX};
    atomic_store(&near.is_complete, near.end_revision <= revision);
    consens_future_destroy(&future);
    consens_request_destroy(&request);
    request = request_keys(remote, OP_WATCH);
    if (remote->operation == OP_GET) {
        consens_request_set_exact(request);
    }
    consens_request_set_every(request);
    consens_request_set_keys_only(request);
    consens_request_set_since(request, revision);
    const uint64_t until_ms = clock_now_ms() + request->base.timeout_ms;
    future = consens_watch(client, request, take_event, &near);
    while (!atomic_load(&near.is_complete) && clock_now_ms() < until_ms &&
           !consens_future_wait(future, 1)) {
    }
    consens_future_destroy(&future);
    consens_request_destroy(&request);
    if (near.count > 0 || !atomic_load(&near.is_complete)) {
        log_message(
            "consens %s: warning: that is the state BEFORE any write of that second. If "
            "you copied "
            "the time of a write and want its value, use its revision instead%s%s",
            remote->command, near.list.text, near.count > NEAR_SHOWN ? ", ..." : "");
    }
}

int at_resolve(struct remote *remote, const char *text, uint64_t *out_revision)
{
    const uint64_t now_s = clock_wall_us() / 1000000;
    uint64_t time_s = 0;
    struct error error = {};
    if (!local_time_parse(text, now_s, &time_s, &error)) {
        log_message("consens %s: --at: \"%.64s\" %s", remote->command, text, error.text);
        return CLI_USAGE;
    }
    struct cluster_query query = {};
    consens_request_t *request = request_at(remote, time_s);
    int code = request != nullptr ? cluster_query_open(remote, &query) : CLI_USAGE;
    code = code == CLI_OK ? ask(remote, &query, request, out_revision) : code;
    if (code == CLI_OK) {
        log_message("consens %s: %s is revision %" PRIu64, remote->command,
                    local_time_format(time_s).text, *out_revision);
        consens_client_t *client = nullptr; // prefers the node that knew the time
        if (strchr(text, ':') != nullptr && remote_connect(remote, &client) == CLI_OK) {
            warn_of_near_writes(remote, client, time_s, *out_revision);
            consens_client_destroy(&client);
        }
    } else if (query.has_listed && time_s > now_s) {
        log_message("consens %s: %s lies ahead. For an earlier day, add the date, "
                    "or write \"yesterday 18:00\"",
                    remote->command, local_time_format(time_s).text);
    } else if (query.has_listed) {
        log_message("consens %s: no node that was reached can read at %s",
                    remote->command, local_time_format(time_s).text);
    }
    cluster_query_close(&query);
    consens_request_destroy(&request);
    return code;
}

/* Rewrites --at as --revision, so that the rest of the command need not know about times. */
int at_apply(struct remote *remote)
{
    if (remote->values[OPTION_AT] == nullptr) {
        return CLI_OK;
    }
    if (remote->values[OPTION_REVISION] != nullptr || remote->backup != nullptr) {
        log_message("consens %s: use either --at or %s", remote->command,
                    remote->backup != nullptr ? "--from" : "--revision");
        return CLI_USAGE;
    }
    uint64_t revision = 0;
    int code = at_resolve(remote, remote->values[OPTION_AT], &revision);
    (void)snprintf(remote->at_revision, sizeof remote->at_revision, "%" PRIu64, revision);
    remote->values[OPTION_REVISION] = remote->at_revision;
    return code;
}
