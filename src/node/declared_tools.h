/*
 * declared_tools.h - the parts that server/restore and server/recover share: a timer, a warning,
 * and notes in the data directory.
 *
 * Thread: engine only. Functions that return an int return 0 or an errno.
 */
#ifndef CONSENS_NODE_DECLARED_TOOLS_H
#define CONSENS_NODE_DECLARED_TOOLS_H

#include "node/declared_rules.h"
#include "node/engine.h"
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

enum declared_usage { // of a directory
    USAGE_UNKNOWN,
    USAGE_STARTED, // it has been part of a cluster
    USAGE_NONE,    // it has not; and no cluster can start with it unless it runs again
};

struct files;
struct wal_recovery;

/* Before the log is opened. Fills in `out`, unless the superblock has START or is unreadable. */
enum declared_usage declared_inspect(const struct files *files, struct wal_recovery *out);

/* False: there is no such file, or it cannot be read. */
bool declared_read_note(const struct engine *engine, const char *name, struct error *out);
bool declared_read_file(const char *directory, const char *name, struct error *out);
/* These two are durable on return. */
int declared_write_note(const struct engine *engine, const char *name, const char *text);
int declared_remove_note(const struct engine *engine, const char *name);

/* Moves the node's files into a subdirectory, or deletes them if that is NULL. Durable. */
int declared_clear(struct engine *engine, const char *subdirectory);
/* Reads the file `members` again, after the directory has changed. */
void declared_reload_book(struct engine *engine);

/* ENGINE_EXIT_OK for 0, and otherwise ENGINE_EXIT_DISK_FAILED with a message. */
enum engine_exit
declared_check(const struct engine *engine, int error, struct error *out_error);

#endif
