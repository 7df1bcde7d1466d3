#include "client/links.h"

#include "base/alloc.h"
#include "base/clock.h"
#include "base/extremes.h"
#include "base/text.h"
#include "config/members.h"
#include "protocol/wire/client_request.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>

enum {
    FIRST_LOOKUP_MS = 500, // after that, requests wait for the name server
    LOOKUP_PAUSE_MS = 500, // spares the name server and the URL while a node is down
    // Of the lookups of further URLs:
    DEFERRAL_MS = 25, // while the first is silent; they still end within its head start
    LONG_DEFERRAL_MS = 1000, // once it has responded; most commands end sooner
    // A learned name may exist only in the nodes' network, so its pause doubles up to 8 s.
    MISS_DOUBLINGS_MAX = 4,
    URL_HEAD_START_MS = 250, // keeps the order of preference, unless the node hangs
    HEAD_START_MS = 50,      // likewise for a link, once addresses have been learned
    // Of a client port before the transport, beyond twice the time of the URL's lookup.
    DIRECT_HEAD_START_MS = 100,
    FILTERED_HEAD_START_MS = 10, // while not even TCP has connected
    // Between two questions for a node's cluster:
    IDENTITY_PAUSE_MS = 50,     // it is starting, or has no cluster yet
    IDENTITY_SILENCE_MS = 1000, // it has not responded, or refuses the credential
};

/* Returns NULL if too many files are open. */
static void *open_context(void)
{
    void *zmq_context = zmq_ctx_new();
    if (zmq_context == nullptr) {
        return nullptr;
    }
    // The first socket starts libzmq's threads. Open one now, while the resources are available.
    void *first = zmq_socket(zmq_context, ZMQ_PAIR);
    if (first == nullptr) {
        (void)zmq_ctx_term(zmq_context);
        return nullptr;
    }
    (void)zmq_close(first);
    return zmq_context;
}

/* `first` and `count` of the name are set, and its links are closed and have no address. */
static void
set_endpoint(struct links *links, struct host_name *name, const struct endpoint *endpoint)
{
    bool is_url = endpoint->locate != nullptr;
    bool is_name = is_url || endpoint->address.name[0] != '\0';
    const uint64_t now_ms = clock_now_ms();
    // With a path, its host and port do not tell the survey which node it is (is_among()).
    const bool may_wait = is_url && name != links->names && !endpoint->has_path;
    *name = (struct host_name){.endpoint = *endpoint,
                               .task = is_name ? host_new(endpoint) : nullptr,
                               .first = name->first,
                               .count = name->count,
                               .must_look_up = is_name,
                               .due_ms = may_wait ? now_ms + DEFERRAL_MS : 0,
                               .awaited_ms = is_url ? now_ms : 0};
    links->address_count += is_url ? 1 : 0;
    for (uint32_t i = 0; i < name->count; i++) {
        struct link *link = &links->items[name->first + i];
        *link = (struct link){.endpoint = name->endpoint.name,
                              .origin = &name->endpoint,
                              .error = "",
                              .credential = &links->credential,
                              .socket_count = link->socket_count};
    }
    if (!is_name) {
        struct link *link = &links->items[name->first];
        address_format("tcp://", &endpoint->address, link->address, sizeof link->address);
        links->address_count++;
    }
}

static struct host_name *add_name(struct links *links, uint32_t link_count)
{
    struct host_name *name = &links->names[links->name_count++];
    name->first = links->count;
    name->count = link_count;
    links->count += link_count;
    return name;
}

bool links_init(struct links *links, const struct endpoints *endpoints)
{
    links->wake_descriptor = -1;
    links->zmq_context = open_context();
    if (links->zmq_context == nullptr) {
        return false;
    }
    for (uint32_t i = 0; i < endpoints->count; i++) {
        const struct endpoint *endpoint = &endpoints->items[i];
        bool is_name = endpoint->locate != nullptr || endpoint->address.name[0] != '\0';
        (void)add_name(links, is_name ? HOST_ADDRESSES_MAX : 1);
    }
    links->given_name_count = links->name_count;
    links->given_count = links->count;
    links->items = alloc_zeroed(links->count + LEARNED_LINKS_MAX, sizeof *links->items);
    for (uint32_t i = 0; i < endpoints->count; i++) {
        set_endpoint(links, &links->names[i], &endpoints->items[i]);
    }
    return true;
}

void links_fini(struct links *links)
{
    for (uint32_t i = 0; i < links->count; i++) {
        link_close(&links->items[i]);
    }
    for (uint32_t i = 0; i < links->name_count; i++) {
        task_destroy(&links->names[i].task);
    }
    free(links->items);
    credential_fini(&links->credential);
    (void)zmq_ctx_term(links->zmq_context);
}

/* ---- names ------------------------------------------------------------------------- */

static void
start_lookup(const struct links *links, struct host_name *name, uint64_t now_ms)
{
    // While the first URL is silent, all head starts run together. A later lookup gets its own.
    if (name->awaited_ms != 0 && links->names[0].awaited_ms == 0) {
        name->awaited_ms = now_ms;
    }
    name->must_look_up = false;
    name->is_resolving = true;
    name->started_ms = now_ms;
    name->due_ms = now_ms + ((uint64_t)LOOKUP_PAUSE_MS
                             << smaller(name->miss_count, MISS_DOUBLINGS_MAX));
    task_set_signal(name->task, links->wake_descriptor);
    task_start(name->task);
}

/* Starts the lookups that are due. Returns when the next one is due. */
static uint64_t look_up(struct links *links, uint64_t now_ms)
{
    uint64_t again_ms = UINT64_MAX;
    for (uint32_t i = 0; i < links->name_count; i++) {
        struct host_name *name = &links->names[i];
        if (!name->must_look_up || name->is_resolving || name->is_former) {
            continue;
        }
        if (now_ms < name->due_ms) {
            again_ms = smaller(again_ms, name->due_ms);
            continue;
        }
        start_lookup(links, name, now_ms);
    }
    return again_ms;
}

static bool is_deferred(const struct host_name *name)
{
    return name->awaited_ms != 0 && !name->is_resolving;
}

void links_hurry(struct links *links, uint64_t now_ms)
{
    for (uint32_t i = 0; i < links->given_name_count; i++) {
        struct host_name *name = &links->names[i];
        if (is_deferred(name)) {
            start_lookup(links, name, now_ms);
        }
    }
}

static void defer_longer(struct links *links)
{
    for (uint32_t i = 0; i < links->given_name_count; i++) {
        if (is_deferred(&links->names[i])) {
            links->names[i].due_ms = clock_now_ms() + LONG_DEFERRAL_MS;
        }
    }
}

static bool has_address(const struct host *host, const char *address)
{
    for (uint32_t i = 0; i < host->count; i++) {
        if (strcmp(host->addresses[i], address) == 0) {
            return true;
        }
    }
    return false;
}

/* Gives the address to a free link of the name, if no link has it. */
static void
add_address(struct links *links, const struct host_name *name, const char *address)
{
    struct link *unused = nullptr;
    for (uint32_t i = name->count; i > 0; i--) {
        struct link *link = &links->items[name->first + i - 1];
        if (strcmp(link->address, address) == 0) {
            return;
        }
        unused = link->address[0] == '\0' ? link : unused;
    }
    if (unused != nullptr) {
        (void)snprintf(unused->address, sizeof unused->address, "%s", address);
        unused->error = "";
        unused->failure_count = 0;
        unused->due_ms = 0;
        links->address_count++;
    }
}

/* An address that the name no longer resolves to is kept while it is connected. */
static void
take_addresses(struct links *links, const struct host_name *name, const struct host *host)
{
    for (uint32_t i = 0; i < name->count; i++) {
        struct link *link = &links->items[name->first + i];
        if (link->state == LINK_CLOSED && link->address[0] != '\0' &&
            !has_address(host, link->address)) {
            link->address[0] = '\0';
            link->error = "";
            link->denial = LINK_NOT_DENIED;
            link->failure_number = 0;
            links->address_count--;
        }
    }
    for (uint32_t i = 0; i < host->count; i++) {
        add_address(links, name, host->addresses[i]);
    }
}

bool links_take_names(struct links *links)
{
    bool is_any = false;
    for (uint32_t i = 0; i < links->name_count; i++) {
        struct host_name *name = &links->names[i];
        struct host host;
        if (!name->is_resolving || !host_take(name->task, &host)) {
            continue;
        }
        is_any = true;
        name->is_resolving = false;
        links->address_count -= name->awaited_ms != 0 ? 1 : 0;
        name->awaited_ms = 0;
        name->is_down = host.is_down;
        memcpy(name->error, host.error, sizeof name->error);
        if (host.error[0] == '\0') {
            take_addresses(links, name, &host);
            name->tags = host.tags;
            name->located_ms = host.located_ms;
            name->miss_count = 0;
            defer_longer(links);
        } else {
            bool is_new = links->items[name->first].address[0] == '\0';
            name->miss_count += i >= links->given_name_count && is_new ? 1 : 0;
            name->must_look_up = true; // the known addresses stay in use meanwhile
            links_hurry(links, clock_now_ms());
        }
    }
    return is_any;
}

static bool is_any_resolving(const struct links *links)
{
    bool is_any = false;
    for (uint32_t i = 0; i < links->name_count; i++) {
        is_any = is_any || links->names[i].is_resolving;
    }
    return is_any;
}

static bool has_any_address(const struct links *links)
{
    bool is_any = false;
    for (uint32_t i = 0; i < links->count; i++) {
        is_any = is_any || links->items[i].address[0] != '\0';
    }
    return is_any;
}

bool links_await_address(struct links *links, struct error *out_error)
{
    const uint64_t until_ms = clock_now_ms() + FIRST_LOOKUP_MS;
    uint64_t again_ms = look_up(links, clock_now_ms());
    while (!has_any_address(links) && is_any_resolving(links)) {
        if (clock_now_ms() >= until_ms) {
            return true;
        }
        eventfd_t ignored = 0;
        (void)poll(&(struct pollfd){.fd = links->wake_descriptor, .events = POLLIN}, 1,
                   (int)minus(smaller(again_ms, until_ms), clock_now_ms()));
        (void)eventfd_read(links->wake_descriptor, &ignored);
        (void)links_take_names(links);
        again_ms = look_up(links, clock_now_ms());
    }
    bool may_work = has_any_address(links);
    for (uint32_t i = 0; i < links->name_count; i++) {
        may_work = may_work || links->names[i].is_down;
    }
    const struct endpoint *endpoint = &links->names[0].endpoint;
    return may_work || error_set(out_error, "invalid endpoint \"%s\": %s%s",
                                 endpoint->name, links->names[0].error,
                                 endpoint->locate == nullptr
                                     ? "; check the name or write the IP address"
                                     : "");
}

/* ---- learned endpoints ------------------------------------------------------------- */

static bool is_given(const struct links *links, const char *text)
{
    bool is_any = false;
    for (uint32_t i = 0; i < links->given_count; i++) {
        const struct link *link = &links->items[i];
        is_any = is_any || strcmp(link->address, text) == 0 ||
                 strcmp(link->endpoint, text) == 0;
    }
    return is_any;
}

/* Frees a former member's name for another one. False: calls may be in flight on its links. */
static bool vacate(struct links *links, struct host_name *name)
{
    for (uint32_t i = 0; i < name->count; i++) {
        if (links->items[name->first + i].state != LINK_CLOSED) {
            return false;
        }
    }
    take_addresses(links, name, &(struct host){});
    task_destroy(&name->task);
    name->is_resolving = false;
    name->error[0] = '\0';
    return true;
}

static void add_learned(struct links *links, const struct endpoint *endpoint)
{
    struct host_name *vacant = nullptr;
    for (uint32_t i = links->given_name_count; i < links->name_count; i++) {
        struct host_name *name = &links->names[i];
        if (name->is_former && vacate(links, name)) {
            vacant = name;
        } else if (strcmp(name->endpoint.name, endpoint->name) == 0) {
            name->is_former = false;
            return;
        }
    }
    if (vacant == nullptr && links->name_count < links->given_name_count + LEARNED_MAX) {
        vacant = add_name(links, LEARNED_ADDRESSES_MAX);
    }
    if (vacant != nullptr) {
        set_endpoint(links, vacant, endpoint);
    }
}

void links_learn(struct links *links, const struct endpoints *learned)
{
    for (uint32_t i = links->given_name_count; i < links->name_count; i++) {
        struct host_name *name = &links->names[i];
        name->is_former = name->is_former || !endpoints_has(learned, name->endpoint.name);
        if (name->is_former) {
            (void)vacate(links, name);
        }
    }
    for (uint32_t i = 0; i < learned->count; i++) {
        if (!is_given(links, learned->items[i].name)) {
            add_learned(links, &learned->items[i]);
        }
    }
}

/* ---- links ------------------------------------------------------------------------- */

/* The index of the endpoint that the link belongs to. */
static uint32_t endpoint_index_of(const struct links *links, uint32_t index)
{
    uint32_t found = 0;
    while (index >= links->names[found].first + links->names[found].count) {
        found++;
    }
    return found;
}

static bool is_former(const struct links *links, uint32_t index)
{
    return links->names[endpoint_index_of(links, index)].is_former;
}

bool links_has_several_given(const struct links *links)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < links->names[0].count; i++) {
        count += links->items[i].address[0] != '\0' ? 1 : 0;
    }
    // The addresses that a URL's lookup has found are those of one node.
    return links->given_name_count > 1 ||
           (count > 1 && links->names[0].tags.process == 0);
}

/* A URL whose node is silent has no address yet, so its default client port stands for it. */
static bool
is_among(const struct links *links, uint32_t index, const struct endpoints *members)
{
    const struct endpoint *endpoint =
        &links->names[endpoint_index_of(links, index)].endpoint;
    struct address client = endpoint->address;
    char text[ADDRESS_NAMED_TEXT_BYTES];
    client.port += endpoint->locate != nullptr ? MEMBERS_CLIENT_STEP : 0;
    address_format("tcp://", &client, text, sizeof text);
    return endpoints_has(members, links->items[index].address) ||
           endpoints_has(members, text);
}

void links_note_members(struct links *links,
                        uint32_t index,
                        uint64_t cluster,
                        const struct endpoints *members)
{
    if (!is_among(links, index, members)) {
        return;
    }
    for (uint32_t i = 0; i < links->given_count; i++) {
        links->items[i].listed_in = is_among(links, i, members) ? cluster : 0;
    }
}

const struct node_tags *links_awaited_tags(const struct links *links, uint32_t index)
{
    const struct link *link = &links->items[index];
    if (link->state != LINK_READY || link->report.is_confirmed ||
        link_has_transport(link)) {
        return nullptr;
    }
    const struct node_tags *tags = &links->names[endpoint_index_of(links, index)].tags;
    return tags->process != 0 ? tags : nullptr;
}

static bool is_usable(const struct links *links, uint32_t index)
{
    const struct link *link = &links->items[index];
    return link->state == LINK_READY && links_awaited_tags(links, index) == nullptr &&
           (!links_is_learned(links, index) ||
            (link->report.is_member && !is_former(links, index)));
}

static bool is_needless(const struct links *links, uint32_t index)
{
    return link_has_transport(&links->items[index]) &&
           links->names[endpoint_index_of(links, index)].is_direct;
}

/* A port that has passed the handshake is open, though its node may take long over a password. */
static uint64_t direct_head_start_ms(const struct host_name *name,
                                     const struct link *link)
{
    return (link->state == LINK_READY ? LINK_CONNECT_MS
            : link->is_accepted       ? DIRECT_HEAD_START_MS
                                      : FILTERED_HEAD_START_MS) +
           2 * (uint64_t)name->located_ms;
}

/* From when on a link with a transport may be chosen. */
static uint64_t standby_until_ms(struct links *links, uint32_t index, uint64_t now_ms)
{
    struct host_name *name = &links->names[endpoint_index_of(links, index)];
    uint64_t until_ms = 0;
    for (uint32_t i = name->first; i < name->first + name->count; i++) {
        const struct link *link = &links->items[i];
        if (link->address[0] == '\0' || link_has_transport(link)) {
            continue;
        }
        name->is_direct |= is_usable(links, i);
        if (link->failure_number == 0 && links->items[index].state == LINK_CLOSED) {
            links_maybe_connect(links, i, now_ms);
            until_ms =
                larger(until_ms, link->since_ms + direct_head_start_ms(name, link));
        }
    }
    return name->is_direct ? UINT64_MAX : until_ms;
}

void links_maybe_connect(struct links *links, uint32_t index, uint64_t now_ms)
{
    struct link *link = &links->items[index];
    if (is_deferred(&links->names[endpoint_index_of(links, index)])) {
        links_hurry(links, now_ms);
    }
    if (link->state == LINK_CLOSED && link->address[0] != '\0' &&
        now_ms >= link->due_ms && !is_former(links, index) &&
        !is_needless(links, index)) {
        link->report = (struct link_report){};
        link_connect(link, links->zmq_context, now_ms);
    }
}

bool links_send_operation(struct link *link, uint32_t operation, uint64_t id)
{
    const struct request request = {.ticket = id,
                                    .command = {.op.number = operation},
                                    .timeout_ms = CLIENT_TIMEOUT_DEFAULT_MS};
    struct cs_buffer packed = {};
    client_request_pack(&packed, &request);
    bool is_sent = link_send(link, view_of_buffer(&packed));
    buffer_fini(&packed);
    return is_sent;
}

void links_ask_identity(struct link *link, uint64_t now_ms)
{
    link->report.identity.is_asked =
        links_send_operation(link, OP_ENDPOINTS, IDENTITY_ID);
    link->report.identity.asked_ms = now_ms;
}

/* True if calls need not wait for the link's cluster (X8). Asks for it when that is due. */
static bool
identify(struct links *links, uint32_t index, uint64_t now_ms, uint64_t *again_ms)
{
    const struct link_identity *identity = &links->items[index].report.identity;
    if (identity->cluster != 0) {
        return true;
    }
    uint64_t pause_ms = identity->is_asked || identity->is_withheld ? IDENTITY_SILENCE_MS
                                                                    : IDENTITY_PAUSE_MS;
    if (identity->asked_ms == 0 || now_ms >= identity->asked_ms + pause_ms) {
        links_ask_identity(&links->items[index], now_ms);
    }
    *again_ms = smaller(*again_ms, identity->asked_ms + pause_ms);
    return identity->is_withheld ||
           (links->cluster == 0 &&
            (identity->has_responded || !links_has_several_given(links)));
}

/* Until when a link that is not usable yet has precedence over the later ones; 0: it has none. */
static uint64_t
reserved_until_ms(const struct links *links, uint32_t index, uint64_t failover_ms)
{
    const struct link *link = &links->items[index];
    if (link->address[0] == '\0') {
        uint64_t since_ms = links->names[endpoint_index_of(links, index)].awaited_ms;
        return since_ms != 0 ? since_ms + smaller(failover_ms, URL_HEAD_START_MS) : 0;
    }
    // A reconnection has none, or two silent nodes would take turns and block the others.
    if (link->state == LINK_CLOSED || link->failure_count > 0 ||
        link->report.identity.has_responded) {
        return 0;
    }
    const struct host_name *name = &links->names[endpoint_index_of(links, index)];
    if (name->endpoint.transport != nullptr && !name->is_direct &&
        !link_has_transport(link)) {
        failover_ms = smaller(failover_ms, direct_head_start_ms(name, link));
    }
    bool has_learned = links->count > links->given_count;
    return link->since_ms +
           (has_learned ? smaller(failover_ms, HEAD_START_MS) : failover_ms);
}

bool links_choose(struct links *links,
                  uint64_t failover_ms,
                  uint64_t now_ms,
                  uint32_t *out_index,
                  uint64_t *out_again_ms)
{
    bool is_parallel = links->count > links->given_count;
    bool is_reserved = false; // an earlier link has precedence
    *out_again_ms = look_up(links, now_ms);
    for (uint32_t i = 0; i < links->count && (is_parallel || !is_reserved); i++) {
        uint32_t index = (links->preferred + i) % links->count;
        const struct link *link = &links->items[index];
        if (links_is_learned(links, index) && is_former(links, index)) {
            continue;
        }
        const uint64_t standby_ms =
            link_has_transport(link) ? standby_until_ms(links, index, now_ms) : 0;
        if (now_ms < standby_ms) {
            *out_again_ms = smaller(*out_again_ms, standby_ms);
            continue;
        }
        links_maybe_connect(links, index, now_ms);
        bool is_fit =
            is_usable(links, index) && identify(links, index, now_ms, out_again_ms);
        if (is_fit && is_reserved) {
            return false;
        }
        if (is_fit) {
            links->names[endpoint_index_of(links, index)].is_direct |=
                !link_has_transport(link);
            links->preferred = index; // or links_avoid() would not move on from it
            *out_index = index;
            return true;
        }
        uint64_t until_ms = reserved_until_ms(links, index, failover_ms);
        if (now_ms < until_ms) {
            is_reserved = true;
            *out_again_ms = smaller(*out_again_ms, until_ms);
        } else if (link->state == LINK_CLOSED && link->address[0] != '\0') {
            *out_again_ms = smaller(*out_again_ms, link->due_ms);
        }
    }
    return false;
}

bool links_find_starting(const struct links *links, uint32_t *out_index)
{
    for (uint32_t i = 0; i < links->count; i++) {
        const struct link_identity *identity = &links->items[i].report.identity;
        if (is_usable(links, i) && identity->is_starting) {
            *out_index = i;
            return true;
        }
    }
    return false;
}

void links_avoid(struct links *links, uint32_t index)
{
    if (links->preferred == index) {
        links->preferred = (index + 1) % links->count;
    }
}

void links_fail(struct links *links, uint32_t index, uint64_t now_ms)
{
    struct link *link = &links->items[index];
    link_fail(link, link->error, now_ms);
    link->failure_number = ++links->failure_count;
    struct host_name *name = &links->names[endpoint_index_of(links, index)];
    links_hurry(links, now_ms);
    name->must_look_up = name->task != nullptr;
}

/* Beside a client port, the failure of a transport need not be a denial. */
static bool must_deny(const struct links *links, uint32_t index)
{
    return !links_is_learned(links, index) &&
           (!link_has_transport(&links->items[index]) ||
            index == links->names[endpoint_index_of(links, index)].first);
}

bool links_are_denied(const struct links *links, uint64_t since)
{
    bool has_given = false;
    bool is_by_all = true;
    bool is_unknown_user = false;
    for (uint32_t i = 0; i < links->count; i++) {
        const struct link *link = &links->items[i];
        if (link->address[0] == '\0' || is_needless(links, i)) {
            continue;
        }
        bool has_failed = link->failure_number > since;
        if (is_usable(links, i) || (!has_failed && !links_is_learned(links, i))) {
            return false;
        }
        if (must_deny(links, i)) {
            has_given = true;
            is_by_all = is_by_all && link->denial >= LINK_DENIED;
        }
        is_unknown_user =
            is_unknown_user || (has_failed && link->denial == LINK_UNKNOWN_USER);
    }
    for (uint32_t i = 0; i < links->given_name_count; i++) {
        const struct host_name *name = &links->names[i];
        if (name->is_resolving && links->items[name->first].address[0] == '\0') {
            return false; // its node has not been tried
        }
    }
    return is_unknown_user || (is_by_all && has_given);
}

bool links_have_denial(const struct links *links)
{
    bool is_any = false;
    for (uint32_t i = 0; i < links->count; i++) {
        if (is_usable(links, i)) {
            return false;
        }
        // A learned address may lead to another cluster, whose denial means nothing.
        // A certificate that a transport does not trust says nothing about the client port.
        const struct link *link = &links->items[i];
        const bool is_doubtful = links_is_learned(links, i) || link_has_transport(link);
        is_any =
            is_any || (link->denial >= (is_doubtful ? LINK_UNKNOWN_USER : LINK_DENIED) &&
                       !is_needless(links, i));
    }
    return is_any;
}

/* At a URL, the node appends advice for HTTP clients to the denial of its client port. */
static bool repeats_denial(const struct link *link, const struct link *earlier)
{
    return link->denial != LINK_NOT_DENIED && earlier->denial != LINK_NOT_DENIED &&
           earlier->error[0] != '\0' && text_begins(link->error, earlier->error);
}

/* Returns the first link with the denial of this one: its long text is shown only once. */
static uint32_t find_first_denied(const struct links *links, uint32_t index)
{
    uint32_t first = 0;
    while (first < index && !repeats_denial(&links->items[index], &links->items[first])) {
        first++;
    }
    return first;
}

/* True if a node responds at its URL, but not at the client port that it reports. */
static bool is_blocked(const struct links *links, uint32_t index)
{
    const struct link *link = &links->items[index];
    uint32_t endpoint = endpoint_index_of(links, index);
    return link->error[0] != '\0' && link->denial == LINK_NOT_DENIED &&
           !link_has_transport(link) &&
           links->names[endpoint].endpoint.locate != nullptr &&
           links->names[endpoint].error[0] == '\0';
}

/* True if calls wait for the link's node to name its cluster. */
static bool is_nameless(const struct links *links, uint32_t index)
{
    return is_usable(links, index) && links->items[index].report.identity.cluster == 0 &&
           (links->cluster != 0 || links_has_several_given(links));
}

/* Why the link carries no call; NULL: there is no reason. */
static const char *problem_of(const struct links *links, uint32_t index)
{
    const struct link *link = &links->items[index];
    if (link->error[0] != '\0') {
        return link->error;
    }
    if (links_awaited_tags(links, index) != nullptr ||
        (link->channel != nullptr && link->state == LINK_CONNECTING)) {
        return link->last_refusal != nullptr ? link->last_refusal
                                             : "it has not responded";
    }
    return is_nameless(links, index) ? "it has not named its cluster, and may be starting"
                                     : nullptr;
}

static const char *label_of(const struct link *link)
{
    return link_has_transport(link) ? link->endpoint : link->address;
}

/* Names the link, and all later ones with its denial. */
static void add_problem(const struct links *links, uint32_t index, struct error *message)
{
    error_add(message, "%s", label_of(&links->items[index]));
    for (uint32_t later = index + 1; later < links->count; later++) {
        if (find_first_denied(links, later) == index) {
            error_add(message, ", %s", label_of(&links->items[later]));
        }
    }
    error_add(message, ": %s", problem_of(links, index));
}

void links_add_errors(const struct links *links, struct error *message)
{
    const char *separator = ": ";
    for (uint32_t i = 0; i < links->name_count; i++) {
        const struct host_name *name = &links->names[i];
        const struct endpoint *endpoint = &name->endpoint;
        if (name->error[0] != '\0') {
            error_add(message, "%s%s: %s", separator, endpoint->name, name->error);
            separator = "; ";
        } else if (name->is_resolving) {
            error_add(message, "%s%s: %s", separator, endpoint->name,
                      endpoint->locate != nullptr ? "it has not responded"
                                                  : "its host name is being looked up");
            separator = "; ";
        }
    }
    for (uint32_t i = 0; i < links->count; i++) {
        const struct link *link = &links->items[i];
        if (find_first_denied(links, i) < i) {
            continue;
        }
        if (is_blocked(links, i)) {
            error_add(message,
                      "%s%s, the client port of %s: %s (open that port in the firewall, "
                      "or pass a tcp:// address that reaches it; behind a port mapping, "
                      "set client-advertise on the node)",
                      separator, link->address, link->endpoint, link->error);
            separator = "; ";
        } else if (problem_of(links, i) != nullptr) {
            error_add(message, "%s", separator);
            add_problem(links, i, message);
            separator = "; ";
        }
    }
    if (links->names[0].endpoint.advice != nullptr && links->items[0].error[0] != '\0') {
        error_add(message, ". %s", links->names[0].endpoint.advice);
    }
}
