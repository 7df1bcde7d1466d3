/*
 * advertised.h - an address as clients are to write it: [SCHEME://]HOST[:PORT].
 *
 * Unlike a listen address it is never resolved, and `localhost` stays a name.
 *
 * Thread: any.
 */
#ifndef CONSENS_CONFIG_ADVERTISED_H
#define CONSENS_CONFIG_ADVERTISED_H

#include "base/bytes.h"
#include "config/address.h"

struct advertised {
    const char *scheme;            // "http://", "https://", "tcp://", or "": not given
    char host[ADDRESS_NAME_BYTES]; // an IPv6 address has its brackets
    uint32_t port;                 // 0: not given
    bool is_name;                  // and not a loopback one
    bool is_loopback;              // also localhost, and the names below it
    bool is_any;
};

/* Ignores a final slash. The error does not repeat the text. */
bool advertised_read(struct cs_view text,
                     struct advertised *out,
                     struct error *out_error);
/* The same for a setting. It refuses a wildcard, and the schemes of the other kind of port. */
bool advertised_read_setting(const char *text,
                             bool is_url,
                             struct advertised *out,
                             struct error *out_error);
/* Writes the parts that are given. */
void advertised_format(const struct advertised *address,
                       char out_text[ADDRESS_NAMED_TEXT_BYTES]);

/* 80 or 443 for the schemes of HTTP; otherwise 0. */
uint32_t advertised_port_of_scheme(const char *scheme);
/* Compares host and port. */
bool advertised_is_same(const struct advertised *left, const struct advertised *right);

#endif
