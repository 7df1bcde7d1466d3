#include "node/start/beginning.h"

#include "base/extremes.h"
#include "base/text.h"
#include "engine/kv/store/member_table.h"
#include "node/start/decision/reasons.h"

struct beginning_order beginning_order_of(const struct bootstrap_order *order,
                                          uint64_t wall_us)
{
    struct beginning_order options = {.word = "",
                                      .is_by_clock = order->kind != 0,
                                      .wall_us = wall_us};
    options.has_jump = text_parse_u64(view_of_text(order->jump), &options.jump);
    return options;
}

bool beginning_choose_jump(const struct settings *settings,
                           const struct beginning_order *order,
                           uint64_t revision,
                           uint64_t *out_jump,
                           struct error *out_error)
{
    *out_jump = order->jump;
    if (!order->has_jump &&
        (order->is_by_clock || !text_parse_u64(view_of_text(settings->jump), out_jump))) {
        *out_jump = ORIGIN_JUMP_BY_CLOCK;
        return origin_is_clock_set(order->wall_us) ||
               error_set(out_error, START_NO_CLOCK ". Nothing was changed");
    }
    const uint64_t jump_max = minus(ORIGIN_REVISION_MAX, revision);
    return *out_jump <= jump_max ||
           error_set(out_error,
                     "%s may be at most %llu for this %s, so that "
                     "revisions stay exact in JSON. Nothing was changed",
                     order->has_jump ? "--bump-revision" : "server/bump-revision",
                     (unsigned long long)jump_max, order->has_jump ? "backup" : "data");
}

void beginning_prepare(struct kv *kv,
                       struct snapshot_head *head,
                       const char *word,
                       struct origin_loss loss)
{
    kv_suspend(kv, origin_find_doubtful(loss));
    if (!loss.has_root_token) {
        kv_confirm_accounts(kv); // the backup may date from a suspension
    }
    kv_forget_members(kv);
    // The clock's jump follows when the cluster forms, so that all founders get the same state.
    kv_leave_cluster(kv, loss.jump == ORIGIN_JUMP_BY_CLOCK ? 0 : loss.jump, 0);
    if (loss.jump != ORIGIN_JUMP_BY_CLOCK) {
        kv_raise_level(kv, LEVEL_IMPORTS);
    }
    head->cluster_id = origin_of(head->digest, word, loss.jump);
    // Founders that suspend differently must stay apart. Release 0.11.0 has 0 or 1 here.
    head->cluster_id.low ^= 2u + kv_suspended(kv);
    head->revision = kv_revision(kv);
    head->state = kv_digest(kv);
    head->level = kv_level(kv);
}

struct paxos_id beginning_draw_id(const struct beginning_source *source,
                                  uint64_t wall_us,
                                  struct paxos_id random)
{
    const bool is_by_clock = source->jump == ORIGIN_JUMP_BY_CLOCK;
    if (!origin_is_one(source->origin)) {
        return origin_draw_empty(
            is_by_clock ? origin_next_revision(0, wall_us) : source->jump, random);
    }
    return origin_draw_successor(source->predecessor,
                                 origin_has_chosen_jump(source->origin) && !is_by_clock,
                                 wall_us, random);
}
