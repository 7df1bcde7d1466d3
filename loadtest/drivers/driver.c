#include "loadtest/drivers/driver.h"

#include "base/hex.h"
#include "base/plain_files.h"
#include "base/text.h"

#include <stdio.h>

enum { VALUE_ID_DIGITS = 16 };

const char *driver_result_name(uint32_t result)
{
    static const char *const names[] = {"no_answer", "disconnected", "not_connected",
                                        "unavailable", "garbled"};
    if (result < CS_STATUS_COUNT) {
        return status_word((enum cs_status)result);
    }
    return result < DRIVER_RESULTS ? names[result - CS_STATUS_COUNT] : "unknown_result";
}

bool driver_result_is_success(uint32_t result)
{
    return result < CS_STATUS_COUNT &&
           (status_applied((enum cs_status)result) == CS_APPLIED_YES ||
            result == CS_NOT_FOUND || result == CS_NOT_MODIFIED ||
            result == CS_PRECONDITION);
}

bool driver_result_is_unknown(uint32_t result)
{
    return result >= CS_STATUS_COUNT
               ? result != DRIVER_NOT_SENT && result != DRIVER_UNAVAILABLE
               : status_applied((enum cs_status)result) == CS_APPLIED_UNKNOWN;
}

bool driver_result_is_refusal(uint32_t result)
{
    return !driver_result_is_success(result) && !driver_result_is_unknown(result) &&
           result != DRIVER_NOT_SENT;
}

bool driver_result_is_outage(uint32_t result)
{
    return result >= CS_STATUS_COUNT
               ? result != DRIVER_GARBLED
               : status_is_retryable((enum cs_status)result) && result != CS_DISK_FULL &&
                     result != CS_MEMORY_FULL && result != CS_QUOTA_EXCEEDED;
}

const char *driver_result_text(uint32_t result)
{
    switch (result) {
    case DRIVER_TIMED_OUT:
        return "no response within --timeout";
    case DRIVER_DISCONNECTED:
        return "the connection was closed";
    case DRIVER_NOT_SENT:
        return "no connection could be made";
    case DRIVER_UNAVAILABLE:
        return "the server is unavailable (503)";
    case DRIVER_GARBLED:
        return "the response does not fit the request";
    case CS_UNAUTHORIZED:
        return "the node needs a valid token; pass --token-file";
    default:
        return status_text((enum cs_status)result);
    }
}

void driver_set_cause(const struct driver_setup *setup,
                      uint32_t endpoint,
                      struct cs_view text)
{
    text_copy_printable(text, setup->causes[endpoint].text, DRIVER_CAUSE_BYTES);
}

void driver_set_cause_errno(const struct driver_setup *setup,
                            uint32_t endpoint,
                            int error)
{
    driver_set_cause(setup, endpoint, view_of_text(files_strerror(error).text));
}

void driver_write_value(uint8_t *to, uint64_t value, uint32_t value_bytes)
{
    static const char digits[] = "0123456789abcdef";
    memset(to, '.', value_bytes);
    for (uint32_t i = 0; i < VALUE_ID_DIGITS && i < value_bytes; i++) {
        to[i] = (uint8_t)digits[value >> (60 - 4 * i) & 15];
    }
}

uint64_t driver_read_value(struct cs_view bytes)
{
    uint64_t value = 0;
    if (bytes.bytes < VALUE_ID_DIGITS) {
        return DRIVER_NO_VALUE;
    }
    for (size_t i = 0; i < VALUE_ID_DIGITS; i++) {
        int digit = hex_digit_value(bytes.data[i]);
        if (digit < 0) {
            return DRIVER_NO_VALUE;
        }
        value = value << 4 | (uint64_t)digit;
    }
    // The padding is all dots if its first byte is a dot, and each byte equals the next.
    const uint8_t *padding = bytes.data + VALUE_ID_DIGITS;
    size_t count = bytes.bytes - VALUE_ID_DIGITS;
    bool is_padded =
        count == 0 || (padding[0] == '.' && memcmp(padding, padding + 1, count - 1) == 0);
    return is_padded ? value : DRIVER_NO_VALUE;
}

bool driver_resolve(const struct plan_endpoint *endpoint, struct address *out_address)
{
    char text[ADDRESS_NAMED_TEXT_BYTES];
    struct error ignored = {};
    (void)snprintf(text, sizeof text, "%s:%u", endpoint->host, (unsigned)endpoint->port);
    return address_parse("", text, out_address, &ignored);
}
