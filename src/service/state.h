/*
 * state.h - the parts of a service. Only service.c, which connects them, and tests see it.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_SERVICE_STATE_H
#define CONSENS_SERVICE_STATE_H

#include "service/admission.h"
#include "service/announcer.h"
#include "service/authorizer.h"
#include "service/backups.h"
#include "service/handover.h"
#include "service/holds.h"
#include "service/member_changes.h"
#include "service/read_path.h"
#include "service/revocation.h"
#include "service/undo.h"
#include "service/watches.h"
#include "service/write_path.h"

struct service {
    struct replica *replica;
    struct service_settings settings;
    struct callers callers;
    struct audit audit;
    struct responder responder;
    struct long_polls polls;
    struct barrier barrier;
    struct read_path reads;
    struct holds holds;
    struct write_path writes;
    struct undo undo;
    struct handovers handovers;
    struct member_changes changes;
    struct backups backups;
    struct watches watches;
    struct admission admission;
    struct postponed postponed;
    struct authorizer authorizer;
    struct announcer announcer;
    struct revocation revocation;
    struct branches_storage storage; // scratch of the parts
};

#endif
