/*
 * mtu_probe.h - finds the links that carry small frames but lose large ones, as a wrong MTU does
 * (E11).
 *
 * Heartbeats pass such a link, so the election would rely on it. Its messages are withheld from the
 * core instead, which already copes with a link that is cut. That is done only where it helps:
 * small writes still pass such a link, and all links may be like it.
 *
 * Thread: engine only. No I/O.
 */
#ifndef CONSENS_REPLICA_MTU_PROBE_H
#define CONSENS_REPLICA_MTU_PROBE_H

#include <consens/paxos.h>

struct replica;

// So many bytes fit, with their frame, into a packet of any usual tunnel.
enum { MTU_PROBE_SMALL_BYTES = 1000 };

enum mtu_path_stage {
    MTU_PATH_IDLE = 0,
    MTU_PATH_ASKING,  // small markers show whether the peer responds at all
    MTU_PATH_PADDING, // the padded marker is due, once the node can spare the link
    MTU_PATH_WAITING, // small markers follow it; the first response decides
};

struct mtu_path { // the test of the link to one peer
    enum mtu_path_stage stage;
    uint64_t boot;     // of the peer's process
    uint64_t attempt;  // responses to other attempts do not count
    uint64_t next_ms;  // of the next marker
    uint64_t until_ms; // the test ends then
    uint32_t losses;   // of padded markers; from the first on, the link may count as cut
    bool spreads;      // the padded marker asks the peer to test its own links
    uint64_t reported_until_ms;
    uint64_t passed_ms; // when the link last passed a test
    uint64_t closed_ms; // when a connection to the peer last closed
};

/* The connection to the peer has closed. If its process still responds, the link is tested. */
void mtu_probe_note_closed(struct replica *replica, uint32_t seat);
void mtu_probe_tick(struct replica *replica);
/* False: the core must not get the message. */
bool mtu_probe_admit(struct replica *replica, const struct paxos_message *message);
/* True for the marker of a test and for its response. Both are sent like heartbeats. */
bool mtu_probe_is_marker(const struct paxos_message *message);

/* True while a test of the link makes progress. A sound link passes it within two markers. */
bool mtu_probe_is_deciding(const struct replica *replica, uint32_t seat);
/* True if the link has failed a test, and a connection over it has closed in the last seconds. */
bool mtu_probe_is_losing(const struct replica *replica, uint32_t seat);
/* Mask of the peers whose links have lately failed repeated tests, and have passed none since. */
uint32_t mtu_probe_find_lossy(const struct replica *replica);

// For the log and the status. Arguments: the names of this node and of the peers.
#define MTU_PROBE_WARNING                                                                \
    "the network between %s and %s carries small packets but loses large ones, or was "  \
    "interrupted while it was tested. Large writes may fail, and a leader that needs "   \
    "it may be replaced. Check that path for a wrong MTU and for brief outages"

#endif
