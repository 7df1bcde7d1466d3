/*
 * declared_tools.h - the parts that server/restore and server/recover share: a timer, a warning,
 * and the replacement of the files.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_NODE_DECLARED_TOOLS_H
#define CONSENS_NODE_DECLARED_TOOLS_H

#include "datadir/notes.h"
#include "node/declared_rules.h"
#include "node/directory.h"
#include "paxos/member.h"

struct declared_timer {
    struct declared_verdict verdict;
    uint64_t since_ms;
};

/* Returns the verdict's step once it has held for long enough. */
enum declared_step declared_await(struct declared_timer *timer,
                                  struct declared_verdict verdict,
                                  uint64_t now_ms);

struct declared_notice {
    struct error shown; // in the status; "": nothing
    uint64_t changed_ms;
    bool is_logged;
};

/* Shows the text, and logs it once it has stayed the same for a second. */
void declared_notify(struct declared_notice *notice,
                     const char *event,
                     const struct error *text,
                     uint64_t now_ms);

/* The directory that responds at a peer's address now; all zero if there is none. */
struct paxos_sight
declared_see(const struct engine *engine, uint32_t seat, uint64_t now_ms);

/* ---- the data directory ---- */

/* Before the log is opened. */
enum engine_exit declared_replace(struct engine *engine,
                                  struct datadir_change *change,
                                  struct error *out_error);
/* Reads the file `members` again, after the directory has changed. */
void declared_reload_book(struct engine *engine);

#endif
