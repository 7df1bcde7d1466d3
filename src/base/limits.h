/*
 * limits.h - every bound of the server with its reason, and the relations between them.
 *
 * Thread: any.
 */
#ifndef CONSENS_BASE_LIMITS_H
#define CONSENS_BASE_LIMITS_H

enum {
    /* ---- commands, slots, messages between nodes ---- */
    LIMIT_KEY_BYTES = 1024,
    LIMIT_VALUE_BYTES = 1024 * 1024, // default of limits/value, and its maximum
    // Conditions and operations of one request: the largest value, and the keys that a PUT names.
    LIMIT_CASES_BYTES = LIMIT_VALUE_BYTES + 6 * LIMIT_KEY_BYTES,
    // 256 bytes for the other fields of a command and for its origin.
    LIMIT_COMMAND_BYTES = LIMIT_CASES_BYTES + 256,
    // The payload of one slot, a batch of commands. The largest command fits.
    LIMIT_ENTRY_BYTES = LIMIT_COMMAND_BYTES + 64,
    // Earlier releases take no larger batch. Only a command that they cannot read passes it.
    LIMIT_BATCH_BYTES = LIMIT_VALUE_BYTES + LIMIT_KEY_BYTES + 256 + 64,
    LIMIT_LIST_KEYS = 10000,        // of one page; 1,000 if the client names no limit
    LIMIT_LIST_BYTES = 1024 * 1024, // ... and about so many bytes
    // In one request of conditions and operations: bounds the time that applying it takes.
    LIMIT_CASES = 16,
    LIMIT_NUMBER_BYTES = 1024, // that incr reads, with leading zeros
    LIMIT_CASE_PARTS = 1024,   // conditions, and operations, of all cases
    // Values that a request's results may have: one record of a snapshot holds an answer.
    LIMIT_RESULTS_BYTES = LIMIT_VALUE_BYTES + 512,
    LIMIT_OWNED_KEYS = 100000,               // of one owner: they go with it
    LIMIT_DELETIONS_BYTES = 8 * 1024 * 1024, // of recently deleted keys: for watchers
    LIMIT_ONCE_KEY_BYTES = 128,              // of an idempotency key
    LIMIT_ONCE_VALUE_BYTES = 1024,           // of each value in an answer that is kept
    LIMIT_ONCE_BYTES =
        64 * 1024 * 1024,        // of users' answers, and of libconsens's: past it 429
    LIMIT_CLEARED_KEYS = 100000, // deleted at once, owned ones included (Q3)
    LIMIT_COUNTED_KEYS = 10000,  // by the conditions of one request
    LIMIT_BATCH_COMMANDS = 4096, // in one slot: bounds the time that applying it takes
    LIMIT_MESSAGE_ENTRIES = 256, // in one message between nodes
    LIMIT_MESSAGE_BYTES = 2 * LIMIT_BATCH_BYTES, // of their payloads
    LIMIT_FRAME_BYTES = LIMIT_MESSAGE_BYTES + LIMIT_MESSAGE_ENTRIES * 64 + 4096,

    /* ---- the log in memory ---- */
    LIMIT_WINDOW_ENTRIES = 512, // proposed and not yet decided (A7)
    LIMIT_WINDOW_BYTES = 8 * 1024 * 1024,
    LIMIT_RING_ENTRIES = 4096,          // slots whose digests the core keeps
    LIMIT_RING_BYTES = 8 * 1024 * 1024, // decided payloads, for peers that lag a little

    /* ---- the log on disk ---- */
    // Behind a snapshot it may have so many bytes and half of the state's. Then the next one is
    // made (S1).
    LIMIT_LOG_BYTES = 32 * 1024 * 1024,

    /* ---- requests: past these limits a client gets 429 ---- */
    LIMIT_REQUESTS_WAITING = 32768, // each takes about 1 KiB and its key and value
    LIMIT_REQUEST_BYTES_WAITING = 64 * 1024 * 1024,
    // One client of the client port gets at most half of these.
    LIMIT_CLIENT_REQUESTS_WAITING = 16384,
    LIMIT_CLIENT_REQUEST_BYTES_WAITING = 32 * 1024 * 1024,
    // Answers that one client, and all clients of the port, have not read yet. Past these limits
    // further requests are refused.
    LIMIT_CLIENT_UNREAD_BYTES = 16 * 1024 * 1024,
    LIMIT_UNREAD_BYTES = 256 * 1024 * 1024,
    // Refusals are answers, too. Past these limits they are dropped instead of sent.
    LIMIT_CLIENT_UNREAD_BYTES_MAX = 2 * LIMIT_CLIENT_UNREAD_BYTES,
    LIMIT_UNREAD_BYTES_MAX = 2 * LIMIT_UNREAD_BYTES,

    /* ---- the client port ---- */
    LIMIT_CLIENT_MESSAGE_BYTES = 4 * 1024 * 1024, // one message of requests
    LIMIT_CLIENT_ANSWER_BYTES = 4 * 1024 * 1024,  // the answer to one batch
    // A larger frame closes the connection. A message up to this size, but over
    // LIMIT_CLIENT_MESSAGE_BYTES, is refused with an answer.
    LIMIT_CLIENT_FRAME_BYTES = LIMIT_CLIENT_MESSAGE_BYTES + 4096,
    // Small messages that one read of libzmq (8 KiB) can bring. If fewer fit, libzmq
    // stops and restarts the connection within each read: a limit of 64 slowed small
    // reads by a third to a half, and 1000 was no faster than 512.
    LIMIT_CLIENT_INBOX_MESSAGES = 512,
    LIMIT_CLIENT_CONNECTIONS = 4096, // fewer if the limit of open files is lower

    /* ---- backups ---- */
    // At a time, and apart from that over HTTP: past it further ones get 429. Each of those holds
    // a thread, and the smallest node has four.
    LIMIT_BACKUPS = 3,

    /* ---- sessions ---- */
    LIMIT_SESSIONS = 16384,     // past it the least recently used session is dropped
    LIMIT_SESSION_RESULTS = 16, // kept for each: as many writes may be under way at once
    LIMIT_SESSION_IDLE_MS = 3600 * 1000, // in log time

    /* ---- watches ---- */
    LIMIT_WATCHES = 20000, // of one node; each takes less than 1 KiB and its prefix
    // Over HTTP: each takes 24 KiB and two files. Fewer if the limit of open files is low.
    LIMIT_HTTP_STREAMS = 1000,
    // Lines on the way to clients that do not read. Past it such a client loses its stream.
    LIMIT_HTTP_STREAM_BYTES = 64 * 1024 * 1024,
    LIMIT_HTTP_STREAM_UNREAD_MS = 60 * 1000, // then the client counts as gone
    // Of the last changes, for watchers that keep up. One that is further behind walks through its
    // keys instead.
    LIMIT_NEWS_BYTES = 8 * 1024 * 1024,

    /* ---- others ---- */
    LIMIT_HTTP_THREADS = 4096,
    LIMIT_PEER_QUEUE_MESSAGES = 2000, // ZeroMQ high-water mark to and from one peer
    LIMIT_STEP_TRACE_BYTES = 1024 * 1024 * 1024, // written by one process (CONSENS_TRACE)
};

_Static_assert(LIMIT_RING_ENTRIES >= 4 * LIMIT_WINDOW_ENTRIES,
               "paxos_settings.ring_entries");
_Static_assert(LIMIT_WINDOW_BYTES >= 2 * LIMIT_ENTRY_BYTES,
               "two large values can be under way at once");
_Static_assert(LIMIT_MESSAGE_BYTES >= LIMIT_ENTRY_BYTES, "one entry fits one message");
_Static_assert(LIMIT_CLIENT_MESSAGE_BYTES >= 2 * LIMIT_COMMAND_BYTES,
               "a large value can share a batch");

#define LIMIT_ONCE_MS                                                                    \
    ((uint64_t)300 * 1000) // answers under idempotency keys are kept so long
#define LIMIT_TTL_MS ((uint64_t)366 * 24 * 3600 * 1000) // life time of a key: a year

#endif
