/*
 * limits.h - the limits that several folders use, their reasons, and the relations between them.
 * A module keeps its own. base/limits/README.md lists the resources that clients can use up.
 *
 * Thread: any.
 */
#ifndef CONSENS_BASE_LIMITS_H
#define CONSENS_BASE_LIMITS_H

enum {
    /* ---- commands, slots, messages between nodes ---- */
    LIMIT_KEY_BYTES = 8192, // the maximum of limits/key
    // A longer key is a long key. It needs a higher limits/key, and a client that asks for it.
    LIMIT_SHORT_KEY_BYTES = 1024,
    LIMIT_VALUE_BYTES =
        1536 * 1024, // the maximum of limits/value: etcd's largest request
    // The default of limits/value.
    LIMIT_VALUE_DEFAULT_BYTES = 1024 * 1024,
    // Conditions and operations of one request: the largest value; 32 bytes for each of
    // LIMIT_CASE_PARTS operations, whose log form is longer than etcd's; and the keys that a PUT
    // can name: its own twice, an owner and a fence.
    LIMIT_CASES_BYTES = LIMIT_VALUE_BYTES + 32 * 1024 + 4 * LIMIT_KEY_BYTES,
    // 256 bytes for the other fields of a command and for its origin.
    LIMIT_COMMAND_BYTES = LIMIT_CASES_BYTES + 256,
    // The payload of one slot, a batch of commands. The largest command fits.
    LIMIT_ENTRY_BYTES = LIMIT_COMMAND_BYTES + 64,
    // Of a batch with several commands. A larger command gets a batch of its own (J4).
    LIMIT_BATCH_BYTES = LIMIT_VALUE_DEFAULT_BYTES + LIMIT_SHORT_KEY_BYTES + 256 + 64,
    LIMIT_LIST_KEYS = 10000,        // per page; 1,000 if the client sets no limit
    LIMIT_LIST_BYTES = 1024 * 1024, // per page, approximately
    // Branches per transaction: bounds the time needed to apply it.
    LIMIT_CASES = 16,
    LIMIT_NUMBER_BYTES = 1024, // parsed by incr, including leading zeros
    LIMIT_CASE_PARTS = 1024,   // conditions, and operations, in all branches
    // The same with guards (protocol/api/txn.h). etcd's default allows 64 nested txns of 64
    // operations.
    LIMIT_GUARDED_PARTS = 4096,
    LIMIT_GUARDED_CASES = 2 * LIMIT_GUARDED_PARTS, // each has a condition or an operation
    // The prev values and added names of one request; the second: in logs below LEVEL_RANGES.
    LIMIT_RESULTS_BYTES = LIMIT_VALUE_BYTES + 512,
    LIMIT_RESULTS_OLD_BYTES = LIMIT_VALUE_DEFAULT_BYTES + 512,
    // Keys that the reads and range conditions of one request visit: bounds its time.
    LIMIT_VISITED_KEYS = 100000,
    LIMIT_READ_BYTES = 8 * 1024 * 1024, // of the reads and previous items of one request
    LIMIT_OWNED_KEYS = 100000,          // per owner or lease; they are deleted with it
    LIMIT_DELETIONS_BYTES =
        8 * 1024 * 1024,           // recently deleted keys, retained for watchers
    LIMIT_ONCE_KEY_BYTES = 128,    // of an idempotency key
    LIMIT_ONCE_VALUE_BYTES = 1024, // per value in a stored response
    // Of stored responses, until the leader logs another capacity (X9).
    LIMIT_ONCE_BYTES = 64 * 1024 * 1024,
    LIMIT_CLEARED_KEYS = 100000, // deleted at once, owned ones included (Q3)
    LIMIT_COUNTED_KEYS = 10000,  // by the conditions of one request
    LIMIT_BATCH_COMMANDS = 4096, // per slot: bounds the time needed to apply it
    LIMIT_MESSAGE_ENTRIES = 256, // per message between nodes
    LIMIT_MESSAGE_BYTES = 2 * LIMIT_BATCH_BYTES, // of their payloads
    LIMIT_FRAME_BYTES = LIMIT_MESSAGE_BYTES + LIMIT_MESSAGE_ENTRIES * 64 + 4096,

    /* ---- the log in memory ---- */
    LIMIT_WINDOW_ENTRIES = 512, // proposed and not yet decided (A7)
    LIMIT_WINDOW_BYTES = 8 * 1024 * 1024,
    LIMIT_RING_ENTRIES = 4096,          // slots whose digests the core keeps
    LIMIT_RING_BYTES = 8 * 1024 * 1024, // decided payloads, for slightly lagging peers

    /* ---- the log on disk ---- */
    LIMIT_SEGMENT_BYTES_MIN = 40 * 1024 * 1024, // half of it must hold the longest record
    // A snapshot is taken when the log after the last one exceeds this size plus twice the size of
    // the state (S1).
    LIMIT_LOG_BYTES = 32 * 1024 * 1024,

    /* ---- requests: beyond these limits a client gets 429 -- */
    LIMIT_REQUESTS_WAITING = 32768, // each uses about 1 KiB plus its key and value
    LIMIT_REQUEST_BYTES_WAITING = 64 * 1024 * 1024,
    // One client of the client port gets at most half of these.
    LIMIT_CLIENT_REQUESTS_WAITING = 16384,
    LIMIT_CLIENT_REQUEST_BYTES_WAITING = 32 * 1024 * 1024,
    // Unread responses of one client, and of all clients of the port. Beyond these limits further
    // requests are rejected.
    LIMIT_CLIENT_UNREAD_BYTES = 16 * 1024 * 1024,
    LIMIT_UNREAD_BYTES = 256 * 1024 * 1024,
    // Rejections are responses too. Beyond so many times these limits they are dropped.
    LIMIT_UNREAD_TIMES_MAX = 2,

    /* ---- the client port ---- */
    LIMIT_CLIENT_MESSAGE_BYTES = 4 * 1024 * 1024, // one message of requests
    LIMIT_CLIENT_ANSWER_BYTES = 4 * 1024 * 1024,  // the response to one batch
    // A larger frame closes the connection. A message between LIMIT_CLIENT_MESSAGE_BYTES and this
    // size gets an error response.
    LIMIT_CLIENT_FRAME_BYTES = LIMIT_CLIENT_MESSAGE_BYTES + 4096,
    // Whole and partial messages that the engine has not read (net/handshake/inbox.h).
    LIMIT_CLIENT_INBOX_BYTES = 32 * 1024 * 1024,

    /* ---- backups ---- */
    // Concurrent backups, counted separately for HTTP; further ones get 429. Each HTTP backup
    // occupies a thread, and the smallest node has four.
    LIMIT_BACKUPS = 3,

    /* ---- sessions ---- */
    LIMIT_SESSIONS = 16384,     // beyond it the least recently used session is evicted
    LIMIT_SESSION_RESULTS = 16, // per session: also the limit of writes in flight
    LIMIT_SESSION_IDLE_MS = 3600 * 1000, // in log time

    /* ---- users ---- */
    LIMIT_USER_NAME_BYTES = 64, // the longest CN of a certificate
    LIMIT_USER_GRANTS = 32,     // prefixes of one user; each request compares them all
    LIMIT_USER_PREFIX_BYTES = LIMIT_SHORT_KEY_BYTES, // it covers longer keys, too
    // A save copies all users at once, and `tokens` lists them in one response of under 4 MiB.
    LIMIT_USERS = 4096,
    LIMIT_USERS_TEXT_BYTES = 512 * 1024, // of all their names and prefixes
    // The children of one token. Those of all tokens leave a quarter of both limits free.
    LIMIT_USER_CHILDREN = 256,
    LIMIT_CHILDREN_TEXT_BYTES = 32 * 1024,

    /* ---- etcd's users (accounts) and roles; a save copies them at once ---- */
    LIMIT_ACCOUNTS = 16384,
    LIMIT_ROLES = 16384,
    LIMIT_ACCOUNTS_BYTES = 4 * 1024 * 1024, // of the records of both
    LIMIT_ACCOUNT_NAME_BYTES = 256,         // also of a role
    LIMIT_ACCOUNT_ROLES = 128, // of one account; each key of a request is sought in all
    LIMIT_ROLE_PERMISSIONS = 4096,
    LIMIT_ROLE_BYTES = 1024 * 1024, // a role is one record

    /* ---- the history ---- */
    LIMIT_HISTORY_BYTES = 16 * 1024 * 1024, // default of limits/history
    LIMIT_HISTORY_MS =
        300 * 1000, // the least retention with an etcd port: Kubernetes compacts as often

    /* ---- watches and connections: memory.h and descriptors.h limit their number ---- */
    LIMIT_OPEN_FILES = 1 << 18, // the node raises its soft limit up to this
    // Not for clients: 16 for each peer, and 256 for the log, listeners, libraries and strangers.
    LIMIT_OWN_FILES = 7 * 16 + 256,
    // The memory of a watch in the service and the fronts, beside two copies of its range.
    LIMIT_WATCH_BYTES = 960,
    // Watches that wait for the node to be up to date. Further ones are sent elsewhere at once.
    LIMIT_WATCHES_PENDING = 32768,
    // With heartbeats: at the shortest interval, they take 20,000 messages a second.
    LIMIT_HEARTBEAT_WATCHES = 10000,
    // Buffered output for slow clients. Beyond it such a client loses its stream.
    LIMIT_HTTP_STREAM_BYTES = 64 * 1024 * 1024,
    LIMIT_HTTP_STREAM_UNREAD_MS = 60 * 1000, // then the client is disconnected

    /* ---- etcd's API ---- */
    LIMIT_ETCD_REQUEST_BYTES = 1536 * 1024, // etcd's default
    LIMIT_ETCD_TXN_OPERATIONS = 1024,       // per list; etcd's default is 128
    LIMIT_ETCD_TXN_DEPTH = 128, // levels of txns: the most that this default allows
    LIMIT_ETCD_RESPONSE_BYTES = 0x7fffffff, // of one gRPC message, as in etcd
    // Calls of one connection, beside its open-ended streams. Clients wait at this limit.
    LIMIT_GRPC_CALLS = 2048,
    LIMIT_GRPC_STREAM_BYTES = 3072, // the memory of such a stream
    // Arriving requests, and unsent events, each get this fraction of the memory for clients.
    LIMIT_GRPC_SHARES = 8,
    LIMIT_GRPC_MESSAGE_BYTES = 2 * 1024 * 1024, // of a request, as in etcd
    LIMIT_GRPC_HEADER_BYTES = 16 * 1024,
    LIMIT_GRPC_REQUEST_MS = 30 * 1000, // for a request to arrive, once it may be sent
    // Large requests that are arriving, on one connection. Further ones wait.
    LIMIT_GRPC_CONNECTION_INPUT_BYTES = 16 * 1024 * 1024,
    // Unsent responses of one connection. Beyond it, its new calls wait.
    LIMIT_GRPC_UNSENT_BYTES = 16 * 1024 * 1024,
    // The memory of all connections without an accepted credential. Beyond it, the largest closes.
    LIMIT_GRPC_STRANGERS_BYTES = 32 * 1024 * 1024,
    LIMIT_GRPC_STRANGER_MS = 30 * 1000, // to present a credential

    /* ---- others ---- */
    LIMIT_THREADS = 16, // server/threads
    LIMIT_HTTP_THREADS = 4096,
    // Connections without a request; at most three quarters of the open files.
    LIMIT_HTTP_ALL_STRANGERS = 16384,
    // The same of one address. At a limit of connections, further ones close first.
    LIMIT_HTTP_STRANGERS = 256,
    // Requests that wait for the check of a password; at most a third of the open files.
    // Each takes about 28 KiB, and a large one counts several times.
    LIMIT_HTTP_LOGINS = 2304,
    // TLS handshakes in progress; further ones wait. Each takes 50 KiB, a hostile one 250 KiB.
    LIMIT_HTTP_HANDSHAKES = 512,
    LIMIT_HTTP_IDLE_MS = 60 * 1000,
    // The TLS state and incomplete heads of all connections without a request. As much again for
    // the incomplete heads of all others.
    LIMIT_HTTP_PARTIAL_BYTES = 32 * 1024 * 1024,
    LIMIT_PEER_QUEUE_MESSAGES = 2000, // ZeroMQ high-water mark to and from one peer
    LIMIT_STEP_TRACE_BYTES = 1024 * 1024 * 1024, // written by one process (CONSENS_TRACE)
};

static_assert(LIMIT_RING_ENTRIES >= 4 * LIMIT_WINDOW_ENTRIES,
              "paxos_settings.ring_entries");
static_assert(LIMIT_WINDOW_BYTES >= 2 * LIMIT_ENTRY_BYTES,
              "two large values can be in flight at once");
static_assert(LIMIT_MESSAGE_BYTES >= LIMIT_ENTRY_BYTES, "one entry fits one message");
static_assert(LIMIT_CLIENT_MESSAGE_BYTES >= 2 * LIMIT_COMMAND_BYTES,
              "a large value can share a batch");

#define LIMIT_ONCE_MS ((uint64_t)300 * 1000)             // retention of idempotency keys
#define LIMIT_TTL_MS  ((uint64_t)366 * 24 * 3600 * 1000) // maximum TTL of a key: one year
#define LIMIT_LEASE_MS                                                                   \
    ((uint64_t)9000000000 * 1000) // TTL of a lease of etcd's API, as there

#define LIMIT_RETENTION_MS ((uint64_t)3650 * 86400 * 1000) // of the history
#define LIMIT_RETENTION_DEFAULT_MS                                                       \
    ((uint64_t)86400 * 1000) // a deletion can be undone for a day

#endif
