/*
 * usage.h - counts the requests and the resources of each caller, a user at an address.
 *
 * A row counts in two periods, the present one and the one before, so rates are means over 5 to
 * 10 s. A row that holds nothing is freed after two idle periods.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_ACCESS_USAGE_H
#define CONSENS_ENGINE_SERVICE_ACCESS_USAGE_H

#include "base/work.h"
#include "engine/service/access/callers.h"

enum {
    USAGE_ROWS_MAX =
        16384, // of about 600 bytes; a Kubernetes cluster has up to 5,000 machines
    USAGE_UNCOUNTED = 0, // the row of the service's own requests, which no report shows
    USAGE_OTHERS = 1,    // the row of all callers that have found the table full
    USAGE_CHAINS = 4096,
    USAGE_PERIOD_MS = 5000,
    USAGE_KEY_BYTES = 120, // the rest of a key is cut
    USAGE_ADDRESS_BYTES = 48,
};

struct usage_sample { // one request or watch event
    uint64_t work;    // base/work.h; 0: there was none
    uint8_t operation;
    uint8_t key_bytes;
    uint8_t key[USAGE_KEY_BYTES];
};

struct usage_period {
    uint64_t requests;
    uint64_t refusals;
    uint64_t bytes; // of keys and values, in both directions
    uint64_t work;
    struct usage_sample costliest;
};

struct usage_row {
    uint64_t user;        // as in struct caller_key
    uint64_t name_digest; // tells the tokens of one team apart
    uint16_t next;        // in its chain, or in the free list; 0: none
    uint8_t address_bytes;
    uint8_t name_bytes;
    bool is_used;
    uint32_t waiting; // pending requests, long polls included
    uint32_t watches;
    uint64_t watch_bytes;
    uint8_t address[USAGE_ADDRESS_BYTES];
    struct usage_period now;
    struct usage_period before;
    uint64_t since_ms; // the start of these counts
    uint8_t name[LIMIT_USER_NAME_BYTES];
};

struct caller_usage {
    const struct callers *callers;
    struct usage_row *rows; // they move when the table grows
    size_t capacity;
    uint32_t end; // of the rows that have ever been used
    uint32_t count;
    uint16_t free_first;
    uint16_t last;    // found: the requests of a batch have the same caller
    uint64_t last_id; // of that identity
    uint64_t last_user;
    uint64_t period_ms;
    uint16_t chains[USAGE_CHAINS];
};

void usage_init(struct caller_usage *usage, const struct callers *callers);
void usage_fini(struct caller_usage *usage);

/* Counts a request whose caller has been checked, and returns its row, for identity.row. */
uint16_t usage_add_request(struct caller_usage *usage,
                           const struct identity *identity,
                           const struct request *request);
/* Counts a request that has failed that check. */
void usage_add_denial(struct caller_usage *usage,
                      const struct identity *identity,
                      const struct request *request);

static inline struct usage_row *usage_row_of(const struct caller_usage *usage,
                                             const struct identity *identity)
{
    return &usage->rows[identity->row];
}

static inline uint64_t usage_bytes_of(const struct response *response)
{
    return response->result.value.bytes + response->result.items.bytes +
           response->results.bytes;
}

static inline uint64_t usage_work_of(const struct response *response)
{
    return WORK_OF_STEP + response->work + usage_bytes_of(response) / WORK_COPIED_BYTES;
}

/* Counts a response or a watch event. */
static inline void usage_add_response(struct usage_row *row,
                                      const struct response *response)
{
    row->now.bytes += usage_bytes_of(response);
    row->now.work += usage_work_of(response);
    row->now.refusals += !response_is_result(response->result.status);
}

/* Of a txn, the sample has the first range, or else the first key. It never has a value. */
struct usage_sample usage_sample_of(const struct caller_usage *usage,
                                    const struct command *command,
                                    uint64_t work);
/* Keeps the command's key if it is the caller's costliest of this period. */
void usage_offer(struct caller_usage *usage,
                 const struct identity *identity,
                 const struct command *command,
                 const struct response *response);

/* Call in each turn. */
void usage_flush(struct caller_usage *usage, uint64_t now_ms);

/* Both periods together, with the counts as rates per second, rounded up. */
struct usage_period usage_rates_of(const struct usage_row *row, uint64_t now_ms);

static inline uint64_t usage_work_us(uint64_t work)
{
    return (work + 9) / 10;
}

/* A connection belongs to the last user that was verified on it. */
struct usage_holding {
    uint64_t connections;
    uint64_t bytes; // of those, and of their streams and watches
};

struct usage_holding usage_holding_of(const struct usage_row *row);

uint64_t usage_by_work(const struct usage_row *row);
uint64_t usage_by_watches(const struct usage_row *row);
/* The row with the highest of such a measure. */
const struct usage_row *usage_find_most(const struct caller_usage *usage,
                                        uint64_t (*measure)(const struct usage_row *));

struct usage_caller {
    char
        text[LIMIT_USER_NAME_BYTES + USAGE_ADDRESS_BYTES + 2]; // USER@ADDRESS, or ADDRESS
};

struct usage_caller usage_caller_of(const struct usage_row *row);

#endif
