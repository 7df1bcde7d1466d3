/*
 * endings.c - the one path on which a request ends before it has its result. It chooses the
 * response; the request's place sends that, and returns all that the request held.
 */
#include "engine/service/state.h"

enum { TURN_DEADLINES = 256 }; // about 1 ms; thousands of watches can share a deadline

/* A write in flight outlasts a cancel, because it may still be applied. So does a running read. */
static void end_waiter(struct service *service, struct waiter *waiter, enum ending why)
{
    if (why == ENDING_CANCEL) {
        waiter->wait_until_ms = 0; // it is not held again
        if (waiter->item != nullptr) {
            write_path_cancel(&service->writes, waiter);
        } else if (waiter->state == WAITER_HELD) {
            read_path_finish(&service->reads, waiter);
        }
    } else if (waiter->state != WAITER_HELD) {
        responder_finish_late(&service->responder, waiter);
    } else if (waiter->item != nullptr) {
        write_path_expire(&service->writes, waiter);
    } else { // a partitioned node cannot know that the key is unchanged
        long_polls_resume(&service->polls, waiter, WAITER_BARRIER);
        barrier_add(&service->barrier, waiter);
    }
}

/* The module for which the request has waited sends the refusal, because it knows the cause. */
void endings_refuse_postponed(struct service *service,
                              struct postponed_request *copy,
                              enum cs_status status)
{
    if (copy->reason == POSTPONED_FOR_ETCD) {
        etcd_admission_refuse(&service->etcd_admission, copy->client, &copy->request,
                              status);
    } else if (copy->reason == POSTPONED_FOR_PASSWORD) {
        password_callers_refuse(&service->passwords, copy, status);
    } else if (copy->reason == POSTPONED_FOR_ORDER) {
        orders_refuse(&service->orders, copy, status);
    } else {
        authorizer_refuse(&service->authorizer, copy, status);
    }
    postponed_remove(&service->postponed, copy);
}

/* Ends a request at its deadline, its cancellation or a stop, through the module that holds it. */
void endings_end(struct service *service, struct wait_entry *entry, enum ending why)
{
    void *record = entry->name.owner;
    enum cs_status status = why == ENDING_STOP ? CS_STOPPING : CS_TIMED_OUT;
    if (entry->place == WAIT_WAITER) {
        end_waiter(service, record, why);
    } else if (entry->place == WAIT_POSTPONED) {
        const struct postponed_request *copy = record;
        if (why == ENDING_DEADLINE && copy->reason == POSTPONED_FOR_ETCD) {
            (void)etcd_admission_judge(&service->etcd_admission, copy,
                                       &status); // names the cause
        }
        endings_refuse_postponed(service, record, status);
    } else if (entry->place == WAIT_LOGIN) {
        logins_refuse(&service->logins, record, status);
    } else if (entry->place == WAIT_TOP_QUERY) {
        top_and_brake_finish(&service->queries, record);
    } else if (why == ENDING_CANCEL) { // the normal end of a watch
        watches_end(&service->watches, record, CS_OK, "");
    } else {
        admission_end_late(&service->admission, record);
    }
}

/* Waiters keep their deadlines in their own table, whose list costs a put less than a tree. */
void endings_expire(struct service *service, uint64_t until_ms)
{
    struct waiter *waiter = nullptr;
    while (replica_halt(service->replica) == PAXOS_HALT_NONE &&
           (waiter = waiters_first_due(&service->responder.waiters, until_ms)) !=
               nullptr) {
        end_waiter(service, waiter, ENDING_DEADLINE);
    }
    for (uint32_t i = 0; i < TURN_DEADLINES; i++) {
        struct wait_entry *first = wait_index_next(&service->responder.index, nullptr);
        if (first == nullptr ||
            first->deadline_ms.number > replica_now_ms(service->replica)) {
            return;
        }
        endings_end(service, first, ENDING_DEADLINE);
    }
}

/* Ends the requests that wait in one place, so that they do not delay the node's stop. */
void endings_stop(struct service *service, enum wait_place place)
{
    struct wait_entry *next = wait_index_next(&service->responder.index, nullptr);
    for (struct wait_entry *entry = next; entry != nullptr; entry = next) {
        next = wait_index_next(&service->responder.index, entry);
        if (entry->place == place) {
            endings_end(service, entry, ENDING_STOP);
        }
    }
}

/* The logins go first: a postponed request would end its own login under the walk. */
void endings_stop_all(struct service *service)
{
    responder_finish_all(&service->responder);
    endings_stop(service, WAIT_LOGIN);
    endings_stop(service, WAIT_POSTPONED);
    endings_stop(service, WAIT_TOP_QUERY);
    watches_stop(&service->watches, UINT32_MAX);
}
