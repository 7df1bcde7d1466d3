/*
 * link.h - connects calls with a client of the engine (front/inproc). The engine responds to each
 * request exactly once and within its timeout, so a link needs no timers.
 *
 * Thread: one at a time.
 */
#ifndef CONSENS_FRONT_ETCD_LINK_H
#define CONSENS_FRONT_ETCD_LINK_H

#include "front/etcd/call.h"

struct pending {
    struct etcd_call *call; // NULL: nobody waits for the response
    call_callback *callback;
    void *context;
    uint32_t operation; // enum op
};

struct etcd *etcd_link_front(const struct etcd_link *link);
/* Sets the request's ticket and returns it. 0: the engine has stopped. */
uint32_t
etcd_link_send(struct etcd_link *link, struct request *request, struct pending pending);
/* Sends a request that has no response. False: the engine has stopped. */
bool etcd_link_transmit(struct etcd_link *link, const struct request *request);
void etcd_link_cancel(struct etcd_link *link, uint32_t ticket);
/* Cancels the call's requests. Their responses will name no call. */
void etcd_link_abandon(struct etcd_link *link, struct etcd_call *call);
/* Takes the next response, if one has arrived. Its views last until the next one is taken. */
bool etcd_link_take(struct etcd_link *link,
                    struct response *out_response,
                    struct pending *out_pending);
/* The open call of the last response that was taken, once only; otherwise NULL. */
struct etcd_call *etcd_link_take_last(struct etcd_link *link);

#endif
