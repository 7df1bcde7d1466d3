#include "service/members/health_messages.h"

#include "base/check.h"
#include "paxos/member_health.h"

static const struct health_message WORDS[] = {
    [PAXOS_TROUBLE_NONE] = {"is down or has not caught up", "Check its status"},
    [PAXOS_TROUBLE_SMALL] = {"holds more data than its memory or disk limit allows",
                             "Raise its server/limits/memory or enlarge its volume"},
    [PAXOS_TROUBLE_FULL] = {"has a full disk", "Free space on its volume"},
    [PAXOS_TROUBLE_REPAIRING] = {"is repairing damaged data",
                                 "Wait until it is ready, and check its disk"},
    [PAXOS_TROUBLE_SNAPSHOT] = {"lags behind and waits for a snapshot",
                                "Check that its volume has space for the data, and wait "
                                "until it has caught up"},
    [PAXOS_TROUBLE_STOPPING] = {"is shutting down", "Start it again"},
    [PAXOS_TROUBLE_STUCK] = {"has stopped storing writes",
                             "Check its disk and its link to the leader"},
    [PAXOS_TROUBLE_LAGGING] = {"lags behind by several seconds",
                               "Wait until it has caught up, or check its disk and link"},
    [PAXOS_TROUBLE_ABSTAINS] = {"has an incomplete log",
                                "Wait until it has caught up, and check its disk"},
    [PAXOS_TROUBLE_STARTING] = {"is still starting", "Wait until it is ready"},
    [PAXOS_TROUBLE_DOWN] = {"is down or has not responded",
                            "Start it or check its network link"},
};

const struct health_message *health_message_of(uint32_t trouble)
{
    CHECK(trouble < sizeof WORDS / sizeof *WORDS);
    // The numbers have a gap, which a peer may send.
    return &WORDS[WORDS[trouble].state != NULL ? trouble : PAXOS_TROUBLE_NONE];
}
