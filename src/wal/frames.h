/*
 * frames.h - the messages between the engine, the log thread and the helper. They never leave the
 * process, so structs are copied as they are. A frame is one byte of enum frame_kind and a body:
 *
 *   to the log thread    RECORD      the address of a struct queued_record, with its ownership
 *                        READ        struct frame_read
 *                        BASE        struct wal_base
 *                        LIMIT       struct wal_limit
 *                        STOP
 *   to the helper        PREPARE     struct frame_prepare
 *                        REMOVE      struct frame_remove
 *                        STOP
 *   from the helper      PREPARED    struct frame_prepared
 *                        REMOVED     struct frame_removed
 *
 * The log thread sends the engine a struct wal_completion, without its message if the status is
 * WAL_OK, followed by the entries and payloads of its slice.
 *
 * Thread: any; a socket belongs to its thread.
 */
#ifndef CONSENS_WAL_FRAMES_H
#define CONSENS_WAL_FRAMES_H

#include "wal/thread.h"

#include "base/socket.h"

enum frame_kind {
    FRAME_RECORD = 1,
    FRAME_READ,
    FRAME_BASE,
    FRAME_LIMIT,
    FRAME_PREPARE,
    FRAME_PREPARED,
    FRAME_REMOVE,
    FRAME_REMOVED,
    FRAME_STOP,
};

struct frame_read {
    cs_slot first;
    cs_slot last;
    uint32_t max_entries;
    uint64_t max_bytes;
    uint64_t cookie;
};

struct frame_prepare {
    uint64_t number;
    uint64_t fill; // enum wal_fill
};

struct frame_remove { // wal_shrink_old_files()
    struct wal_old_files old;
    uint64_t step_bytes;
};

struct frame_removed {
    struct wal_old_files old;
    uint64_t freed_bytes;
    uint64_t took_us;
    bool has_more;
};

struct frame_prepared {
    uint64_t number;
    enum wal_status status;
    char message[512];
};

struct log_frame {
    uint8_t kind;
    struct cs_view body; // valid until the message is closed
};

/* Never blocks and never fails: the sockets have no high-water mark. */
void frame_send(void *socket, uint8_t kind, struct cs_view body);
/* `message` owns the frame's bytes afterwards. Returns false if no frame is pending. */
bool frame_receive(void *socket, zmq_msg_t *message, struct log_frame *out_frame);
/* Copies a body that is a struct of `bytes`. */
void frame_unpack(const struct log_frame *frame, void *out, size_t bytes);

void frame_send_record(void *socket, struct queued_record **record);
/* The caller owns the record. */
struct queued_record *frame_take_record(const struct log_frame *frame);

/* The caller still owns the completion's slice. */
void frame_send_completion(void *socket, const struct wal_completion *completion);
/* Returns false if no completion is pending. */
bool frame_receive_completion(void *socket, struct wal_completion *out_completion);

#endif
