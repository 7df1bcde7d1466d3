#include "protocol/wire/traffic.h"

#include "protocol/api/response.h"

static _Atomic uint64_t refused_by_fronts;
static _Atomic uint64_t unknown_in_fronts;

/* Leaves out monitoring and administration, whose polls would hide an outage of few requests. */
static bool is_counted(uint32_t operation)
{
    return operation == TRAFFIC_UNREAD || op_is_step(operation) || operation == OP_HEAD ||
           operation == OP_TXN || op_takes(operation, TAKES_LEASE);
}

static bool is_unknown(enum cs_status status)
{
    return status_applied(status) == CS_APPLIED_UNKNOWN;
}

void traffic_count_failure(uint32_t operation, enum cs_status status)
{
    if (is_counted(operation)) {
        (*(is_unknown(status) ? &unknown_in_fronts : &refused_by_fronts))++;
    }
}

static void
add_operation(struct traffic_sum *sum, const struct traffic *traffic, uint32_t operation)
{
    uint64_t *served = operation == OP_TXN      ? &sum->transactions
                       : op_is_write(operation) ? &sum->writes
                                                : &sum->reads;
    for (enum cs_status status = CS_OK; status < CS_STATUS_COUNT; status++) {
        uint64_t *count = response_is_result(status) ? served
                          : is_unknown(status)       ? &sum->unknown
                                                     : &sum->refused;
        *count += traffic->answers[operation][status];
    }
    for (uint32_t i = 0; i <= TIMINGS_BOUNDS; i++) {
        sum->timings.counts[i] += traffic->timings[operation].counts[i];
    }
    sum->timings.sum_us += traffic->timings[operation].sum_us;
}

struct traffic_sum traffic_sum_of(const struct traffic *traffic)
{
    struct traffic_sum sum = {.refused = refused_by_fronts, .unknown = unknown_in_fronts};
    for (uint32_t operation = 0; operation < OP_NUMBERS; operation++) {
        if (is_counted(operation)) {
            add_operation(&sum, traffic, operation);
        }
    }
    return sum;
}
