/*
 * plural.h - a count with its noun, for messages: "1 key", "2 keys".
 *
 * Thread: any.
 */
#ifndef CONSENS_BASE_PLURAL_H
#define CONSENS_BASE_PLURAL_H

#include <stdint.h>
#include <stdio.h>

struct plural {
    char text[64];
};

/* `noun` is a singular whose plural ends in an added "s". */
static inline struct plural plural_of(uint64_t count, const char *noun)
{
    struct plural plural;
    (void)snprintf(plural.text, sizeof plural.text, "%llu %s%s",
                   (unsigned long long)count, noun, count == 1 ? "" : "s");
    return plural;
}

#endif
