/*
 * brakes.c - a brake is a temporary rate limit that an operator puts on a caller who overloads the
 * cluster (`consens brake`). It must end no lease, prolong no lock, and always be removable.
 */
#include "engine/service/access/brakes.h"

#include "base/extremes.h"
#include "base/text.h"
#include "engine/kv/txn/renewal.h"
#include "engine/replica/inspect.h"
#include "engine/service/access/audit.h"

enum {
    REQUEST_CREDIT = 1000,        // so a rate per second is the credit per millisecond
    HEALTH_VALUE_BYTES_MAX = 256, // reading a larger value is no health check
};

static void log_brake(const struct brakes *brakes,
                      const char *event,
                      const struct brake *brake,
                      const char *field,
                      uint64_t number)
{
    struct cs_buffer line = {};
    text_append(&line, event);
    text_append(&line, " caller=");
    audit_quote(&line, view_of_text(brake->order.caller));
    audit_add_number(&line, "rate", brake->order.rate);
    audit_add_number(&line, field, number);
    audit_log_event(brakes->callbacks, &line);
}

static void end(struct brakes *brakes, struct brake *brake)
{
    log_brake(brakes, "event=brake_ends", brake, "refused", brake->refused_count);
    *brake = brakes->items[--brakes->count];
}

/* Replaces the caller's brake; an order of 0 seconds only removes it. False: the table is full. */
bool brakes_set(struct brakes *brakes, const struct brake_order *order)
{
    uint64_t now_ms = replica_now_ms(brakes->replica);
    for (uint32_t i = brakes->count; i-- > 0;) {
        if (strcmp(brakes->items[i].order.caller, order->caller) == 0) {
            end(brakes, &brakes->items[i]);
        }
    }
    if (order->seconds == 0 || brakes->count == BRAKES_MAX) {
        return order->seconds == 0;
    }
    struct brake *brake = &brakes->items[brakes->count++];
    *brake = (struct brake){.order = *order,
                            .until_ms = now_ms + order->seconds * 1000,
                            .credit = order->rate * REQUEST_CREDIT,
                            .credit_ms = now_ms};
    log_brake(brakes, "event=brake_begins", brake, "seconds", order->seconds);
    return true;
}

/* Ends the brakes whose time is up, so that a forgotten one does no lasting harm. */
void brakes_flush(struct brakes *brakes)
{
    for (uint32_t i = brakes->count; i-- > 0;) {
        if (replica_now_ms(brakes->replica) >= brakes->items[i].until_ms) {
            end(brakes, &brakes->items[i]);
        }
    }
}

/* A user's name may contain @, so the text is not split. */
static bool names_user(const char *caller, struct cs_view name, struct cs_view address)
{
    return view_is_text(name, caller) ||
           (view_begins_with(view_of_text(caller), name) && caller[name.bytes] == '@' &&
            view_is_text(address, caller + name.bytes + 1));
}

/* A brake names USER, ADDRESS or USER@ADDRESS. One on a user holds for its children too (U22). */
bool brake_matches(const struct brake *brake, struct cs_view name, struct cs_view address)
{
    const char *caller = brake->order.caller;
    const struct cs_view parent = user_parent_name(name);
    return view_is_text(address, caller) || names_user(caller, name, address) ||
           (parent.bytes > 0 && names_user(caller, parent, address));
}

/*
 * True if the write keeps a key or lease alive. Writing a key again does so too, but counts only
 * once a tenth of its TTL has passed, or any write with a TTL would escape the brake.
 */
static bool is_renewal(const struct replica *replica, const struct command *command)
{
    if (!kv_may_renew(&command->op)) {
        return false;
    }
    const struct kv_renewal renewal = kv_renewal_of(replica_state(replica), command);
    return kv_only_renews(replica_state(replica), command) ||
           (renewal.deadline_ms != UINT64_MAX &&
            renewal.deadline_ms <=
                replica_log_time_ms(replica) + renewal.ttl_ms / 10 * 9);
}

/*
 * etcdctl and kube-apiserver check health by reading a key that usually does not exist. A list of
 * members, which `endpoint health --cluster` needs, and a change of them begin with an empty list
 * of leases. A call's further requests pass too, so no read that may begin a txn belongs here.
 */
static bool is_etcd_probe(const struct replica *replica, const struct request *request)
{
    const struct operation *read = &request->command.op;
    struct kv_item item;
    if (read->number == OP_LEASES) {
        return read->lease == UINT64_MAX;
    }
    return read->number == OP_GET && request->past.revision == 0 &&
           (view_is_text(read->key, "health") ||
            view_is_text(read->key, "/registry/health")) &&
           (kv_get(replica_state(replica), read->key, &item) != CS_OK ||
            item.value.bytes <= HEALTH_VALUE_BYTES_MAX);
}

/* Logins, sessions, health checks and administration pass: renewals and operators need them. */
static bool is_exempt(const struct replica *replica, const struct request *request)
{
    uint32_t number = request->command.op.number;
    enum op_right right = op_row_of(number)->right;
    bool is_on_data = right == NEEDS_READ || right == NEEDS_WRITE ||
                      right == NEEDS_BRANCHES || number == OP_LEASE_GRANT ||
                      number == OP_LEASE || number == OP_LEASES;
    return !is_on_data || request->caller.is_sequel ||
           (request->is_etcd && is_etcd_probe(replica, request)) ||
           is_renewal(replica, &request->command) ||
           kv_only_releases(replica_state(replica), &request->command);
}

/* Charges the request to the token bucket of the strictest matching brake. False: refuse it. */
bool brakes_admit(struct brakes *brakes,
                  const struct identity *identity,
                  const struct request *request,
                  struct error *out_why)
{
    const uint64_t now_ms = replica_now_ms(brakes->replica);
    const struct caller_key key =
        callers_key_of(brakes->usage->callers, identity, &request->caller);
    const struct usage_row *row = usage_row_of(brakes->usage, identity);
    const struct cs_view shown = view_of(row->name, row->name_bytes); // cut and masked
    struct brake *brake = nullptr;                                    // the strictest
    for (struct brake *at = brakes->items; at < brakes->items + brakes->count; at++) {
        if (now_ms < at->until_ms &&
            (brake == nullptr || at->order.rate < brake->order.rate) &&
            (brake_matches(at, key.name, key.address) ||
             brake_matches(at, shown, key.address))) {
            brake = at;
        }
    }
    if (brake == nullptr || is_exempt(brakes->replica, request)) {
        return true;
    }
    const uint64_t rate = brake->order.rate;
    brake->credit = smaller(brake->credit + (now_ms - brake->credit_ms) * rate,
                            rate * REQUEST_CREDIT);
    brake->credit_ms = now_ms;
    if (brake->credit >= REQUEST_CREDIT) {
        brake->credit -= REQUEST_CREDIT;
        return true;
    }
    (void)limit_count_refusal(RESOURCE_BRAKES);
    brake->refused_count++;
    return error_set(
        out_why,
        "an administrator has limited this caller's requests to %llu a second, "
        "for another %llu s (consens brake). Nothing was applied; retry later",
        (unsigned long long)rate,
        (unsigned long long)(brake->until_ms - now_ms + 999) / 1000);
}
