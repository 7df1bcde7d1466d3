/*
 * arguments.h - the parts that a client's request and a step of its transaction have in common:
 * the operation's word, key and operand, and the map of options (protocol/api/options.h).
 *
 * Thread: any.
 */
#ifndef CONSENS_PROTOCOL_WIRE_ARGUMENTS_H
#define CONSENS_PROTOCOL_WIRE_ARGUMENTS_H

#include "protocol/api/options.h"
#include "protocol/wire/reader.h"
#include "protocol/wire/writer.h"

/* The number of array elements for the word, the key and the operand. */
static inline uint32_t arguments_count(uint32_t operation)
{
    uint32_t takes = op_row_of(operation)->takes;
    bool has_operand = (takes & (TAKES_VALUE | TAKES_AMOUNT | TAKES_BRANCHES)) != 0;
    return 1U + ((takes & TAKES_KEY) != 0 ? 1U : 0U) + (has_operand ? 1U : 0U);
}

/* Appends those elements. */
void arguments_pack(struct cs_buffer *out, const struct command *command);

/* Adds the options that the request has, starting with the option `first`. */
void arguments_put_options(struct writer_map *map,
                           const struct request *request,
                           enum option_id first);
/* Reads an option's value without checking its range. The reader fails at another form. */
struct option_value arguments_take_option(struct reader *reader, enum option_id id);

#endif
