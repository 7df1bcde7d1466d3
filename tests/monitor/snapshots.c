/*
 * snapshots.c - logs that begin behind a snapshot: who is offered one instead of slots, and
 * what a node that needs one does (S6).
 */
#include "monitor/model.h"

void spec_snapshots_begin(struct monitor *monitor,
                          const struct paxos_recovered *recovered)
{
    monitor->snapshots = (struct model_snapshots){
        .cut = recovered->cut,
        .cut_chain = recovered->cut_chain,
    };
}

void spec_snapshots_receive(struct monitor *monitor)
{
    struct model_snapshots *snapshots = &monitor->snapshots;
    const struct paxos_event *event = monitor->step->event;
    if (event->type == PAXOS_EVENT_CUT) {
        snapshots->cut = event->cut;
        snapshots->cut_chain = event->cut_chain;
    } else if (event->type == PAXOS_EVENT_BEHIND) {
        snapshots->is_behind = event->is_behind;
    } else if (event->type == PAXOS_EVENT_PULL_FAILED) {
        snapshots->pull = (struct paxos_pull){0};
    }
}

void spec_snapshots_judge(struct monitor *monitor)
{
    struct model_snapshots *snapshots = &monitor->snapshots;
    const struct paxos_pull *pull = &monitor->step->effects->pull;
    const struct paxos_message *message = monitor->message;
    bool is_same =
        pull->slot == snapshots->pull.slot && pull->from == snapshots->pull.from;
    bool is_offered = message != NULL && message->type == PAXOS_OFFER &&
                      message->from == pull->from && message->offer.slot == pull->slot &&
                      snapshots->pull.slot == 0;
    cs_slot decided = monitor->step->view->decided;
    EXPECT(monitor, RULE_S6, pull->slot == 0 || is_same || is_offered,
           "needs a snapshot of slot %llu from n%u, which has not offered it",
           ull(pull->slot), pull->from);
    EXPECT(monitor, RULE_S6,
           pull->slot == 0 || pull->slot > decided || snapshots->is_behind,
           "needs a snapshot of slot %llu, and has decided %llu", ull(pull->slot),
           ull(decided));
    snapshots->pull = *pull;
}

void spec_snapshots_judge_offer(struct monitor *monitor, const struct sent *sent)
{
    const struct model_snapshots *snapshots = &monitor->snapshots;
    const struct paxos_message *message = sent->message;
    const struct paxos_message *asked = monitor->message;
    bool is_asked = asked != NULL && asked->type == PAXOS_FETCH &&
                    asked->from == message->to &&
                    ballot_equal(asked->ballot, message->ballot) &&
                    asked->fetch.first <= snapshots->cut;
    EXPECT(monitor, RULE_S6, is_asked,
           "offers n%u a snapshot, which did not ask for slots up to %llu", message->to,
           ull(snapshots->cut));
    EXPECT(monitor, RULE_S6,
           message->offer.slot == snapshots->cut &&
               chain_equal(message->offer.chain, snapshots->cut_chain),
           "offers a snapshot of slot %llu, its log begins after %llu, or another chain",
           ull(message->offer.slot), ull(snapshots->cut));
}

void spec_snapshots_judge_serve(struct monitor *monitor, cs_slot first)
{
    cs_slot start = slot_smaller(monitor->snapshots.cut, monitor->view.base);
    EXPECT(monitor, RULE_S6, first > start,
           "serves slots from %llu on, its log begins after %llu", ull(first),
           ull(start));
}
