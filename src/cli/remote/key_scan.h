/*
 * key_scan.h - lists the keys with a prefix, page by page. The pages show one revision; the
 * scan fails if the history loses it.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_REMOTE_KEY_SCAN_H
#define CONSENS_CLI_REMOTE_KEY_SCAN_H

#include "cli/remote/remote.h"

/* Returns CLI_CONTINUE, or the exit code with which the scan ends. */
typedef int key_scan_visitor(void *context, const struct consens_answer *page);

struct key_scan {
    const char *prefix; // NULL: all keys
    bool is_keys_only;
    bool wants_leases; // in the items
    bool wants_users;  // likewise
    bool is_ungrouped; // the visitor applies --delimiter itself
    uint64_t limit;    // total number of keys; 0: no limit
    key_scan_visitor *visit;
    void *context;
};

/* Visits each page. Returns the exit code; errors are printed as by remote_check(). */
int key_scan_run(const struct remote *remote,
                 consens_client_t *client,
                 const struct key_scan *scan);

#endif
