/*
 * discovery.c - learns the members' addresses, so that a client survives the replacement of the
 * nodes that it was given.
 */
#include "client/discovery.h"

#include "base/text.h"
#include "config/environment.h"
#include "protocol/api/access.h"
#include "protocol/api/ops.h"

#include <string.h>

static_assert(2 * PAXOS_MEMBERS_MAX <= CONSENS_ENDPOINTS_MAX, "a report fits");

enum {
    // Polling intervals. A command that ends sooner than the first one never polls.
    BUSY_MS = 100,
    IDLE_MS = 1000,
    SILENCE_MS = 3000, // without a response, after which the next node is polled
    REVISIT_MS = 5000,
};

bool discovery_is_allowed(void)
{
    char text[ENVIRONMENT_TEXT_BYTES];
    const char *value = environment_read("CONSENS_DISCOVERY", text);
    return value == nullptr || (strcmp(value, "off") != 0 &&
                                strcmp(value, "false") != 0 && strcmp(value, "0") != 0);
}

void discovery_switch(struct discovery *discovery,
                      struct links *links,
                      bool is_on,
                      uint64_t now_ms)
{
    if (discovery->is_on != is_on) {
        *discovery = (struct discovery){.is_on = is_on, .polled_ms = now_ms};
        links_learn(links, &(struct endpoints){});
    }
}

/* ---- requests ---------------------------------------------------------------------- */

/* Nothing is learned through a transport: the client ports are out of reach. */
static void ask(struct link *link, uint64_t now_ms)
{
    struct link_report *report = &link->report;
    if (link->state == LINK_READY && report->asked_ms == 0 && !link_has_transport(link) &&
        links_send_operation(link, OP_ENDPOINTS, DISCOVERY_ID)) {
        report->asked_ms = now_ms;
    }
}

static void poll_preferred(struct links *links, uint64_t now_ms)
{
    uint32_t index = 0;
    uint64_t again_ms = 0;
    if (!links_choose(links, LINK_CONNECT_MS, now_ms, &index, &again_ms)) {
        return;
    }
    struct link *link = &links->items[index];
    if (link->report.asked_ms != 0 && now_ms - link->report.asked_ms >= SILENCE_MS) {
        links_avoid(links, index);
    }
    ask(link, now_ms);
}

/* The caller may have chosen its endpoints because they are near, so the client returns to them. */
static void revisit(struct discovery *discovery, struct links *links, uint64_t now_ms)
{
    if (!links_is_learned(links, links->preferred)) {
        discovery->revisit_ms = now_ms + REVISIT_MS;
    }
    if (now_ms < discovery->revisit_ms) {
        return;
    }
    discovery->revisit_ms = now_ms + REVISIT_MS;
    for (uint32_t i = 0; i < links->given_count; i++) {
        links_maybe_connect(links, i, now_ms);
        links->items[i].report.is_revisited = true;
        ask(&links->items[i], now_ms);
    }
}

void discovery_run(struct discovery *discovery, struct links *links, uint64_t now_ms)
{
    for (uint32_t i = 0; i < links->given_count; i++) {
        if (links_awaited_tags(links, i) != nullptr) {
            ask(&links->items[i], now_ms);
        }
    }
    if (!discovery->is_on) {
        return;
    }
    bool is_due = now_ms >= discovery_next_ms(discovery);
    if (is_due) {
        discovery->is_busy = false;
        discovery->polled_ms = now_ms;
        poll_preferred(links, now_ms);
        revisit(discovery, links, now_ms);
    }
    for (uint32_t i = links->given_count; i < links->count; i++) {
        struct link *link = &links->items[i];
        if (!link->report.has_responded || (is_due && !link->report.is_member)) {
            ask(link, now_ms);
        }
    }
}

uint64_t discovery_next_ms(const struct discovery *discovery)
{
    if (!discovery->is_on) {
        return UINT64_MAX;
    }
    return discovery->polled_ms + (discovery->is_busy ? BUSY_MS : IDLE_MS);
}

/* ---- responses --------------------------------------------------------------------- */

static bool is_loopback(const struct link *link)
{
    return address_text_is_loopback("tcp://", link->address);
}

/* A loopback address that another machine reports does not lead to that machine. */
static bool read_endpoint(struct cs_view text, bool is_local, struct endpoint *out)
{
    struct error ignored = {};
    *out = (struct endpoint){};
    if (text.bytes == 0 || text.bytes >= sizeof out->name) {
        return false;
    }
    memcpy(out->name, text.data, text.bytes);
    return address_read("tcp://", out->name, &out->address, &ignored) &&
           !address_is_any(&out->address) &&
           (!address_is_loopback(&out->address) || is_local);
}

/*
 * Lists the reported addresses that this client can use. A client with keys prefers the secure
 * port. Loopback addresses count only if the report came over loopback (`is_local`).
 */
void discovery_list(const struct endpoints_report *report,
                    const struct client_credential *credential,
                    bool is_local,
                    struct endpoints *out)
{
    for (uint32_t i = 0; i < report->member_count; i++) {
        const struct member_ports *member = &report->members[i];
        bool is_secure = credential->key_count > 0 && member->secure.bytes > 0;
        if (read_endpoint(is_secure ? member->secure : member->client, is_local,
                          &out->items[out->count])) {
            out->count++;
        }
        // Which of the two leads to the member depends on the client's network.
        if ((!is_secure || view_compare(member->secure, member->client) == 0) &&
            read_endpoint(member->inner, is_local, &out->items[out->count])) {
            out->count++;
        }
    }
}

/* A given endpoint that is in use decides which cluster is meant, as after a restore. */
static void
adopt_cluster(struct discovery *discovery, struct links *links, uint64_t cluster)
{
    discovery->cluster = cluster;
    discovery->generation = 0;
    for (uint32_t i = links->given_count; i < links->count; i++) {
        links->items[i].report.is_member = false;
    }
}

/*
 * Any node of the cluster will do: a load balancer chooses one for each connection. Here and below,
 * `report` is NULL if the response has none.
 */
static void confirm(struct link *link,
                    const struct node_tags *tags,
                    const struct response *response,
                    const struct endpoints_report *report)
{
    if (response->result.status == CS_UNAUTHORIZED) {
        const char *lapse = user_find_lapse(response->detail);
        link->denial = LINK_DENIED;
        link->report.refusal =
            lapse != nullptr ? lapse
            : link->credential->prefix_bytes > 0
                ? "the user's name or password is wrong"
                : "the cluster has users; commands take one with --user NAME[:PASSWORD] "
                  "or in CONSENS_USER";
    } else if (report == nullptr) {
        link->report.refusal = "the node there has not named its cluster";
    } else if (report->process_tag == tags->process ||
               (tags->cluster != 0 &&
                endpoints_tag_of(report->cluster) == tags->cluster)) {
        link->report.is_confirmed = true;
        link->last_refusal = nullptr;
    } else {
        link->report.refusal =
            "the node there belongs to another cluster, or to none yet";
    }
}

static void note_identity(struct links *links,
                          struct link *link,
                          const struct response *response,
                          const struct endpoints_report *report)
{
    struct link_identity *identity = &link->report.identity;
    enum cs_status status = response->result.status;
    identity->is_asked = false;
    identity->has_responded = true;
    identity->is_withheld = status == CS_UNAUTHORIZED && links->cluster == 0;
    if (status == CS_UNAUTHORIZED && links->cluster != 0 && response->id == IDENTITY_ID) {
        link->denial = LINK_DENIED;
        const char *lapse = user_find_lapse(response->detail);
        link->report.refusal =
            lapse != nullptr ? lapse
                             : "the node needs a valid token, or a user and a password";
    }
    if (report != nullptr && report->cluster != 0) {
        identity->cluster = report->cluster;
        identity->is_restored = report->is_restored;
        identity->is_ready = report->is_ready;
    }
    identity->is_starting = status == CS_OK && identity->cluster == 0;
    if (links->cluster == 0 && response->id == IDENTITY_ID) {
        links->cluster = identity->cluster; // the first calls have not waited for it
    }
}

/* A member that the node hears is of its cluster, so the survey need not ask it. */
static void
note_heard_members(struct links *links, uint32_t index, struct endpoints_report report)
{
    struct endpoints heard = {};
    for (uint32_t i = 0; i < report.member_count; i++) {
        if (report.members[i].is_silent) {
            report.members[i] = (struct member_ports){};
        }
    }
    discovery_list(&report, &links->credential, is_loopback(&links->items[index]),
                   &heard);
    links_note_members(links, index, report.cluster, &heard);
}

bool discovery_receive(struct discovery *discovery,
                       struct links *links,
                       uint32_t index,
                       const struct response *response)
{
    struct link *link = &links->items[index];
    struct endpoints_report report = {};
    bool has_report = response->result.status == CS_OK &&
                      endpoints_report_unpack(response->result.value, &report);
    note_identity(links, link, response, has_report ? &report : nullptr);
    bool is_learned = links_is_learned(links, index);
    struct endpoints members = {};
    if (has_report) {
        discovery_list(&report, &links->credential, is_loopback(link), &members);
    }
    if (!is_learned) {
        note_heard_members(links, index,
                           has_report ? report : (struct endpoints_report){});
    }
    if (response->id == IDENTITY_ID) {
        return true;
    }
    bool is_revisited = link->report.is_revisited;
    link->report.is_revisited = false;
    link->report.asked_ms = 0;
    link->report.has_responded = true;
    const struct node_tags *tags = links_awaited_tags(links, index);
    if (tags !=
        nullptr) { // nothing is learned, so that a short command looks up no names
        confirm(link, tags, response, has_report ? &report : nullptr);
        return true;
    }
    if (!discovery->is_on || !has_report) {
        return false;
    }
    if (!is_learned && index == links->preferred && report.cluster != 0 &&
        report.cluster != discovery->cluster) {
        adopt_cluster(discovery, links, report.cluster);
    }
    bool was_member = link->report.is_member;
    link->report.is_member = report.cluster != 0 && report.cluster == discovery->cluster;
    if (!link->report.is_member) {
        return false;
    }
    // Any other poll may have followed a call that this node has just refused.
    if (is_revisited && report.is_ready && links_is_learned(links, links->preferred)) {
        links->preferred = index;
    }
    uint32_t address_count = links->address_count;
    bool is_news = report.generation > discovery->generation;
    if (report.generation >= discovery->generation) {
        discovery->generation = report.generation;
        links_learn(links, &members);
    }
    return !was_member || is_news || links->address_count != address_count;
}
