/*
 * times.h - log time as the simulated world sees it, and what must hold of life times (K1, K2).
 *
 * Thread: any one at a time.
 */
#ifndef CONSENS_TESTS_SIM_TIMES_H
#define CONSENS_TESTS_SIM_TIMES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct node;
struct world;

struct log_moment { // an entry with this time was handed to a log for the first time
    uint64_t log_ms;
    uint64_t at; // point of the world's order
};

struct times {
    struct log_moment *moments; // both numbers rise
    size_t count;
    size_t capacity;
};

void times_reset(struct times *times);
void times_fini(struct times *times);
void times_note_time(struct world *world, uint64_t log_ms);

/* What is asked for only now is applied at this log time or later. */
uint64_t times_earliest_ms(const struct world *world);
/* No entry has a later time yet. */
uint64_t times_latest_ms(const struct world *world);
/* The point of the world's order before which no entry had this time; 0: none ever had. */
uint64_t times_point(const struct world *world, uint64_t log_ms);

/* True if the node lacks only slots that the leader has just proposed to let time pass. */
bool times_lacks_only_news(const struct world *world,
                           const struct node *leader,
                           const struct node *node);

/* After a node's turn: while a key has a TTL, an idle leader's log is less than a second old. */
void times_judge_turn(struct world *world, const struct node *node);

/*
 * At the end of a seed: no key is there whose owner is gone, nor, in the state of the leader, one
 * whose time has long passed.
 */
void times_judge(struct world *world, const struct node *node, bool is_leader);

#endif
