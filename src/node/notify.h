/*
 * notify.h - reports the node's state to systemd, as sd_notify(3) describes: one datagram to the
 * Unix socket that NOTIFY_SOCKET names. Without that variable nothing is sent.
 *
 * Thread: any.
 */
#ifndef CONSENS_NODE_NOTIFY_H
#define CONSENS_NODE_NOTIFY_H

/*
 * A restart within the process is NOTIFY_LOADING and NOTIFY_READY again. It must not be
 * NOTIFY_STOPPING, after which systemd kills a process that does not exit.
 */
#define NOTIFY_LOADING "STATUS=Loading the snapshot and replaying the log"
/* Repeated meanwhile, because etcd's units allow a start only 90 s. */
#define NOTIFY_BUSY "EXTEND_TIMEOUT_USEC=30000000"
/* Ready needs no quorum: the first node of a cluster would wait for the others. */
#define NOTIFY_READY "READY=1\nSTATUS=Running"
/* During a takeover it needs all members, so that a rolling migration stops at its first node. */
#define NOTIFY_WAITING "STATUS=Waiting for the other members"
/* A copied or joining member first waits for its vote, for a limited time (readiness.c). */
#define NOTIFY_NO_VOTE  "EXTEND_TIMEOUT_USEC=60000000\nSTATUS=Waiting for its vote"
#define NOTIFY_GAVE_UP  "READY=1\nSTATUS=Started without its vote; see consens status"
#define NOTIFY_STOPPING "STOPPING=1\nSTATUS=Stopping"

/* Blocks for at most 5 s. Returns false, and logs a warning, if the message was not delivered. */
bool notify_send(const char *message);

#endif
