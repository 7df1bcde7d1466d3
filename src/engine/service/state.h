/*
 * state.h - the parts of a service. Only service.c, dispatch.c, endings.c and tests see it.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_STATE_H
#define CONSENS_ENGINE_SERVICE_STATE_H

#include "engine/service/access/expiry_log.h"
#include "engine/service/admin/backups.h"
#include "engine/service/admin/handover.h"
#include "engine/service/admin/member_changes.h"
#include "engine/service/admin/orders.h"
#include "engine/service/admin/top_and_brake.h"
#include "engine/service/authorizer.h"
#include "engine/service/etcd_admission.h"
#include "engine/service/keys/lock_undo.h"
#include "engine/service/keys/read_path.h"
#include "engine/service/keys/revision_pins.h"
#include "engine/service/keys/write_path.h"
#include "engine/service/password_callers.h"
#include "engine/service/reports/activity.h"
#include "engine/service/reports/peer_reports.h"
#include "engine/service/revocation.h"
#include "engine/service/watch/admission.h"
#include "engine/service/watch/watches.h"

struct service {
    struct replica *replica;
    struct service_settings settings;
    struct callers callers;
    struct audit audit;
    struct expiry_log expiries;
    struct responder responder;
    struct long_polls polls;
    struct barrier barrier;
    struct read_path reads;
    struct revision_pins pins;
    struct write_path writes;
    struct lock_undo undo;
    struct orders orders;
    struct handovers handovers;
    struct member_changes changes;
    struct backups backups;
    struct brakes brakes;
    struct top_and_brake queries;
    struct peer_reports peer_reports;
    struct activity activity;
    struct watches watches;
    struct watch_admission admission;
    struct postponed postponed;
    struct authorizer authorizer;
    struct logins logins;
    struct password_callers passwords;
    struct announcer announcer;
    struct etcd_admission etcd_admission;
    struct registrar registrar;
    struct revocation revocation;
    struct branches_storage storage; // scratch of the parts
};

/* ---- dispatch.c ---- */

/* Collects the warnings for peer_reports_send(), and checks the clock against the peers'. */
void dispatch_report_to_peers(struct service *service);
/* Collects the warnings for activity_share(), if a sample is due. */
void dispatch_share_activity(struct service *service, uint64_t note_id);
/* End of a turn: serves or refuses the postponed requests that need not wait any longer. */
void dispatch_serve_postponed(struct service *service, uint64_t now_ms);
/* True if it would serve or refuse one now. */
bool dispatch_has_work(const struct service *service);

/* ---- endings.c ---- */

// A lost connection counts as a cancel.
enum ending { ENDING_CANCEL, ENDING_DEADLINE, ENDING_STOP };

/* Responds and frees the request, unless a true response must await a write or a barrier. */
void endings_end(struct service *service, struct wait_entry *entry, enum ending why);
/* Ends the requests whose deadline has passed, and the waiters that are due by `until_ms`. */
void endings_expire(struct service *service, uint64_t until_ms);
/* Ends all logins, or all queries of `top`: a stopping node does not wait for those. */
void endings_stop(struct service *service, enum wait_place place);
/* Ends every request, because this node will apply nothing more. */
void endings_stop_all(struct service *service);
/* The part that postponed the request words the refusal, as it knows what the caller may learn. */
void endings_refuse_postponed(struct service *service,
                              struct postponed_request *copy,
                              enum cs_status status);

#endif
