/* links_rig.h - three nodes with a leader, and a follower whose links can lose frames. */
#ifndef CONSENS_TESTS_LINKS_RIG_H
#define CONSENS_TESTS_LINKS_RIG_H

#include "engine/replica/internal.h"
#include "unit/support/nodes.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

enum {
    LARGE_BYTES = 3000,
    HUGE_BYTES = 200 * 1000,
    PACKET_BYTES = 1400,
    TIMEOUT_MS = 7000
};

static struct {
    struct nodes *nodes;
    uint32_t leader;
    uint32_t follower;
    uint32_t other;
    bool is_cut;         // the link between the follower and the leader, both ways
    bool loses_forwards; // of the follower
    bool loses_markers;  // which take the same connection
    size_t bytes_max;    // larger frames from and to the follower are lost; 0: no limit
    uint32_t large_forwards;
    struct cs_buffer lost; // the first FORWARD frame that was lost
} rig;

static inline bool is_marker(const struct nodes_frame *frame)
{
    static struct wire_frame unpacked;
    return frame->kind == WIRE_CORE &&
           wire_unpack(view_of_buffer(&frame->bytes), &unpacked) == WIRE_OK &&
           unpacked.core.type == PAXOS_HEARTBEAT && !paxos_is_urgent(&unpacked.core);
}

static inline bool passes(void *context, const struct nodes_frame *frame)
{
    (void)context;
    bool is_follower = frame->from == rig.follower || frame->to == rig.follower;
    bool is_leader = frame->from == rig.leader || frame->to == rig.leader;
    bool is_forward = frame->kind == WIRE_FORWARD;
    bool is_lost =
        (rig.is_cut && is_follower && is_leader) || (rig.loses_forwards && is_forward) ||
        (rig.loses_markers && is_marker(frame)) ||
        (rig.bytes_max > 0 && is_follower && frame->bytes.bytes > rig.bytes_max);
    rig.large_forwards += is_forward && frame->bytes.bytes > PACKET_BYTES;
    if (is_lost && is_forward && rig.lost.bytes == 0) {
        buffer_append(&rig.lost, frame->bytes.data, frame->bytes.bytes);
    }
    return !is_lost;
}

static inline int set_up(void **state)
{
    (void)state;
    memset(&rig, 0, sizeof rig);
    rig.nodes = nodes_new(3);
    rig.leader = nodes_run_until_led(rig.nodes);
    rig.follower = (rig.leader + 1) % 3;
    rig.other = (rig.leader + 2) % 3;
    nodes_run(rig.nodes, 300);
    rig.nodes->filter = passes;
    return 0;
}

static inline int tear_down(void **state)
{
    (void)state;
    nodes_free(&rig.nodes);
    buffer_fini(&rig.lost);
    return 0;
}

static inline uint64_t send_to(uint32_t seat, struct request request)
{
    request.ticket = ++rig.nodes->last_ticket;
    request.timeout_ms = request.timeout_ms != 0 ? request.timeout_ms : TIMEOUT_MS;
    nodes_request(rig.nodes, seat, &request);
    nodes_flush(rig.nodes, seat);
    return request.ticket;
}

static inline struct request put_of(size_t bytes)
{
    static const uint8_t value[HUGE_BYTES];
    return (struct request){.command.op = {.number = OP_PUT,
                                           .key = view_of_text("k"),
                                           .value = view_of(value, bytes)}};
}

static inline struct request get_of(uint32_t consistency)
{
    return (struct request){.command.op = {.number = OP_GET, .key = view_of_text("k")},
                            .consistency = consistency};
}

static inline enum cs_status await(uint64_t ticket, uint64_t ms)
{
    return nodes_await(rig.nodes, ticket, ms)->reply.result.status;
}

static inline uint64_t count_writes(void)
{
    nodes_run(rig.nodes, 1000);
    return kv_revision(replica_state(rig.nodes->node[rig.other].replica));
}

#endif
