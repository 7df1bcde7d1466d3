/*
 * repeaters.h - callbacks that send their request again, or restart their watch, after any failure.
 *
 * Thread: the test's, which is also the client's I/O thread.
 */
#ifndef CONSENS_TESTS_UNIT_SUPPORT_REPEATERS_H
#define CONSENS_TESTS_UNIT_SUPPORT_REPEATERS_H

#include <consens/client.h>

enum { REPEATERS_MAX = CONSENS_IN_FLIGHT_MAX + 200 };

enum repeater_kind {
    REPEATER_INVALID_PUT,
    REPEATER_INVALID_WATCH,
    REPEATER_SAME_FUTURE, // only sets its callback again
    REPEATER_INVALID_KINDS,
    REPEATER_PUT = REPEATER_INVALID_KINDS, // of the key "repeated"
    REPEATER_WATCH,
    REPEATER_KINDS,
};

struct repeater {
    struct repeaters *all;
    enum repeater_kind kind;
    consens_future_t *future;
    uint32_t call_count; // in this turn
};

struct repeaters {
    consens_client_t *client;
    struct repeater items[REPEATERS_MAX];
    uint32_t count;
    uint32_t applied_count;
};

/* Starts one of each of the first kinds. */
void repeaters_start(struct repeaters *all,
                     consens_client_t *client,
                     uint32_t kind_count);
/* Starts more puts than the client takes at once. */
void repeaters_start_puts(struct repeaters *all, consens_client_t *client);
/* False if a callback has run too often since the last call. It then stops, lest the test hang. */
bool repeaters_end_turn(struct repeaters *all);
void repeaters_stop(struct repeaters *all);

#endif
