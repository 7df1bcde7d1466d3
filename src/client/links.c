#include "client/links.h"

#include "base/check.h"
#include "base/clock.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    FIRST_LOOKUP_MS = 500, // after that, requests wait for the name server
    LOOKUP_PAUSE_MS = 500,
    URL_HEAD_START_MS = 250, // keeps the order of preference, unless the node hangs
};

static uint64_t earlier(uint64_t left_ms, uint64_t right_ms)
{
    return left_ms < right_ms ? left_ms : right_ms;
}

/* Returns NULL if too many files are open. */
static void *open_context(void)
{
    void *zmq_context = zmq_ctx_new();
    if (zmq_context == NULL) {
        return NULL;
    }
    // The first socket starts libzmq's threads. Open one now, while the resources are available.
    void *first = zmq_socket(zmq_context, ZMQ_PAIR);
    if (first == NULL) {
        (void)zmq_ctx_term(zmq_context);
        return NULL;
    }
    (void)zmq_close(first);
    return zmq_context;
}

bool links_init(struct links *links, const struct endpoints *endpoints)
{
    links->zmq_context = open_context();
    if (links->zmq_context == NULL) {
        return false;
    }
    links->endpoints = *endpoints;
    for (uint32_t i = 0; i < endpoints->count; i++) {
        const struct endpoint *endpoint = &endpoints->items[i];
        struct name *name = &links->names[i];
        bool is_url = endpoint->locate != NULL;
        bool is_name = is_url || endpoint->address.name[0] != '\0';
        name->task = is_name ? host_new(endpoint) : NULL;
        name->awaited_ms = is_url ? clock_now_ms() : 0;
        name->must_look_up = is_name;
        name->first = links->count;
        name->count = is_name ? HOST_ADDRESSES_MAX : 1;
        links->count += name->count;
    }
    links->items = calloc(links->count, sizeof *links->items);
    CHECK(links->items != NULL);
    for (uint32_t i = 0; i < endpoints->count; i++) {
        const struct name *name = &links->names[i];
        for (uint32_t k = 0; k < name->count; k++) {
            links->items[name->first + k].endpoint = links->endpoints.items[i].name;
            links->items[name->first + k].error = "";
            links->items[name->first + k].credential = &links->credential;
        }
        if (name->task == NULL) {
            struct link *link = &links->items[name->first];
            address_format("tcp://", &endpoints->items[i].address, link->address,
                           sizeof link->address);
            links->address_count++;
        }
    }
    return true;
}

void links_fini(struct links *links)
{
    for (uint32_t i = 0; i < links->count; i++) {
        link_close(&links->items[i]);
    }
    for (uint32_t i = 0; i < links->endpoints.count; i++) {
        task_destroy(&links->names[i].task);
    }
    free(links->items);
    credential_fini(&links->credential);
    (void)zmq_ctx_term(links->zmq_context);
}

/* ---- names ------------------------------------------------------------------------- */

/* Starts the lookups that are due. Returns when the next one is due. */
static uint64_t look_up(struct links *links, uint64_t now_ms)
{
    uint64_t again_ms = UINT64_MAX;
    for (uint32_t i = 0; i < links->endpoints.count; i++) {
        struct name *name = &links->names[i];
        if (!name->must_look_up || name->is_resolving) {
            continue;
        }
        if (now_ms < name->due_ms) {
            again_ms = earlier(again_ms, name->due_ms);
            continue;
        }
        name->must_look_up = false;
        name->is_resolving = true;
        name->due_ms = now_ms + LOOKUP_PAUSE_MS;
        task_start(name->task);
    }
    return again_ms;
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
static void add_address(struct links *links, const struct name *name, const char *address)
{
    struct link *unused = NULL;
    for (uint32_t i = name->count; i > 0; i--) {
        struct link *link = &links->items[name->first + i - 1];
        if (strcmp(link->address, address) == 0) {
            return;
        }
        unused = link->address[0] == '\0' ? link : unused;
    }
    if (unused != NULL) {
        (void)snprintf(unused->address, sizeof unused->address, "%s", address);
        unused->error = "";
        unused->failure_count = 0;
        unused->due_ms = 0;
        links->address_count++;
    }
}

/* An address that the name no longer resolves to is kept while it is connected. */
static void
take_addresses(struct links *links, const struct name *name, const struct host *host)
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
    for (uint32_t i = 0; i < links->endpoints.count; i++) {
        struct name *name = &links->names[i];
        struct host host;
        if (!name->is_resolving || !host_take(name->task, &host)) {
            continue;
        }
        is_any = true;
        name->is_resolving = false;
        name->awaited_ms = 0;
        name->is_down = host.is_down;
        memcpy(name->error, host.error, sizeof name->error);
        if (host.error[0] == '\0') {
            take_addresses(links, name, &host);
        } else {
            name->must_look_up = true; // the known addresses stay in use meanwhile
        }
    }
    return is_any;
}

bool links_are_resolving(const struct links *links)
{
    bool is_any = false;
    for (uint32_t i = 0; i < links->endpoints.count; i++) {
        is_any = is_any || links->names[i].is_resolving;
    }
    return is_any;
}

bool links_await_address(struct links *links, struct error *out_error)
{
    uint64_t until_ms = clock_now_ms() + FIRST_LOOKUP_MS;
    (void)look_up(links, clock_now_ms());
    while (links->address_count == 0 && links_are_resolving(links)) {
        if (clock_now_ms() >= until_ms) {
            return true;
        }
        if (!links_take_names(links)) {
            (void)poll(NULL, 0, 1);
        }
    }
    bool is_usable = links->address_count > 0;
    for (uint32_t i = 0; i < links->endpoints.count; i++) {
        is_usable = is_usable || links->names[i].is_down;
    }
    const struct endpoint *endpoint = &links->endpoints.items[0];
    return is_usable ||
           error_set(out_error, "invalid endpoint \"%s\": %s%s", endpoint->name,
                     links->names[0].error,
                     endpoint->locate == NULL ? "; check the name or write the IP address"
                                              : "");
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

bool links_choose(struct links *links,
                  uint64_t failover_ms,
                  uint64_t now_ms,
                  uint32_t *out_index,
                  uint64_t *out_again_ms)
{
    *out_again_ms = look_up(links, now_ms);
    for (uint32_t i = 0; i < links->count; i++) {
        uint32_t index = (links->preferred + i) % links->count;
        struct link *link = &links->items[index];
        if (link->address[0] == '\0') {
            uint64_t since_ms = links->names[endpoint_index_of(links, index)].awaited_ms;
            uint64_t skip_ms = since_ms + earlier(failover_ms, URL_HEAD_START_MS);
            if (since_ms != 0 && now_ms < skip_ms) {
                *out_again_ms = earlier(*out_again_ms, skip_ms);
                return false;
            }
            continue;
        }
        if (link->state == LINK_CLOSED && now_ms >= link->due_ms) {
            link_connect(link, links->zmq_context, now_ms);
        }
        if (link->state == LINK_READY) {
            links->preferred = index; // or links_avoid() would not move on from it
            *out_index = index;
            return true;
        }
        uint64_t until_ms = link->since_ms + failover_ms;
        if (link->state == LINK_CLOSED) {
            *out_again_ms = earlier(*out_again_ms, link->due_ms);
        } else if (now_ms < until_ms) {
            *out_again_ms = earlier(*out_again_ms, until_ms);
            return false;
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
    struct name *name = &links->names[endpoint_index_of(links, index)];
    name->must_look_up = name->task != NULL;
}

bool links_are_denied(const struct links *links, uint64_t since)
{
    bool is_by_all = true;
    bool is_unknown_user = false;
    for (uint32_t i = 0; i < links->count; i++) {
        const struct link *link = &links->items[i];
        if (link->address[0] == '\0') {
            continue;
        }
        if (link->state == LINK_READY || link->failure_number <= since) {
            return false;
        }
        is_by_all = is_by_all && link->denial >= LINK_DENIED;
        is_unknown_user = is_unknown_user || link->denial == LINK_UNKNOWN_USER;
    }
    for (uint32_t i = 0; i < links->endpoints.count; i++) {
        const struct name *name = &links->names[i];
        if (name->is_resolving && links->items[name->first].address[0] == '\0') {
            return false; // its node has not been tried
        }
    }
    return is_unknown_user || (is_by_all && links->address_count > 0);
}

bool links_have_denial(const struct links *links)
{
    bool is_any = false;
    for (uint32_t i = 0; i < links->count; i++) {
        if (links->items[i].state == LINK_READY) {
            return false;
        }
        is_any = is_any || links->items[i].denial >= LINK_DENIED;
    }
    return is_any;
}

/* True if the next link with an address has the same denial: its long text is then shown once. */
static bool is_denial_repeated(const struct links *links, uint32_t index)
{
    const struct link *link = &links->items[index];
    for (uint32_t i = index + 1; i < links->count; i++) {
        if (links->items[i].address[0] != '\0') {
            return link->denial != LINK_NOT_DENIED &&
                   links->items[i].error == link->error;
        }
    }
    return false;
}

/* True if a node responds at its URL, but not at the client port that it reports. */
static bool is_blocked(const struct links *links, uint32_t index)
{
    const struct link *link = &links->items[index];
    uint32_t endpoint = endpoint_index_of(links, index);
    return link->error[0] != '\0' && link->denial == LINK_NOT_DENIED &&
           links->endpoints.items[endpoint].locate != NULL &&
           links->names[endpoint].error[0] == '\0';
}

void links_add_errors(const struct links *links, struct error *message)
{
    const char *separator = ": ";
    for (uint32_t i = 0; i < links->endpoints.count; i++) {
        const struct name *name = &links->names[i];
        const struct endpoint *endpoint = &links->endpoints.items[i];
        if (name->error[0] != '\0') {
            error_add(message, "%s%s: %s", separator, endpoint->name, name->error);
            separator = "; ";
        } else if (name->is_resolving) {
            error_add(message, "%s%s: %s", separator, endpoint->name,
                      endpoint->locate != NULL ? "it has not responded"
                                               : "its host name is being looked up");
            separator = "; ";
        }
    }
    for (uint32_t i = 0; i < links->count; i++) {
        const struct link *link = &links->items[i];
        if (is_denial_repeated(links, i)) {
            error_add(message, "%s%s", separator, link->address);
            separator = ", ";
        } else if (is_blocked(links, i)) {
            error_add(message,
                      "%s%s, the client port of %s: %s (open that port in the firewall, "
                      "or pass a tcp:// address that reaches it)",
                      separator, link->address, link->endpoint, link->error);
            separator = "; ";
        } else if (link->error[0] != '\0') {
            error_add(message, "%s%s: %s", separator, link->address, link->error);
            separator = "; ";
        }
    }
}
