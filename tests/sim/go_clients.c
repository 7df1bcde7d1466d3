#include "sim/go_clients.h"

#include "base/check.h"
#include "base/extremes.h"
#include "engine/paxos/member.h"
#include "protocol/wire/client_response.h"

enum {
    TTL_MS = 10000,
    RETRY_MS = 500, // after a stream's end, and between the turns of the sending loop
    // For an event, if the watcher demands no leader. It may wait for K9 on one node, and for its
    // timeout on the next.
    EVENT_MS = 20000,
    ETCDCTL_MS = 5000, // its timeout, which ends before a fault of a disk does
    VALUE_BYTES_MAX = 4000,
    CLIENT = 1,
};

// A ticket has a serial number, the kind of its client, and the index of that.
enum kind { HOLDER, WATCHER, PUT, GET, KINDS };

#define FAIL(clients, rule, format, ...)                                                 \
    report_fail((clients)->machines->world, rule, nullptr, 0, NO_BALLOT, "%s: " format,  \
                (clients)->fault, __VA_ARGS__)

static uint64_t now_us(const struct go_clients *clients)
{
    return clients->machines->world->now_us;
}

static struct request
request_of(struct go_clients *clients, enum kind kind, size_t index, uint32_t operation)
{
    clients->machines->world->stats->operations++;
    return (struct request){
        .ticket = (++clients->ticket_count * KINDS + kind) * GO_PUTS_MAX + index,
        .command.op.number = operation,
        .timeout_ms = clients->has_sound_links ? ETCDCTL_MS : ETCD_TIMEOUT_MS,
        .is_etcd = true};
}

/* A machine that does not run takes nothing. */
static void send(struct go_clients *clients, uint32_t node, struct request *request)
{
    struct service *service = clients->machines->at[node].service;
    if (service != nullptr && !mask_has(clients->silent, node)) {
        service_on_request(service, CLIENT, request, now_us(clients) / MS);
    }
}

/* ---- streams ---- */

static void
ask(struct go_clients *clients, struct go_stream *stream, struct request *request)
{
    CHECK(stream->ticket_count < GO_PENDING_MAX);
    stream->tickets[stream->ticket_count++] = request->ticket;
    send(clients, stream->node, request);
}

/* NULL: the stream of that request has ended. */
static uint64_t *find_ticket(struct go_stream *stream, uint64_t ticket)
{
    for (uint32_t i = 0; i < stream->ticket_count && !stream->has_ended; i++) {
        if (stream->tickets[i] == ticket) {
            return &stream->tickets[i];
        }
    }
    return nullptr;
}

static void close_stream(struct go_clients *clients, struct go_stream *stream)
{
    const struct machines *machines = clients->machines;
    stream->has_ended = true;
    for (uint32_t i = 0; i < stream->ticket_count; i++) {
        struct request cancel = {.ticket = stream->tickets[i],
                                 .command.op.number = OP_CANCEL};
        if (cancel.ticket != 0 && machines->at[stream->node].life == stream->life) {
            send(clients, stream->node, &cancel);
        }
    }
    *stream = (struct go_stream){.node = (stream->node + 1) % machines->count,
                                 .opens_us = now_us(clients) + RETRY_MS * MS,
                                 .stranded_us = stream->stranded_us};
}

/* gRPC skips a node whose connection is refused, or that keeps it away (N4). */
static bool takes_streams(const struct go_clients *clients, uint32_t node)
{
    const struct service *service = clients->machines->at[node].service;
    return mask_has(clients->silent, node) ||
           (service != nullptr && !service_is_catching_up(service));
}

/* Returns true if the stream is open, and its node runs. */
static bool tend_stream(struct go_clients *clients, struct go_stream *stream)
{
    const struct machines *machines = clients->machines;
    if (stream->life == 0 && now_us(clients) >= stream->opens_us) {
        if (takes_streams(clients, stream->node)) {
            stream->life = machines->at[stream->node].life;
        } else {
            stream->node = (stream->node + 1) % machines->count;
        }
    }
    const struct machine *machine = &machines->at[stream->node];
    if (stream->life == 0) {
        return false;
    }
    if (!stream->has_ended && mask_has(clients->silent, stream->node)) {
        stream->stranded_us = now_us(clients);
        return false;
    }
    if (stream->has_ended || machine->service == nullptr ||
        machine->life != stream->life) {
        close_stream(clients, stream);
    }
    return stream->life != 0;
}

static void end_stream(struct go_clients *clients,
                       struct go_stream *stream,
                       const char *owner,
                       const struct response *response)
{
    TRACE(clients->machines->world, nullptr, "n%u ends the stream of %s %u: %s",
          stream->node, owner, (unsigned)(response->id % GO_PUTS_MAX),
          status_word(response->result.status));
    stream->has_ended = true;
}

/* ---- lease holders ---- */

/* A client that has lost its lease in a wait for a silent machine starts again. */
static void
lose_lease(struct go_clients *clients, struct go_holder *holder, const char *how)
{
    struct stats *stats = clients->machines->world->stats;
    if (holder->stream.stranded_us < holder->renewed_us) {
        FAIL(clients, "lease", "holder %u at n%u %s, although its node runs",
             (unsigned)(holder - clients->holders), holder->stream.node, how);
    }
    stats->holders_stranded++;
    holder->stream.has_ended = true;
    holder->lease += GO_HOLDERS_MAX;
    holder->is_granted = false;
    holder->renewed_us = now_us(clients);
}

/* The loop repeats a renewal in each of its turns until a response arrives. */
static void run_holder(struct go_clients *clients, struct go_holder *holder)
{
    struct go_stream *stream = &holder->stream;
    bool was_open = stream->life != 0;
    if (now_us(clients) > holder->renewed_us + TTL_MS * MS) {
        lose_lease(clients, holder, "gets no response for a TTL");
    }
    if (!tend_stream(clients, stream) ||
        (was_open && now_us(clients) < holder->sends_us)) {
        return;
    }
    holder->sends_us = now_us(clients) + RETRY_MS * MS;
    if (holder->is_granted && now_us(clients) < holder->renewed_us + TTL_MS * MS / 3) {
        return;
    }
    size_t index = (size_t)(holder - clients->holders);
    struct request request = request_of(
        clients, HOLDER, index, holder->is_granted ? OP_LEASE_RENEW : OP_LEASE_GRANT);
    request.command.op.lease = holder->lease;
    request.command.op.amount = holder->is_granted ? 0 : TTL_MS;
    request.wants_leader = true; // the client sets `hasleader` on every KeepAlive stream
    TRACE(clients->machines->world, nullptr, "holder %zu renews at n%u", index,
          stream->node);
    ask(clients, stream, &request);
}

/* Responses keep the order of the requests, but any error ends the stream at once. */
static void take_renewal(struct go_clients *clients,
                         struct go_holder *holder,
                         const struct response *response)
{
    struct go_stream *stream = &holder->stream;
    enum cs_status status = response->result.status;
    uint64_t *ticket = find_ticket(stream, response->id);
    if (ticket == nullptr) {
        return;
    }
    *ticket = 0;
    if (status == CS_NO_LEASE) {
        lose_lease(clients, holder, "finds its lease expired");
    } else if (response_is_error(status) && status != CS_PRECONDITION) { // granted twice
        end_stream(clients, stream, "holder", response);
        clients->machines->world->stats->holders_moved++;
    }
    while (!stream->has_ended && stream->ticket_count > 0 && stream->tickets[0] == 0) {
        struct stats *stats = clients->machines->world->stats;
        if (stream->stranded_us < holder->renewed_us) {
            stats->renewal_gap_most_us =
                larger(stats->renewal_gap_most_us, now_us(clients) - holder->renewed_us);
        }
        stream->ticket_count--;
        memmove(stream->tickets, stream->tickets + 1,
                stream->ticket_count * sizeof stream->tickets[0]);
        holder->is_granted = true;
        holder->renewed_us = now_us(clients);
    }
}

/* ---- writers: each revision is one put, whose value begins with its index ---- */

void go_clients_put(struct go_clients *clients, uint32_t node, size_t value_bytes)
{
    uint8_t value[VALUE_BYTES_MAX] = {};
    CHECK(clients->put_count < GO_PUTS_MAX && value_bytes <= sizeof value);
    store_u64(value, clients->put_count);
    struct request request = request_of(clients, PUT, clients->put_count++, OP_PUT);
    request.command.op.key = view_of_text("key");
    request.command.op.value = view_of(value, value_bytes);
    send(clients, node, &request);
}

void go_clients_get(struct go_clients *clients, uint32_t node)
{
    struct request request = request_of(clients, GET, 0, OP_GET);
    request.command.op.key = view_of_text("key");
    send(clients, node, &request);
}

/* Only after CS_NO_LEADER does Go's client repeat every call on its next node. */
static void
judge_call(struct go_clients *clients, const char *call, enum cs_status status)
{
    bool is_served = status_applied(status) == CS_APPLIED_YES || status == CS_NOT_FOUND;
    if (clients->has_sound_links && !is_served && status != CS_NO_LEADER) {
        FAIL(clients, "H8", "a %s ends with %s beside a serving majority", call,
             status_word(status));
    }
}

static void note_applied(struct go_clients *clients, uint64_t index, uint64_t revision)
{
    CHECK(index < clients->put_count);
    struct go_put *put = &clients->puts[index];
    if (put->is_refused || (put->revision != 0 && put->revision != revision)) {
        FAIL(clients, put->is_refused ? "I15" : "I14",
             "put %llu has revision %llu, but was refused or has another",
             (unsigned long long)index, (unsigned long long)revision);
    }
    put->revision = revision;
}

static void
take_put(struct go_clients *clients, uint32_t index, const struct response *response)
{
    enum cs_status status = response->result.status;
    struct go_put *put = &clients->puts[index];
    put->is_refused = status_applied(status) == CS_APPLIED_NO;
    if (status_applied(status) == CS_APPLIED_YES) {
        note_applied(clients, index, response->revision);
    } else if (put->is_refused && put->revision != 0) {
        note_applied(clients, index, put->revision);
    } else if (now_us(clients) >= clients->settled_us) {
        FAIL(clients, "put", "put %u ends with %s, long after the links have returned",
             index, status_word(status));
    }
}

/* ---- watchers ---- */

static uint64_t find_delay_us(const struct go_clients *clients,
                              const struct go_watcher *watcher)
{
    if (watcher->revision >= clients->revision) {
        return 0;
    }
    return now_us(clients) - larger(clients->applied_us[watcher->revision + 1],
                                    watcher->stream.stranded_us);
}

/* The gRPC front ends a running watch so that its client resumes it, even without a quorum. */
static void run_watcher(struct go_clients *clients, struct go_watcher *watcher)
{
    struct go_stream *stream = &watcher->stream;
    struct stats *stats = clients->machines->world->stats;
    size_t index = (size_t)(watcher - clients->watchers);
    if (tend_stream(clients, stream) && stream->ticket_count == 0) {
        struct request request = request_of(clients, WATCHER, index, OP_WATCH);
        request.command.op.key = view_of_text("key");
        request.watching = (struct watching){.has_since = true,
                                             .since = watcher->revision,
                                             .is_exact = true,
                                             .is_quiet = true};
        request.connection = request.ticket;
        request.wants_leader = watcher->needs_leader;
        ask(clients, stream, &request);
    }
    uint64_t delay_us = find_delay_us(clients, watcher);
    if (watcher->needs_leader) {
        stats->event_delay_most_us = larger(stats->event_delay_most_us, delay_us);
    }
    if (delay_us > (watcher->needs_leader ? clients->event_us : EVENT_MS * MS)) {
        FAIL(clients, "watch", "watcher %zu at n%u lacks revision %llu after %llu ms",
             index, stream->node, (unsigned long long)watcher->revision + 1,
             (unsigned long long)(delay_us / MS));
    }
}

static void take_event(struct go_clients *clients,
                       struct go_watcher *watcher,
                       const struct response *response)
{
    enum cs_status status = response->result.status;
    unsigned index = (unsigned)(watcher - clients->watchers);
    uint64_t *ticket = find_ticket(&watcher->stream, response->id);
    struct cs_view items = response->result.value;
    struct response_item item;
    if (ticket == nullptr || response->event == WATCH_EVENT_SYNC) {
        return;
    }
    if (response->event == WATCH_EVENT_NONE) {
        *ticket = 0;
        end_stream(clients, &watcher->stream, "watcher", response);
        clients->machines->world->stats->watchers_moved++;
        if (!status_is_retryable(status)) {
            FAIL(clients, "watch", "watcher %u gets the final error %s", index,
                 status_word(status));
        }
        return;
    }
    do { // a message may have several revisions (K14)
        if (!response_item_take(&items, &item) || item.value.bytes < sizeof(uint64_t) ||
            item.modified_revision != watcher->revision + 1) {
            FAIL(clients, "K11", "watcher %u does not get revision %llu next", index,
                 (unsigned long long)watcher->revision + 1);
            return;
        }
        note_applied(clients, load_u64(item.value.data), ++watcher->revision);
    } while (items.bytes > 0 || watcher->revision != response->revision);
}

/* ---- all of them ---- */

static void note_revisions(struct go_clients *clients)
{
    for (uint32_t i = 0; i < clients->machines->count; i++) {
        const struct replica *replica = clients->machines->at[i].replica;
        uint64_t revision = replica != nullptr ? kv_revision(replica_state(replica)) : 0;
        CHECK(revision <= GO_PUTS_MAX + 1);
        while (clients->revision < revision) {
            clients->applied_us[++clients->revision] = now_us(clients);
        }
    }
}

void go_clients_init(struct go_clients *clients,
                     struct machines *machines,
                     uint32_t holder_count,
                     struct random *random)
{
    memset(clients, 0, sizeof *clients);
    clients->machines = machines;
    clients->fault = "no fault";
    clients->settled_us = NEVER;
    clients->event_us = SECOND;
    clients->holder_count = holder_count;
    clients->watcher_count = 2 * machines->count;
    note_revisions(clients);
    for (uint32_t i = 0; i < holder_count; i++) {
        uint64_t opens_us = now_us(clients) + random_below(random, TTL_MS * MS / 3);
        clients->holders[i] = (struct go_holder){
            .stream = {.node = i % machines->count, .opens_us = opens_us},
            .lease = i + 1,
            .renewed_us = now_us(clients)};
    }
    for (uint32_t i = 0; i < clients->watcher_count; i++) {
        clients->watchers[i] = (struct go_watcher){.stream.node = i % machines->count,
                                                   .needs_leader = i < machines->count,
                                                   .revision = clients->revision};
    }
}

void go_clients_turn(struct go_clients *clients)
{
    note_revisions(clients);
    for (uint32_t i = 0; i < clients->holder_count; i++) {
        run_holder(clients, &clients->holders[i]);
    }
    for (uint32_t i = 0; i < clients->watcher_count; i++) {
        run_watcher(clients, &clients->watchers[i]);
    }
}

void go_clients_take(struct go_clients *clients, const struct response *response)
{
    uint32_t index = (uint32_t)(response->id % GO_PUTS_MAX);
    uint64_t kind = response->id / GO_PUTS_MAX % KINDS;
    report_hash(clients->machines->world, response->id << 8 | response->result.status);
    if (kind == HOLDER) {
        take_renewal(clients, &clients->holders[index], response);
    } else if (kind == WATCHER) {
        take_event(clients, &clients->watchers[index], response);
    } else if (kind == GET) {
        judge_call(clients, "get", response->result.status);
    } else {
        judge_call(clients, "put", response->result.status);
        take_put(clients, index, response);
    }
}

bool go_clients_are_served(const struct go_clients *clients, uint64_t since_us)
{
    bool are_served = true;
    for (uint32_t i = 0; i < clients->holder_count; i++) {
        const struct go_holder *holder = &clients->holders[i];
        are_served = are_served && holder->is_granted && holder->renewed_us > since_us;
    }
    for (uint32_t i = 0; i < clients->watcher_count; i++) {
        are_served = are_served && clients->watchers[i].revision == clients->revision;
    }
    return are_served;
}
