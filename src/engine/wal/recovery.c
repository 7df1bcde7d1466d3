/*
 * The recovery table. One block is in flight at a time, so anything that was written
 * after block k proves that k was durable. This distinguishes damage from a torn write,
 * which was never acknowledged.
 *
 * "Evidence" is a later segment, or a later valid block with a floor of at least k. A later block
 * alone proves nothing: with durability interval or none, several are in flight.
 *
 *   superblock  segments | block k: valid chained blank evidence floor
 *   other       any      | -                               another release wrote it
 *   unreadable  any      | -                               the disk failed
 *   absent      no       | -                               format
 *   absent      yes      | -                               amnesia: it once existed
 *   broken      any      | -                               amnesia
 *   valid       any      | not asked                       continue with the blocks
 *   valid       any      | yes  yes  any  any  any         accept
 *   valid       any      | yes  no   any  no   no          truncate: stale or misdirected
 *   valid       any      | yes  no   any  yes  any         damaged
 *   valid       any      | yes  no   any  no   yes         damaged
 *   valid       any      | no   any  no   no   no          truncate: torn
 *   valid       any      | no   any  yes  no   no          the end
 *   valid       any      | no   any  any  yes  any         damaged
 *   valid       any      | no   any  no   no   yes         damaged
 *   valid       any      | no   any  yes  no   yes         amnesia
 *
 * Damaged: the log continues after the damage (damage.c), and peers repair the lost slots. If no
 * later data records the node's promises, the start is refused and nothing changes. Amnesia: the
 * start is refused if the superblock is lost or the node has no peers. Otherwise the node becomes a
 * learner (stale.c).
 */
#include "engine/wal/recovery.h"

#include "base/check.h"

#include <stddef.h>

enum cell { ANY = 0, YES, NO };

struct row {
    enum superblock_status superblock;
    enum cell has_segments;
    enum cell asks_block;
    enum cell is_valid;
    enum cell is_chained;
    enum cell is_blank;
    enum cell has_evidence;
    enum cell is_below_floor;
    enum recovery_decision decision;
};

// clang-format off
static const struct row TABLE[] = {
    //                      segments asks valid chained blank evidence floor
    {SUPERBLOCK_OTHER,      ANY, ANY, ANY, ANY, ANY, ANY, ANY, RECOVERY_OTHER},
    {SUPERBLOCK_UNREADABLE, ANY, ANY, ANY, ANY, ANY, ANY, ANY, RECOVERY_UNREADABLE},
    {SUPERBLOCK_ABSENT,     NO,  ANY, ANY, ANY, ANY, ANY, ANY, RECOVERY_FORMAT},
    {SUPERBLOCK_ABSENT,     YES, ANY, ANY, ANY, ANY, ANY, ANY, RECOVERY_AMNESIA},
    {SUPERBLOCK_BROKEN,     ANY, ANY, ANY, ANY, ANY, ANY, ANY, RECOVERY_AMNESIA},
    {SUPERBLOCK_VALID,      ANY, NO,  ANY, ANY, ANY, ANY, ANY, RECOVERY_ACCEPT},
    {SUPERBLOCK_VALID,      ANY, YES, YES, YES, ANY, ANY, ANY, RECOVERY_ACCEPT},
    {SUPERBLOCK_VALID,      ANY, YES, YES, NO,  ANY, NO,  NO,  RECOVERY_TRUNCATE},
    {SUPERBLOCK_VALID,      ANY, YES, YES, NO,  ANY, YES, ANY, RECOVERY_DAMAGED},
    {SUPERBLOCK_VALID,      ANY, YES, YES, NO,  ANY, NO,  YES, RECOVERY_DAMAGED},
    {SUPERBLOCK_VALID,      ANY, YES, NO,  ANY, NO,  NO,  NO,  RECOVERY_TRUNCATE},
    {SUPERBLOCK_VALID,      ANY, YES, NO,  ANY, YES, NO,  NO,  RECOVERY_END},
    {SUPERBLOCK_VALID,      ANY, YES, NO,  ANY, ANY, YES, ANY, RECOVERY_DAMAGED},
    {SUPERBLOCK_VALID,      ANY, YES, NO,  ANY, NO,  NO,  YES, RECOVERY_DAMAGED},
    {SUPERBLOCK_VALID,      ANY, YES, NO,  ANY, YES, NO,  YES, RECOVERY_AMNESIA},
};
// clang-format on

enum { ROWS = sizeof TABLE / sizeof TABLE[0] };

static bool fits(enum cell cell, bool value)
{
    return cell == ANY || (cell == YES) == value;
}

static bool matches(const struct row *row, const struct recovery_observation *observation)
{
    return row->superblock == observation->superblock &&
           fits(row->has_segments, observation->has_segments) &&
           fits(row->asks_block, observation->asks_block) &&
           fits(row->is_valid, observation->is_valid) &&
           fits(row->is_chained, observation->is_chained) &&
           fits(row->is_blank, observation->is_blank) &&
           fits(row->has_evidence, observation->has_evidence) &&
           fits(row->is_below_floor, observation->is_below_floor);
}

enum recovery_decision recovery_decide(const struct recovery_observation *observation)
{
    size_t at = 0;
    while (at < ROWS && !matches(&TABLE[at], observation)) {
        at++;
    }
    CHECK(at < ROWS);
    return TABLE[at].decision;
}

int recovery_count_rows(const struct recovery_observation *observation)
{
    int count = 0;
    for (size_t i = 0; i < ROWS; i++) {
        count += matches(&TABLE[i], observation);
    }
    return count;
}
