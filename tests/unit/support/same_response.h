/*
 * same_response.h - compares responses as a client receives them.
 */
#ifndef CONSENS_TESTS_UNIT_SUPPORT_SAME_RESPONSE_H
#define CONSENS_TESTS_UNIT_SUPPORT_SAME_RESPONSE_H

#include "protocol/wire/client_response.h"

static inline bool responses_are_equal(const struct response *left,
                                       const struct response *right)
{
    struct cs_buffer packed[2] = {};
    response_pack(&packed[0], left);
    response_pack(&packed[1], right);
    bool are_equal =
        view_compare(view_of_buffer(&packed[0]), view_of_buffer(&packed[1])) == 0;
    buffer_fini(&packed[0]);
    buffer_fini(&packed[1]);
    return are_equal;
}

#endif
