#include "cli/remote/key_scan.h"

#include "base/log.h"
#include "cli/commands.h"
#include "client/request.h"

#include <string.h>

enum { PAGE_KEYS = 1000 }; // a node serves nothing else while it builds a page

/* NULL: an option is invalid, and an error was printed. */
static consens_request_t *request_list(const struct remote *remote,
                                       const struct key_scan *scan)
{
    const char *prefix = scan->prefix != nullptr ? scan->prefix : "";
    const char *after = remote->values[OPTION_AFTER];
    consens_request_t *request = consens_request_list(prefix, strlen(prefix));
    if (scan->is_keys_only) {
        consens_request_set_keys_only(request);
    }
    if (scan->wants_users) {
        consens_request_set_users(request);
    }
    if (scan->wants_leases) {
        request_set_option(request, OPTION_LEASES, (struct option_value){});
    }
    if (remote->values[OPTION_DELIMITER] != nullptr && !scan->is_ungrouped) {
        consens_request_set_delimiter(request, remote->values[OPTION_DELIMITER][0]);
    }
    if (after != nullptr && after[0] != '\0') {
        consens_request_set_after(request, after, strlen(after));
    }
    if (!remote_set_options(remote, request)) {
        consens_request_destroy(&request);
    }
    return request;
}

static consens_future_t *
request_page(consens_client_t *client, consens_request_t *request, uint64_t left)
{
    consens_request_set_limit(request, left < PAGE_KEYS ? (uint32_t)left : PAGE_KEYS);
    return consens_send(client, request);
}

/* The node builds the next page while this one is visited. */
int key_scan_run(const struct remote *remote,
                 consens_client_t *client,
                 const struct key_scan *scan)
{
    consens_request_t *request = request_list(remote, scan);
    uint64_t left = scan->limit > 0 ? scan->limit : UINT64_MAX;
    int code = request != nullptr ? CLI_CONTINUE : CLI_USAGE;
    bool is_first = true;
    consens_future_t *next =
        request != nullptr ? request_page(client, request, left) : nullptr;
    while (code == CLI_CONTINUE) {
        consens_future_t *future = next;
        next = nullptr;
        remote_explain_wait(remote, future);
        const struct consens_answer *page = consens_future_get(future);
        code = remote_check(remote, page);
        if (page->oldest_revision != 0 && !is_first && !remote->is_json) {
            log_message("consens %s: the history dropped the revision while its pages "
                        "were read; try again, or raise server/limits/history",
                        remote->command);
        }
        is_first = false;
        if (page->item_count < left && consens_request_next_page(request, page)) {
            left -= page->item_count;
            next = request_page(client, request, left);
        }
        code = code == CLI_OK ? scan->visit(scan->context, page) : code;
        code = code == CLI_CONTINUE && next == nullptr ? CLI_OK : code;
        consens_future_destroy(&future);
    }
    consens_future_destroy(&next);
    consens_request_destroy(&request);
    return code;
}
