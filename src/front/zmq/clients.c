#include "front/zmq/clients.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/limits.h"
#include "base/limits/memory.h"
#include "base/limits/starvation.h"
#include "base/tree.h"
#include "base/tsan.h"
#include "front/zmq/chunk.h"

#include <stdlib.h>
#include <string.h>
#include <zmq.h>

enum {
    CONNECTIONS_MIN = 1024,
    NUMBERED_BYTES = 5,          // of a routing id that libzmq generates
    SWEEP_FIRST = 1024,          // records before the first sweep for idle clients
    SMALL_RESPONSE_WEIGHT = 512, // libzmq's memory for a small response, at most
    EVENT_WEIGHT = 256,          // libzmq's overhead for a watch event
    ESCAPE_BYTES = 6,            // of a control character in JSON
    SAMPLE_BYTES = 251,          // one byte in so many is tested for that
};

static struct cs_view name_of(const struct client *client)
{
    return view_of(client->name, client->name_bytes);
}

KEY_TREE_DEFINE(client_tree, client, name_of);

static struct unread *unread_new(struct unread *all)
{
    struct unread *unread = alloc_zeroed(1, sizeof *unread);
    unread->all = all;
    atomic_store(&unread->holders, 1);
    if (all != nullptr) {
        atomic_fetch_add(&all->holders, 1);
    }
    return unread;
}

static void unread_release(struct unread *unread)
{
    while (unread != nullptr && atomic_fetch_sub(&unread->holders, 1) == 1) {
        struct unread *all = unread->all;
        free(unread);
        unread = all; // release its reference to the total
    }
}

void clients_init(struct clients *clients, bool has_shares)
{
    *clients = (struct clients){.sweep_at = SWEEP_FIRST,
                                .unread = has_shares ? unread_new(nullptr) : nullptr,
                                .events = unread_new(nullptr),
                                .links = unread_new(nullptr),
                                .replies = unread_new(nullptr)};
    RB_INIT(&clients->tree);
}

void clients_forget(struct clients *clients, struct client *client)
{
    RB_REMOVE(client_tree, &clients->tree, client);
    clients->count--;
    connections_forget(&clients->connections, client);
    unread_release(client->unread);
    unread_release(client->events);
    chunk_release(&client->chunk);
    free(client->watches);
    free(client);
}

void clients_fini(struct clients *clients)
{
    while (!RB_EMPTY(&clients->tree)) {
        clients_forget(clients, RB_ROOT(&clients->tree));
    }
    unread_release(clients->unread);
    unread_release(clients->events);
    unread_release(clients->links);
    unread_release(clients->replies);
    free(clients->connections.table);
}

static uint64_t count_unread(struct unread *unread)
{
    return unread != nullptr ? atomic_load(&unread->bytes) : 0;
}

static bool is_idle(const struct client *client)
{
    return client->call_count == 0 && count_unread(client->unread) == 0 &&
           count_unread(client->events) == 0;
}

/* Frees the records of idle clients, as every new connection may bring a new routing id. */
static void sweep(struct clients *clients)
{
    struct client *client = RB_MIN(client_tree, &clients->tree);
    while (client != nullptr) {
        struct client *next = RB_NEXT(client_tree, &clients->tree, client);
        if (is_idle(client)) {
            clients_forget(clients, client);
        }
        client = next;
    }
    clients->sweep_at = SWEEP_FIRST + 2 * clients->count;
}

struct client *clients_get(struct clients *clients, struct cs_view name)
{
    if (name.bytes > CLIENT_NAME_BYTES_MAX) {
        return nullptr;
    }
    struct client *client = client_tree_find(&clients->tree, name);
    if (client != nullptr) {
        return client;
    }
    if (clients->count >= clients->sweep_at) {
        sweep(clients);
    }
    client = alloc_zeroed(1, sizeof *client);
    client->unread = clients->unread != nullptr ? unread_new(clients->unread) : nullptr;
    client->name_bytes = (uint32_t)name.bytes;
    memcpy(client->name, name.data, name.bytes);
    (void)RB_INSERT(client_tree, &clients->tree, client);
    clients->count++;
    return client;
}

void clients_note_link(struct clients *clients, struct client *client)
{
    if (client->unread == nullptr) {
        client->unread = unread_new(clients->links);
    }
}

static bool is_fair(uint64_t own, uint64_t own_max, uint64_t all, uint64_t all_max)
{
    return own <= own_max && own + all <= all_max;
}

/* `own` includes the new bytes. */
static bool has_memory(uint64_t own, uint64_t all)
{
    return own <= CLIENT_EXEMPT_BYTES || memory_allows(all, own);
}

bool clients_may_request(const struct clients *clients, const struct client *client)
{
    const struct client_load *own = &client->load;
    const struct client_load *all = &clients->load;
    return clients->unread == nullptr ||
           (is_fair(own->requests, LIMIT_CLIENT_REQUESTS_WAITING, all->requests,
                    LIMIT_REQUESTS_WAITING) &&
            is_fair(own->bytes, LIMIT_CLIENT_REQUEST_BYTES_WAITING, all->bytes,
                    LIMIT_REQUEST_BYTES_WAITING) &&
            has_memory(own->bytes, all->bytes));
}

/* True if the client and the total stay within `times` their bounds with `bytes` more. */
static inline bool may_have_unread(const struct clients *clients,
                                   const struct client *client,
                                   uint64_t bytes,
                                   uint64_t times)
{
    uint64_t own = client->load.response_bytes + count_unread(client->unread) + bytes;
    uint64_t all = clients->load.response_bytes + count_unread(clients->unread);
    return clients->unread == nullptr ||
           (is_fair(own, times * LIMIT_CLIENT_UNREAD_BYTES, all + bytes,
                    times * LIMIT_UNREAD_BYTES) &&
            has_memory(own / times, all / times));
}

bool clients_may_send_value(const struct clients *clients,
                            const struct client *client,
                            uint64_t bytes)
{
    if (clients->unread == nullptr && client->unread != nullptr) {
        return count_unread(clients->links) + bytes <= LIMIT_UNREAD_BYTES;
    }
    return may_have_unread(clients, client, bytes, 1);
}

/* An HTTP worker keeps the response until it has sent the reply, which may be in base64. */
static uint64_t reply_weight(uint64_t bytes)
{
    return bytes + bytes / 3 * 4;
}

/* An estimate of the bytes that JSON adds to text. */
static uint64_t weigh_escapes(struct cs_view bytes)
{
    uint64_t count = 0;
    for (size_t i = 0; i < bytes.bytes; i += SAMPLE_BYTES) {
        count += bytes.data[i] < ' ';
    }
    return count * SAMPLE_BYTES * (ESCAPE_BYTES - 1);
}

bool clients_may_pass_read(const struct clients *clients,
                           const struct client *client,
                           uint64_t bytes)
{
    if (clients->unread != nullptr || bytes <= CLIENT_EXEMPT_BYTES) {
        return true;
    }
    bool is_link = client->unread != nullptr;
    uint64_t held_bytes = count_unread(is_link ? clients->links : clients->replies);
    return held_bytes == 0 ||
           memory_allows(held_bytes, is_link ? bytes : reply_weight(bytes));
}

bool clients_may_send(const struct clients *clients,
                      const struct client *client,
                      uint64_t bytes)
{
    // A client that reads its responses gets each, because its write may have been applied.
    return count_unread(client->unread) <= CLIENT_EXEMPT_BYTES ||
           may_have_unread(clients, client, bytes, LIMIT_UNREAD_TIMES_MAX);
}

struct block { // a response that libzmq holds
    struct unread *unread;
    uint64_t weight; // in bytes, of this response and the uncounted ones before it
    uint8_t *taken;  // the memory of a large one; NULL: it is in `data`
    uint8_t data[];
};

/*
 * Charges a sent message to its client and the budget until it is read, which bounds slow readers.
 */
static void add_unread(struct unread *unread, uint64_t weight)
{
    memory_count(MEMORY_TRANSFERS, &(uint64_t){}, weight);
    atomic_fetch_add(&unread->bytes, weight);
    if (unread->all != nullptr) {
        atomic_fetch_add(&unread->all->bytes, weight);
    }
    atomic_fetch_add(&unread->holders, 1);
}

/* Runs on the thread that frees the message. Its reference has kept the counter alive until now. */
static void subtract_unread(void *account, uint64_t weight)
{
    struct unread *unread = account;
    atomic_fetch_sub(&unread->bytes, weight);
    if (unread->all != nullptr) {
        atomic_fetch_sub(&unread->all->bytes, weight);
    }
    memory_count(MEMORY_TRANSFERS, &weight, 0);
    unread_release(unread);
}

static void free_block(void *data, void *hint)
{
    struct block *block = hint;
    TSAN_TAKE_OVER(data);
    subtract_unread(block->unread, block->weight);
    free(block->taken);
    free(block);
}

/* Only a sample of the small responses is counted, as counting costs three atomic operations. */
static bool is_uncounted(struct client *client, uint64_t bytes)
{
    if (bytes > CLIENT_SMALL_RESPONSE_BYTES) {
        return false;
    }
    client->small_count = (client->small_count + 1) % CLIENT_SMALL_RESPONSES;
    return client->small_count != 0;
}

/* Makes a message of the bytes. `weight` counts as unread until libzmq frees it. */
static void
wrap(struct unread *unread, size_t weight, struct outgoing outgoing, void *out_message)
{
    const struct cs_view bytes = outgoing_view(outgoing);
    const bool is_taken = bytes.bytes > CLIENT_COPIED_BYTES_MAX;
    struct block *block = alloc_bytes(sizeof *block + (is_taken ? 0 : bytes.bytes));
    uint8_t *data = block->data;
    block->unread = unread;
    block->weight = weight;
    block->taken = nullptr;
    if (is_taken) {
        block->taken = alloc_resize(outgoing.buffer->data, outgoing.buffer->bytes);
        *outgoing.buffer = (struct cs_buffer){};
        data = block->taken + outgoing.start;
    } else {
        memcpy(data, bytes.data, bytes.bytes);
    }
    TSAN_HAND_OVER(data);
    add_unread(unread, weight);
    CHECK(zmq_msg_init_data(out_message, data, bytes.bytes, free_block, block) == 0);
}

void client_make_response(struct clients *clients,
                          struct client *client,
                          struct outgoing outgoing,
                          uint64_t envelope_bytes,
                          void *out_message)
{
    const struct cs_view bytes = outgoing_view(outgoing);
    uint64_t all_bytes = bytes.bytes + envelope_bytes;
    bool is_last =
        client->call_count <= 1 || client->is_mux_stream; // which keeps no chunk
    if (client->unread != nullptr && !is_uncounted(client, all_bytes)) {
        size_t weight = all_bytes > CLIENT_SMALL_RESPONSE_BYTES
                            ? all_bytes
                            : (size_t)CLIENT_SMALL_RESPONSES * SMALL_RESPONSE_WEIGHT;
        wrap(client->unread, weight, outgoing, out_message);
    } else if (client->unread != nullptr && !is_last &&
               bytes.bytes >= CHUNK_MESSAGE_BYTES_MIN) {
        chunk_make_message(&client->chunk, bytes, out_message);
    } else if (client->unread == nullptr && bytes.bytes > CLIENT_EXEMPT_BYTES) {
        wrap(clients->replies, reply_weight(bytes.bytes) + weigh_escapes(bytes), outgoing,
             out_message);
    } else {
        CHECK(zmq_msg_init_size(out_message, bytes.bytes) == 0);
        memcpy(zmq_msg_data(out_message), bytes.data, bytes.bytes);
        TSAN_HAND_OVER(zmq_msg_data(out_message));
    }
    if (is_last) {
        chunk_release(&client->chunk);
    }
}

/* ---- watch events ------------------------------------------------------------------ */

enum {
    // Up to this much, or with a single event, a client keeps up. More is a backlog.
    KEEPING_UP_BYTES = 256 * 1024,
    PROVEN_BYTES = 512 * 1024, // a client that has read so much goes before the others
    SMALL_EVENTS_BYTES = LIMIT_UNREAD_BYTES / 8, // of the limit, for them alone
    // The free memory that all unread events must leave, in halves of their size. The fronts have
    // yet to copy them, perhaps into base64.
    PROVEN_HALVES = 3,
    UNPROVEN_HALVES = 4,
    BACKLOG_HALVES = 16,
    STALL_CHECK_MS = 250,
};

static bool has_room_for_events(uint64_t all, uint64_t halves)
{
    return all <= MEMORY_OWN_BYTES || all / 2 * halves <= memory_room(MEMORY_TRANSFERS);
}

/* Clients with a backlog leave half of the limit, and most of the memory, to those that keep up. */
static bool admits_event(const struct client *client, uint64_t bytes)
{
    CHECK(client->events != nullptr);
    const uint64_t own = count_unread(client->events);
    const uint64_t all = count_unread(client->events->all) + bytes;
    if (own > 0 && own + bytes > KEEPING_UP_BYTES) {
        return is_fair(own + bytes, LIMIT_CLIENT_UNREAD_BYTES / 2, all,
                       LIMIT_UNREAD_BYTES / 2) &&
               has_room_for_events(all, BACKLOG_HALVES);
    }
    if (own + bytes <= CLIENT_EXEMPT_BYTES && all <= LIMIT_UNREAD_BYTES &&
        (own == 0 || memory_room(MEMORY_TRANSFERS) > 0)) {
        return true;
    }
    const bool is_proven = client->event_bytes - own >= PROVEN_BYTES;
    if (all <= LIMIT_UNREAD_BYTES - SMALL_EVENTS_BYTES &&
        has_room_for_events(all, is_proven ? PROVEN_HALVES : UNPROVEN_HALVES)) {
        return true;
    }
    starvation_report();
    return false;
}

bool clients_may_send_event(const struct clients *clients,
                            struct client *client,
                            uint64_t bytes)
{
    if (client->events == nullptr) {
        client->events = unread_new(clients->events);
    }
    if (admits_event(client, bytes)) {
        client->refused_bytes = 0;
        return true;
    }
    client->stalled_bytes = count_unread(client->events);
    client->refused_bytes = bytes;
    return false;
}

bool client_has_drained(const struct client *client)
{
    return client->refused_bytes == 0 ||
           (count_unread(client->events) <= client->stalled_bytes / 2 &&
            admits_event(client, client->refused_bytes));
}

void clients_find_stalled(struct clients *clients,
                          uint64_t now_ms,
                          void (*found)(void *context, const struct client *client),
                          void *context)
{
    if (now_ms < clients->stall_check_ms) {
        return;
    }
    clients->stall_check_ms = now_ms + STALL_CHECK_MS;
    if (!starvation_poll(&clients->starvation)) {
        return;
    }
    struct client *client = nullptr;
    RB_FOREACH(client, client_tree, &clients->tree)
    {
        const uint64_t own = count_unread(client->events);
        if (own <= CLIENT_EXEMPT_BYTES) {
            client->read_ms = 0;
        } else if (client->read_ms == 0 ||
                   client->read_bytes != client->event_bytes - own) {
            client->read_bytes = client->event_bytes - own;
            client->read_ms = now_ms;
        } else if (now_ms - client->read_ms >= STARVATION_STALL_MS) {
            found(context, client);
        }
    }
}

void client_make_event(struct clients *clients,
                       struct client *client,
                       struct outgoing outgoing,
                       uint64_t envelope_bytes,
                       void *out_message)
{
    if (client->events == nullptr) {
        client->events = unread_new(clients->events);
    }
    const size_t weight = outgoing_view(outgoing).bytes + envelope_bytes + EVENT_WEIGHT;
    client->event_bytes += weight;
    wrap(client->events, weight, outgoing, out_message);
}

/* Charges a shared event in full to each of its watchers, because their front will copy it. */
void client_count_event(struct client *client, struct mux_stream_event *event)
{
    event->on_read = subtract_unread;
    event->account = client->events;
    event->weight = shared_view(event->bytes).bytes + EVENT_WEIGHT;
    client->event_bytes += event->weight;
    add_unread(client->events, event->weight);
}

/* ---- connections ------------------------------------------------------------------- */

void connections_begin(struct connections *connections, uint32_t descriptor)
{
    if (descriptor >= connections->count) {
        uint32_t count = descriptor < CONNECTIONS_MIN ? CONNECTIONS_MIN : 2 * descriptor;
        struct router_connection *table =
            alloc_resize(connections->table, count * sizeof *connections->table);
        memset(table + connections->count, 0,
               (count - connections->count) * sizeof *table);
        connections->table = table;
        connections->count = count;
    }
    connections->table[descriptor].is_open = true;
    connections->table[descriptor].serial = ++connections->serial;
}

struct client *connections_end(struct connections *connections, uint32_t descriptor)
{
    if (descriptor >= connections->count) {
        return nullptr;
    }
    struct client *client = connections->table[descriptor].client;
    connections->table[descriptor] = (struct router_connection){};
    if (client != nullptr) {
        client->has_connection = false;
    }
    return client;
}

void connections_forget(struct connections *connections, struct client *client)
{
    if (client->has_connection) {
        connections->table[client->descriptor].client = nullptr;
        client->has_connection = false;
    }
}

bool routing_id_is_generated(struct cs_view id)
{
    return id.bytes == NUMBERED_BYTES && id.data[0] == 0;
}

static bool has_number(const struct client *client)
{
    return routing_id_is_generated(name_of(client));
}

static uint32_t number_of(const struct client *client)
{
    const uint8_t *name = client->name;
    return (uint32_t)name[1] << 24 | (uint32_t)name[2] << 16 | (uint32_t)name[3] << 8 |
           name[4];
}

/* True if `client` had the descriptor before `other`, although its message is read later. */
static bool is_older(const struct client *client, const struct client *other)
{
    return has_number(client) && has_number(other) &&
           (int32_t)(number_of(client) - number_of(other)) < 0;
}

bool connections_assign(struct connections *connections,
                        struct client *client,
                        uint32_t descriptor,
                        struct client **out_gone)
{
    *out_gone = nullptr;
    if (descriptor >= connections->count || !connections->table[descriptor].is_open) {
        return false;
    }
    if (client->has_key && connections->table[descriptor].serial > client->serial) {
        return false;
    }
    struct client *owner = connections->table[descriptor].client;
    if (owner == client) {
        return true;
    }
    if (owner != nullptr && is_older(client, owner)) {
        return false;
    }
    if (owner != nullptr) {
        connections_forget(connections, owner);
        *out_gone = owner;
    }
    connections_forget(connections, client); // it may have reconnected
    connections->table[descriptor].client = client;
    connections->table[descriptor].has_key = client->has_key;
    memcpy(connections->table[descriptor].key, client->key, sizeof client->key);
    client->descriptor = descriptor;
    client->has_connection = true;
    return true;
}
