// Messages that share an allocation. ASan finds a chunk that is freed too early, or never.
#include "front/zmq/chunk.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <zmq.h>

enum { COUNT = 100 };

static void messages_keep_their_bytes_until_each_is_closed(void **state)
{
    (void)state;
    zmq_msg_t messages[COUNT];
    uint8_t bytes[CHUNK_BYTES];
    struct chunk *chunk = nullptr;
    for (size_t i = 0; i < COUNT; i++) {
        memset(bytes, (int)i, sizeof bytes);
        chunk_make_message(&chunk, view_of(bytes, 1 + i * i % CHUNK_BYTES), &messages[i]);
    }
    assert_ptr_equal((uint8_t *)zmq_msg_data(&messages[0]) + 1,
                     zmq_msg_data(&messages[1]));
    chunk_release(&chunk);
    assert_null(chunk);
    for (size_t step = 0; step < COUNT; step++) {
        size_t i = step * 7 % COUNT;
        memset(bytes, (int)i, sizeof bytes);
        assert_int_equal(zmq_msg_size(&messages[i]), 1 + i * i % CHUNK_BYTES);
        assert_memory_equal(zmq_msg_data(&messages[i]), bytes, 1 + i * i % CHUNK_BYTES);
        assert_int_equal(zmq_msg_close(&messages[i]), 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(messages_keep_their_bytes_until_each_is_closed),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
