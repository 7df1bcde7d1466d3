/*
 * probe.h - finds out by plain TCP whether other members run, before this node does (Z17, Z18).
 *
 * Thread: any, while the peer port is closed. It blocks.
 */
#ifndef CONSENS_NODE_START_PROBE_H
#define CONSENS_NODE_START_PROBE_H

#include "config/address.h"
#include "config/settings.h"

enum {
    PROBE_ROUND_MS = 300, // members dial a silent peer at least every 220 ms
    PROBE_PEERS_MAX = 16,
};

/*
 * True if somebody dials the peer port, or if one of these numeric addresses accepts a connection.
 * It takes the whole time in any case, so that other nodes which probe find this one.
 */
bool probe_finds_peer(const struct settings *settings,
                      const struct address *peers,
                      uint32_t count,
                      int wait_ms);

#endif
