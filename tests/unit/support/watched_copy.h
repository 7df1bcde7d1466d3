/*
 * watched_copy.h - a client's copy of watched keys, made of nothing but the lines of its watch.
 *
 * Thread: the test's.
 */
#ifndef CONSENS_TESTS_UNIT_SUPPORT_WATCHED_COPY_H
#define CONSENS_TESTS_UNIT_SUPPORT_WATCHED_COPY_H

#include "engine/kv/kv.h"
#include "protocol/api/request.h"
#include "protocol/wire/client_response.h"

enum { KEYS_MAX = 64, KEY_BYTES = 16 };

struct known { // a key of a copy
    char key[KEY_BYTES];
    uint64_t revision;
    bool is_named; // since the last reset
};

struct copy {
    uint64_t ticket;
    uint32_t seat; // of its node
    const char *prefix;
    bool is_whole;     // it has begun with the whole state
    uint32_t reads;    // so many more lines; then it is slow
    bool is_catching;  // between skipped or reset and sync
    uint64_t revision; // of the last line
    struct known known[KEYS_MAX];
    uint32_t count;
    uint32_t events[WATCH_EVENT_OTHER];
    uint32_t items;            // that came in all
    enum change_reason reason; // of the last key that went
};

#define ALL_LINES UINT32_MAX

/* At a sync the copy must equal `kv`, the state of its node. False: the client does not read. */
bool copy_take_line(struct copy *copy, const struct kv *kv, const struct response *reply);

#endif
