/*
 * mirror.h - keeps a copy of a prefix for `sync` and `env`, without blocking their loop.
 *
 * Every copy comes from a linearizable listing, and equals the prefix at one revision. A watch only
 * triggers the next listing, and so does a timer. Lost history, a lagging node or a restored
 * cluster therefore cannot leave a mixture, and a failure leaves the last copy.
 *
 * A prefix without keys is no copy, unless --allow-empty says so: it is most often a typing error,
 * another cluster, or a node that has started without its data.
 *
 * Thread: main only, between job_open() and job_close(). Responses end job_wait().
 */
#ifndef CONSENS_CLI_DELIVER_MIRROR_H
#define CONSENS_CLI_DELIVER_MIRROR_H

#include "cli/deliver/key_set.h"
#include "cli/deliver/pace.h"
#include "cli/deliver/report.h"
#include "cli/remote/remote.h"

#include <stdatomic.h>

enum { MIRROR_KEYS_MAX = 100 * 1000, MIRROR_BYTES_MAX = 256 * 1024 * 1024 };

struct delivery_options { // of `sync` and `env`
    const char *wait;
    bool skips_invalid;
    bool keeps_credentials;
    bool is_once;
    const char *mode;
    const char *reload_timeout;
    const char *check;
    const char *quiet_period;
    bool restarts;
    bool is_upper_case;
    struct cli_list allowed;
    const char *kill_timeout;
    const char *splay;
};

static inline const struct delivery_options *
delivery_options_of(const struct remote *remote)
{
    return remote->own;
}

struct mirror {
    char *prefix;
    struct key_set keys;
    bool has_copy;
    bool is_changed; // by the last listing
    int code; // not CLI_OK: there is no copy after --wait, and the error was printed
    // Private:
    const struct remote *remote;
    struct target target;
    bool follows;
    uint64_t give_up_ms;
    uint64_t refresh_ms;
    struct retry retry;
    struct pace pace; // of the listings
    consens_client_t *client;
    consens_request_t *list;
    consens_future_t *future; // NULL: idle
    struct key_set next;
    uint64_t began_ms;
    uint64_t warn_ms; // of the next warning about an empty prefix; 0: it has keys
    consens_future_t *watch;
    atomic_bool is_stale;
};

/* Mirrors the command's first argument. `wait_ms` is the default of --wait. Unless it `follows`,
 * the mirror reads only once. Returns the exit code; after CLI_OK, call mirror_close(). */
int mirror_open(struct mirror *mirror,
                const struct remote *remote,
                bool follows,
                uint64_t wait_ms);
/* Does the work that is due. True: a listing has succeeded, and `keys` is what to deliver. */
bool mirror_step(struct mirror *mirror);
/* The time for job_wait() until the next step, or until `due_ms` of clock_now_ms(). */
int mirror_wait_ms(const struct mirror *mirror, uint64_t due_ms);
void mirror_close(struct mirror *mirror);

/* Parses an option of up to 24 hours, if it is given. False: an error was printed. */
bool mirror_read_time(const struct remote *remote,
                      const char *option,
                      const char *text,
                      uint64_t *time_ms);

#endif
