#include "engine/paxos/core.h"

static const char *const ROLE_NAMES[] = {
    [PAXOS_FORMING] = "forming",   [PAXOS_RECOVERING] = "gated",
    [PAXOS_FOLLOWER] = "follower", [PAXOS_PREPARING] = "preparing",
    [PAXOS_LEADER] = "leader",
};

static const char *const HALT_NAMES[] = {
    [PAXOS_HALT_NONE] = "none",
    [PAXOS_HALT_DIVERGED] = "diverged",
    [PAXOS_HALT_AMNESIA] = "amnesia",
    [PAXOS_HALT_CLONE] = "twin",
    [PAXOS_HALT_WIPED] = "wiped",
    [PAXOS_HALT_LOST] = "lost",
    [PAXOS_HALT_UNREADABLE] = "unreadable",
    [PAXOS_HALT_REPLACED] = "replaced",
    [PAXOS_HALT_STATE] = "state",
    [PAXOS_HALT_OUTVOTED] = "outvoted",
    [PAXOS_HALT_REMOVED] = "removed",
    [PAXOS_HALT_NEW_INDEX] = "reseated",
    [PAXOS_HALT_CALLED] = "called",
    [PAXOS_HALT_APPOINTMENT] = "appointment",
};

static const char *const TRACE_NAMES[] = {
    [PAXOS_TRACE_FORMED] = "formed",
    [PAXOS_TRACE_STARTED] = "started",
    [PAXOS_TRACE_CHECK_PASSED] = "gate_open",
    [PAXOS_TRACE_TAKE_OVER] = "take_over",
    [PAXOS_TRACE_PROMISED] = "promised",
    [PAXOS_TRACE_LEADING] = "leading",
    [PAXOS_TRACE_STEP_DOWN] = "step_down",
    [PAXOS_TRACE_SYNCED] = "synced",
    [PAXOS_TRACE_FETCHED] = "fetched",
    [PAXOS_TRACE_OVERTAKEN] = "overtaken",
    [PAXOS_TRACE_HANDOVER] = "handover",
    [PAXOS_TRACE_NACKED] = "nacked",
    [PAXOS_TRACE_FAULTY] = "faulty",
    [PAXOS_TRACE_REPAIRED] = "repaired",
    [PAXOS_TRACE_WHOLE] = "whole",
    [PAXOS_TRACE_DAMAGED] = "damaged",
    [PAXOS_TRACE_MEMBER] = "member",
    [PAXOS_TRACE_PULL] = "pull",
    [PAXOS_TRACE_ADMITTED] = "admitted",
    [PAXOS_TRACE_PROMOTED] = "promoted",
    [PAXOS_TRACE_DEMOTED] = "demoted",
    [PAXOS_TRACE_REMOVED] = "removed",
    [PAXOS_TRACE_ALONE] = "alone",
};

static const char *name_in(const char *const *names, size_t count, uint32_t index)
{
    return index < count && names[index] != nullptr ? names[index] : "unknown";
}

const char *paxos_role_name(uint32_t role)
{
    return name_in(ROLE_NAMES, sizeof ROLE_NAMES / sizeof *ROLE_NAMES, role);
}

const char *paxos_halt_name(uint32_t halt)
{
    return name_in(HALT_NAMES, sizeof HALT_NAMES / sizeof *HALT_NAMES, halt);
}

const char *paxos_trace_name(uint32_t kind)
{
    return name_in(TRACE_NAMES, sizeof TRACE_NAMES / sizeof *TRACE_NAMES, kind);
}

bool paxos_halt_is_stale(uint32_t halt)
{
    return halt == PAXOS_HALT_AMNESIA || halt == PAXOS_HALT_CLONE ||
           halt == PAXOS_HALT_REPLACED;
}
