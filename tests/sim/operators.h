/*
 * operators.h - what people do to disks (operators.c), and old machines that still run
 * (doubles.c).
 *
 * Thread: any one at a time.
 */
#ifndef CONSENS_TESTS_SIM_OPERATORS_H
#define CONSENS_TESTS_SIM_OPERATORS_H

#include "engine/wal/wal.h"

struct image;
struct node;
struct world;

/* ---- operators.c: each says whether it was done ---- */
/* An empty disk in place of the node's. */
bool operators_wipe(struct world *world, struct node *node);
/*
 * An image of the disk is kept, or put back once it has gone on: without a trace, or all but the
 * superblock.
 */
bool operators_roll_back(struct world *world, struct node *node);
/* The directory is copied, file by file, as it is or as the image has it; the copy starts. */
bool operators_copy(struct world *world, struct node *node);
/* The newest file of the log is removed. */
bool operators_remove_log(struct world *world, struct node *node);
/* The superblock of the image is put beside the log. */
bool operators_mix(struct world *world, struct node *node);
/*
 * The start was refused. True: the superblock of the image is older than the snapshot, so that it
 * names files that are gone. An empty disk, which joins, takes the place of this one.
 */
bool operators_replace_mixed(struct world *world, struct node *node);
/* Two nodes are started with each other's disk. */
bool operators_exchange(struct world *world, struct node *node);
/* A start found the disk of another node, and ends. False: all is in place. */
bool operators_find_exchanged(struct world *world,
                              struct node *node,
                              const struct wal_recovery *recovery);
void operators_end_exchange(struct world *world);
/* Is there an image of its disk? Perhaps one is kept now. */
bool operators_has_image(struct world *world, struct node *node);
/* What is known of its disk is as `image` has it. */
void operators_take_image(struct world *world,
                          struct node *node,
                          const struct image *image);

/* ---- doubles.c ---- */
/*
 * A copy of the node's disk, of any age, runs as a second process; the next strikes give it the
 * seat's address, take that away, or end it.
 */
bool doubles_strike(struct world *world, struct node *node);
void doubles_end(struct world *world);
/* The process at a seat's address. */
struct node *doubles_at(struct world *world, uint32_t seat);

#endif
