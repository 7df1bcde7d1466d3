/* callbacks.c - performs the I/O that the replica and the service request. */
#include "base/limits/descriptors.h"
#include "node/start/boot.h"
#include "node/start/order.h"

#include "base/clock.h"
#include "base/entropy.h"
#include "base/log.h"
#include "base/socket.h"
#include "net/crypto/passwords.h"
#include "net/peers/peer.h"
#include "node/run/routers.h"

static uint32_t level_of(const struct engine *engine)
{
    return kv_level(replica_state(engine->replica));
}

static void send_peer(void *context, uint32_t member, struct cs_buffer *frame)
{
    struct engine *engine = context;
    realm_label(&engine->realm, level_of(engine), frame);
    peers_send_buffer(engine->peers, member, frame);
}

static bool should_attach(size_t payload_bytes)
{
    return payload_bytes >= PEER_LARGE_FRAME_BYTES;
}

static void send_attached(void *context,
                          uint32_t member,
                          struct cs_buffer *frame,
                          struct shared *attachment)
{
    struct engine *engine = context;
    realm_label(&engine->realm, level_of(engine), frame);
    peers_send_attached(engine->peers, member, view_of_buffer(frame), attachment);
}

static void send_urgent(void *context, uint32_t member, struct cs_view frame)
{
    struct engine *engine = context;
    peers_send_urgent(engine->peers, member,
                      realm_label_copy(&engine->realm, level_of(engine), frame));
}

static void reply_peer(void *context, struct cs_view frame)
{
    struct engine *engine = context;
    peers_reply(engine->peers, realm_label_copy(&engine->realm, level_of(engine), frame));
}

static void route(void *context, uint32_t member, const char *name, const char *address)
{
    struct engine *engine = context;
    peers_route(engine->peers, member, name, address);
}

static void append_log(void *context, struct queued_record **record)
{
    struct engine *engine = context;
    wal_thread_append(engine->wal_thread, record);
}

static void read_log(void *context,
                     cs_slot first,
                     cs_slot last,
                     uint32_t max_entries,
                     uint64_t max_bytes,
                     uint64_t cookie)
{
    struct engine *engine = context;
    wal_thread_read(engine->wal_thread, first, last, max_entries, max_bytes, cookie);
}

static void order_snapshot(void *context, const struct snapshot_order *order)
{
    struct engine *engine = context;
    snapshot_thread_order(engine->snapshot_thread, order);
}

static void limit_log(void *context, const struct wal_limit *limit)
{
    struct engine *engine = context;
    wal_thread_set_limit(engine->wal_thread, limit);
}

static void set_base(void *context, const struct wal_base *base)
{
    struct engine *engine = context;
    wal_thread_set_base(engine->wal_thread, base);
}

static void respond(void *context, uint64_t client, struct response *response)
{
    struct engine *engine = context;
    router_respond(engine->routers[router_number_of(client)], client, response);
}

static bool send_event(void *context, uint64_t client, const struct response *response)
{
    struct engine *engine = context;
    return router_send_event(engine->routers[router_number_of(client)], client, response);
}

static bool can_send(void *context, uint64_t client)
{
    const struct engine *engine = context;
    return router_has_drained(engine->routers[router_number_of(client)], client);
}

/* True while the client's front is behind with large responses, so that further ones wait. */
static bool is_congested(void *context, uint64_t client)
{
    const struct engine *engine = context;
    return router_is_congested(engine->routers[router_number_of(client)], client);
}

/* True if the client has disconnected, so that the service can drop its waiting request. */
static bool has_left(void *context, uint64_t client)
{
    const struct engine *engine = context;
    return router_has_lost(engine->routers[router_number_of(client)], client);
}

static void revoked(void *context)
{
    routers_note_revocation(context);
}

static void audit(void *context, const struct audit_line *line)
{
    (void)context;
    log_audit(line);
}

static struct audit_backlog audit_backlog(void *context)
{
    (void)context;
    return log_audit_backlog();
}

static cs_slot first_unaudited(void *context)
{
    return audit_backlog(context).first_slot;
}

static void store_address_book(void *context, const struct address_book *address_book)
{
    struct engine *engine = context;
    struct address_book noted = *address_book;
    member_index_note_listed(engine->settings, &noted);
    members_writer_put(&engine->members_writer, &noted);
}

static void trace(void *context, const struct paxos_trace *trace)
{
    const struct engine *engine = context;
    const char *peer =
        trace->peer < NO_MEMBER ? replica_name(engine->replica, trace->peer) : "-";
    log_line(LOG_LEVEL_INFO, "event=%s ballot=%u.%u.%u slot=%llu peer=%s",
             paxos_trace_name(trace->kind), trace->ballot.epoch, trace->ballot.round,
             trace->ballot.node, (unsigned long long)trace->slot, peer);
}

static void step_begun(void *context,
                       const struct paxos_settings *settings,
                       const struct paxos_recovered *recovered,
                       const struct paxos_core *core)
{
    const struct engine *engine = context;
    step_trace_begin(engine->step_trace, settings, recovered, core);
}

static void stepped(void *context,
                    const struct paxos_core *core,
                    const struct paxos_event *event,
                    const struct paxos_effects *effects,
                    const struct paxos_view *view)
{
    const struct engine *engine = context;
    step_trace_add(engine->step_trace, core, event, effects, view);
}

struct replica_callbacks callbacks_of_replica(struct engine *engine)
{
    bool is_traced = engine->step_trace != nullptr;
    return (struct replica_callbacks){
        .context = engine,
        .clock_us = clock_now_us,
        .send_peer = send_peer,
        .should_attach = should_attach,
        .send_attached = send_attached,
        .send_urgent = send_urgent,
        .reply_peer = reply_peer,
        .route = route,
        .append_log = append_log,
        .read_log = read_log,
        .order_snapshot = order_snapshot,
        .limit_log = limit_log,
        .set_base = set_base,
        .store_address_book = store_address_book,
        .first_unaudited = first_unaudited,
        .trace = trace,
        .begun = is_traced ? step_begun : nullptr,
        .stepped = is_traced ? stepped : nullptr,
    };
}

static void describe(void *engine, struct security_stats *out)
{
    security_describe(engine, out);
    start_warnings_describe(engine, out);
    audit_file_describe(engine, out);
    const struct engine *own = engine;
    realm_explain(&own->realm, clock_now_ms(), &out->warnings[NODE_STATS_WARNING_REALM]);
    out->warnings[NODE_STATS_WARNING_BOOTSTRAP] =
        own->starting->warnings[WARNING_OF_BOOTSTRAP];
    out->warnings[NODE_STATS_WARNING_RECOVER] =
        own->starting->warnings[WARNING_OF_RECOVER];
    out->warnings[NODE_STATS_WARNING_CLUSTERS] =
        own->starting->warnings[WARNING_OF_CLUSTERS];
    descriptors_explain(&out->warnings[NODE_STATS_WARNING_FILES]);
    for (uint32_t member = 0; member < PEERS_MEMBERS_MAX; member++) {
        const struct peers_sent sent = peers_sent_to(own->peers, member);
        out->peer_sent_bytes[member] = sent.bytes;
        out->peer_dropped_frames[member] = sent.dropped_frames;
    }
}

static bool start_password(void *engine, const struct password_job *job)
{
    return passwords_start(((struct engine *)engine)->passwords, job);
}

static enum cs_status
bootstrap(void *engine, const struct bootstrap_call *call, struct cs_buffer *out)
{
    return order_receive(engine, call, out);
}

struct service_callbacks callbacks_of_service(struct engine *engine)
{
    return (struct service_callbacks){.context = engine,
                                      .respond = respond,
                                      .send_event = send_event,
                                      .can_send = can_send,
                                      .is_congested = is_congested,
                                      .has_left = has_left,
                                      .has_hung_up = has_hung_up,
                                      .revoked = revoked,
                                      .audit = audit,
                                      .audit_backlog = audit_backlog,
                                      .describe = describe,
                                      .bootstrap = bootstrap,
                                      .start_password = start_password,
                                      .draw = entropy_draw_u64,
                                      .wall_us = clock_wall_us};
}
