/*
 * client_response.h - packs and unpacks the responses of the client protocol
 * (config/docs/protocol.md). Unpacking does not trust its input.
 *
 * Thread: any.
 */
#ifndef CONSENS_PROTOCOL_WIRE_CLIENT_RESPONSE_H
#define CONSENS_PROTOCOL_WIRE_CLIENT_RESPONSE_H

#include "protocol/api/response.h"

/* Appends the header of a batch. Its responses follow. */
void response_pack_batch(struct cs_buffer *out, uint32_t response_count);
void response_pack(struct cs_buffer *out, const struct response *response);
/*
 * The same without a copy, for a list or an event. The buffer has RESPONSE_HEAD_BYTES of room, and
 * then the items, if any. Returns the offset at which the response begins.
 */
size_t response_pack_around(struct cs_buffer *items, const struct response *response);
/* Views point into `bytes`. False: the bytes are malformed. */
bool response_unpack(struct cs_view bytes, struct response *out_response);
/* Takes the first response off `rest`. False: none is left, or it is malformed. */
bool response_take(struct cs_view *rest, struct response *out_response);

/* Appends an item to the value of a list or of a watch event. */
void response_item_pack(struct cs_buffer *out, const struct response_item *item);
/* Takes the first item off `rest`. False: none is left, or it is malformed. */
bool response_item_take(struct cs_view *rest, struct response_item *out_item);
/* The length of the first key or owner above LIMIT_SHORT_KEY_BYTES in packed items; 0: none. */
size_t response_items_find_long_key(struct cs_view items);
/* Sets the error for a client that has not asked for long keys. */
void response_refuse_long_key(struct response *response, size_t key_bytes);

/* Appends a result to `results`, in the form that the state machine stores. */
void key_result_pack(struct cs_buffer *out, const struct key_result *result);
/* Takes the first stored or received result off `rest`. False: none is left, or it is malformed. */
bool key_result_take(struct cs_view *rest, struct key_result *out_result);

/*
 * Drops the items of a step's result, or the value and the owner that a get has read, and sets
 * has_more_items instead (J3).
 */
void key_result_drop_reads(struct key_result *result);

/* "deleted", "expired" or "owner". */
const char *change_reason_word(enum change_reason reason);

/* True if the node has dropped the result's items, or the value of a get in a transaction. */
static inline bool key_result_is_dropped(const struct key_result *result)
{
    return result->has_more_items && result->item_count == 0;
}

#endif
