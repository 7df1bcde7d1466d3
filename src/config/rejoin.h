/*
 * rejoin.h - what a member's settings need, so that it joins its cluster again after the loss of
 * its disk, and does not found a new one.
 *
 * Thread: any. No I/O.
 */
#ifndef CONSENS_CONFIG_REJOIN_H
#define CONSENS_CONFIG_REJOIN_H

#include "base/error.h"
#include "config/settings.h"

struct rejoin_contact { // another member, as it describes itself; "": not known yet
    const char *name;
    const char *url;
    const char *peer; // tcp://host:port
};

/* True if these settings found a cluster of one whenever the data directory is empty. */
bool rejoin_is_missing(const struct settings *settings);

/*
 * Writes the warning, with the settings to add. Earlier contacts are preferred. False, and nothing
 * is written, if no contact has its addresses yet.
 */
bool rejoin_explain(const struct settings *settings,
                    const struct rejoin_contact *contacts,
                    uint32_t count,
                    struct error *out);

#endif
