#include "cli/admin/founders.h"

#include "base/alloc.h"
#include "base/clock.h"
#include "base/extremes.h"
#include "base/fs/files.h"
#include "base/log.h"
#include "base/text.h"
#include "cli/console.h"
#include "client/request.h"
#include "node/start/probe.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { ASK_EVERY_MAX_MS = 20, LOOK_UP_EVERY_MS = 500, QUORUM_WAIT_MS = 5000 };

static bool is_first(const struct founder *node)
{
    const char *names = node->report.founders;
    return founder_is_known(node) &&
           view_is_text(view_of(names, strcspn(names, ",")), node->report.name);
}

static bool is_uploading(const struct founders *founders, const struct founder *node)
{
    const struct bootstrap_report *report = &node->report;
    return founder_responds(node) && report->is_taken && report->cluster[0] == '\0' &&
           report->reason[0] == '\0' && report->received < founders->order.bytes;
}

static int send_order(const struct founders *founders, struct founder *node)
{
    uint64_t offset = node->report.received;
    uint64_t part_bytes = smaller(node->report.part_bytes, BOOTSTRAP_PART_BYTES);
    size_t bytes = is_uploading(founders, node)
                       ? smaller(founders->order.bytes - offset, part_bytes)
                       : 0;
    uint8_t *part = alloc_zeroed(1, bytes + 1);
    ssize_t read_bytes =
        bytes > 0 ? pread(founders->backup, part, bytes, (off_t)offset) : 0;
    if (read_bytes != (ssize_t)bytes) {
        log_message("consens bootstrap: the backup cannot be read: %s",
                    read_bytes < 0 ? files_strerror(errno).text
                                   : "it has become shorter");
        free(part);
        return CLI_IO_ERROR;
    }
    struct cs_buffer order = {};
    struct bootstrap_order placed = founders->order;
    placed.offset = offset;
    placed.is_question |=
        placed.kind != BOOTSTRAP_RECOVER && !founders->is_taken && !is_first(node);
    bootstrap_pack_order(&placed, &order);
    consens_request_t *request =
        request_of(OP_BOOTSTRAP, order.data, order.bytes, part, bytes);
    // The node would drop the order after a longer silence anyway.
    node->future = remote_send_timed(node->client, request, BOOTSTRAP_ORDER_MS);
    buffer_fini(&order);
    free(part);
    return CLI_OK;
}

static int take_response(struct founders *founders, struct founder *node, uint64_t now_ms)
{
    const struct consens_answer *answer = consens_future_get(node->future);
    struct bootstrap_report report;
    int code = remote_exit_code(answer);
    if (code == CLI_OK &&
        bootstrap_unpack_report(view_of(answer->value, answer->value_bytes), &report)) {
        if (report.received > node->report.received ||
            strcmp(report.cluster, node->report.cluster) != 0) {
            founders->progress_ms = now_ms;
        }
        node->report = report;
        founders->is_taken |= report.is_taken && is_first(node);
        node->failure.text[0] = '\0';
    } else {
        (void)error_set(&node->failure, "%s",
                        code == CLI_OK ? "its report is malformed" : answer->detail);
        console_sanitize(node->failure.text);
    }
    consens_future_destroy(&node->future);
    // The steps of a founding follow each other within milliseconds. A longer wait costs little.
    uint64_t pause_ms =
        smaller(2 + (now_ms - founders->progress_ms) / 10, ASK_EVERY_MAX_MS);
    node->next_ms = now_ms + (is_uploading(founders, node) ? 0 : pause_ms);
    return code == CLI_DENIED ? console_fail("bootstrap", code, &node->failure) : CLI_OK;
}

struct founder *founders_find(struct founders *founders, const char *name)
{
    FOUNDERS_FOREACH(node, founders)
    {
        if (founder_is_known(node) && strcmp(node->report.name, name) == 0) {
            return node;
        }
    }
    return nullptr;
}

static void add_nodes(struct founders *founders, const char *names, const char *addresses)
{
    struct endpoints *endpoints = &founders->target.endpoints;
    struct endpoints listed;
    struct error ignored;
    bool is_valid = *names != '\0' && endpoints_parse(addresses, &listed, &ignored);
    for (uint32_t i = 0; is_valid && i < listed.count && *names != '\0'; i++) {
        char name[MEMBER_NAME_BYTES];
        size_t bytes = strcspn(names, ",");
        (void)snprintf(name, sizeof name, "%.*s", (int)bytes, names);
        names += bytes + (names[bytes] == ',');
        if (founders_find(founders, name) == nullptr &&
            endpoints->count < CONSENS_ENDPOINTS_MAX &&
            !endpoints_has(endpoints, listed.items[i].name)) {
            endpoints->items[endpoints->count++] = listed.items[i];
        }
    }
}

/* A silent endpoint may be any of the founders, and a wrong address would hold up a founding. */
static void add_listed(struct founders *founders)
{
    bool are_all_known = true;
    FOUNDERS_FOREACH(node, founders)
    {
        are_all_known &= founder_is_known(node);
        if (founders->order.kind == BOOTSTRAP_RECOVER) {
            add_nodes(founders, node->report.later, node->report.later_endpoints);
        }
    }
    if (are_all_known || founders->order.kind == BOOTSTRAP_RECOVER) {
        add_nodes(founders, founders->nodes[0].report.founders,
                  founders->nodes[0].report.endpoints);
    }
}

int founders_exchange(struct founders *founders, uint64_t now_ms)
{
    int code = CLI_OK;
    FOUNDERS_FOREACH(node, founders)
    {
        // A container's name resolves only while it runs.
        if (node->client == nullptr && now_ms >= node->next_ms) {
            node->client = target_try_connect(
                &founders->target, 1u << (node - founders->nodes), &node->failure);
            node->next_ms = now_ms + (node->client == nullptr ? LOOK_UP_EVERY_MS : 0);
        }
        if (code == CLI_OK && node->future != nullptr &&
            consens_future_is_done(node->future)) {
            code = take_response(founders, node, now_ms);
        }
        if (code == CLI_OK && node->future == nullptr && now_ms >= node->next_ms) {
            code = send_order(founders, node);
        }
    }
    add_listed(founders);
    return code;
}

void founders_give_order(struct founders *founders)
{
    founders->order.is_question = false;
    FOUNDERS_FOREACH(node, founders)
    {
        node->next_ms = 0;
    }
}

void founders_close(struct founders *founders)
{
    FOUNDERS_FOREACH(node, founders)
    {
        consens_client_destroy(&node->client);
        consens_future_destroy(&node->future);
    }
}

bool founders_check_no_quorum(const struct target_options *options,
                              const struct settings *settings,
                              const char *cluster,
                              struct error *out_error)
{
    struct founders *founders = alloc_zeroed(1, sizeof *founders);
    founders->order = (struct bootstrap_order){BOOTSTRAP_RECOVER, .is_question = true};
    bool goes_on = settings->node_count > 1 && target_is_usable(options) &&
                   target_find("recover", options, &founders->target) == CLI_OK &&
                   founders_exchange(founders, clock_now_ms()) == CLI_OK;
    // The first responses arrive meanwhile. A member that dials this node is worth a longer wait.
    bool is_dialed = probe_finds_peer(settings, nullptr, 0, PROBE_ROUND_MS);
    uint64_t until_ms = clock_now_ms() + (is_dialed ? QUORUM_WAIT_MS : 0);
    uint32_t known_count = 0;
    bool has_quorum = false;
    while (goes_on && founders_exchange(founders, clock_now_ms()) == CLI_OK) {
        known_count = 0;
        FOUNDERS_FOREACH(node, founders)
        {
            known_count += founder_is_known(node);
            has_quorum |=
                node->report.has_quorum && strcmp(node->report.cluster, cluster) == 0;
        }
        goes_on = !has_quorum && known_count + 1 < founders->target.endpoints.count &&
                  clock_now_ms() < until_ms;
        (void)poll(nullptr, 0, 1);
    }
    founders_close(founders);
    free(founders);
    if (has_quorum) {
        return error_set(out_error, "the cluster has a quorum, so it needs no recovery");
    }
    return !is_dialed || known_count > 0 ||
           error_set(
               out_error,
               "another member runs, and may have a quorum: stop all members first");
}
