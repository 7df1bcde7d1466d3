/*
 * assets.h - the files that are built into the program: the web page, and openapi.json.
 * config/scripts/embed.sh generates the table.
 *
 * Thread: any.
 */
#ifndef CONSENS_FRONT_REST_ASSETS_H
#define CONSENS_FRONT_REST_ASSETS_H

#include <stddef.h>
#include <stdint.h>

struct asset {
    const char *path; // of its URL; NULL ends the table
    const uint8_t *data;
    size_t bytes; // at most HTTP_STRANGER_BODY_BYTES_MAX
};

extern const struct asset assets[];

#endif
