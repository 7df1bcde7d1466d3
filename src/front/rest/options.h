/*
 * options.h - parses the options of an HTTP request (protocol/api/options.h) from its query and its
 * header fields. An option may be given only once.
 *
 * An unknown option is rejected by name. Otherwise a client that misspells ?ttl= would get 200 and
 * believe that the key expires.
 *
 * Thread: any.
 */
#ifndef CONSENS_FRONT_REST_OPTIONS_H
#define CONSENS_FRONT_REST_OPTIONS_H

#include "front/rest/head.h"
#include "front/rest/route.h"
#include "front/rest/tags.h"
#include "net/http/refusal.h"
#include "protocol/api/request.h"

enum {
    OPTIONS_SNAPSHOT_MS = 600 * 1000, // the default timeout for creating a snapshot
    OPTIONS_NAME_BYTES_MAX = 255,     // longer than any node name
    OPTIONS_TEXT_BYTES = 6 * LIMIT_KEY_BYTES,
};

struct options { // views point into the head or into `text`
    // Without the key and a raw value. A write's condition has the highest revision of if_match.
    struct request request;
    struct tags if_match;
    struct tags if_none_match;
    struct cs_view to;     // of ROUTE_LEADER
    struct cs_view prefix; // of a list, a watch or a clear: appended to the path
    struct cs_view node;   // of ROUTE_CALL, as are the next two
    uint64_t cluster_tag;
    bool has_cluster;
    bool has_limit;
    size_t text_bytes;
    uint8_t text[OPTIONS_TEXT_BYTES]; // decoded from the query; not cleared
};

/* `query` is not decoded, and may be empty. Returns false for 400. */
bool options_read(const struct route *route,
                  const struct head *head,
                  struct cs_view query,
                  struct options *out_options,
                  struct refusal *refusal);

/* For options that were added after options_read(). Returns false for 400. */
bool options_check_combinations(const struct options *options, struct refusal *refusal);

/* The amount of an incr: decimal digits, after an optional '-'. */
bool options_parse_amount(struct cs_view text, int64_t *out_amount);

#endif
