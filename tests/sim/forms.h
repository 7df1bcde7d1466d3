/*
 * forms.h - requests on several keys and lists as bytes, for files that know operations of the
 * simulator: protocol/wire/branches.h has another struct of that name.
 *
 * Thread: any.
 */
#ifndef CONSENS_TESTS_SIM_FORMS_H
#define CONSENS_TESTS_SIM_FORMS_H

#include "engine/kv/kv.h"

/*
 * A txn: the put of `command`, with its condition and fence, and a put of the same value to another
 * key, or that key's deletion.
 */
void forms_pack_txn(struct cs_buffer *out,
                    const struct command *command,
                    struct cs_view other_key,
                    bool deletes_other);

/* A txn: the put of `command`, while no key begins with `prefix`. */
void forms_pack_seat(struct cs_buffer *out,
                     const struct command *command,
                     struct cs_view prefix);
/* The flags of a command. */
uint16_t forms_flags(bool keeps_life_and_owner);

/*
 * The oldest revision to watch from, or to read at. engine/kv/history/history.h has another struct
 * history.
 */
uint64_t forms_oldest_revision(const struct kv *kv, bool needs_old_values);

/* The next result of a txn. False: there is none. */
bool forms_take_result(struct cs_view *rest, struct response *out_response);
/* The next item of a list, or of a line of a watch. */
bool forms_take_change(struct cs_view *rest, struct kv_change *out_change);

#endif
