/*
 * revision_pins.h - keeps the revisions that large ranges of etcd's API still have to read (V5).
 *
 * Each request of such a range names its revision and the size of its unsent rest
 * (protocol/api/access.h). The history keeps the oldest of these revisions, beyond its cap as far
 * as the memory budget has room. Once that costs more than buffers for the rests, or soon would
 * leave no room for them, each range gets a warning. It then reads on without waiting for its
 * client, and ends its pin.
 *
 * An undo of several pages has a pin, too (V9).
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_KEYS_REVISION_PINS_H
#define CONSENS_ENGINE_SERVICE_KEYS_REVISION_PINS_H

#include "engine/service/pending/responder.h"

enum {
    REVISION_PINS_MAX = 4096,     // further ranges depend on the history's own size
    PIN_IDLE_MS = 10 * 60 * 1000, // since the range's last request
    UNDO_PIN_IDLE_MS = 60 * 1000,
};

struct revision_pins {
    struct replica *replica;
    struct responder *responder;
    struct revision_pin *table;
    size_t count;
    size_t capacity;
    uint64_t revision; // that the history keeps; 0: none
};

void revision_pins_fini(struct revision_pins *pins);
/*
 * Takes note of a request with a scan step. True if that is all: it is a `cancel`, which ends the
 * pin, or a `ready`, whose response is CS_OK as the warning, or else an error at the pin's end.
 */
bool revision_pins_note(struct revision_pins *pins,
                        uint64_t client,
                        const struct request *request);
/* Keeps the revision to which an undo goes back, until its last page. Revision 0 needs no pin. */
void revision_pins_note_undo(struct revision_pins *pins,
                             uint64_t revision,
                             bool has_more);
/* Call before commands are applied. It needs no tick: the history of an idle node is constant. */
void revision_pins_flush(struct revision_pins *pins, uint64_t now_ms);

#endif
