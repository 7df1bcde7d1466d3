#include "net/handshake/peer_tcp.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdatomic.h>
#include <sys/socket.h>

enum { OPTION_RTO_MIN_US = 45 }; // TCP_RTO_MIN_US, which older headers lack

// IPv6's smallest MTU, less the headers of IPv6 and TCP. TCP's options count against the segment.
static const int SEGMENT_BYTES = 1280 - 40 - 20;
// TCP waits this long beyond the round trip for an acknowledgement, instead of 200 ms. A lossy link
// then stalls for less time than an election takes. That matters, as its leader is seldom replaced.
static const int RTO_MIN_US = 8 * 1000;
// Linux refuses less than two ticks of its clock, and the slowest clock ticks every 10 ms.
static const int RTO_MIN_COARSE_US = 20 * 1000;

static atomic_bool tunes_dialers;
static thread_local bool is_binding;

static bool set_option(int descriptor, int option, int value)
{
    return setsockopt(descriptor, IPPROTO_TCP, option, &value, sizeof value) == 0;
}

/* Sockets other than TCP's refuse both options, and Linux before 6.15 refuses the second. */
static void tune(int descriptor)
{
    (void)set_option(descriptor, TCP_MAXSEG, SEGMENT_BYTES);
    if (!set_option(descriptor, OPTION_RTO_MIN_US, RTO_MIN_US)) {
        (void)set_option(descriptor, OPTION_RTO_MIN_US, RTO_MIN_COARSE_US);
    }
}

void peer_tcp_tune_dialers(void)
{
    atomic_store(&tunes_dialers, true);
}

void peer_tcp_begin_bind(void)
{
    is_binding = true;
}

void peer_tcp_end_bind(void)
{
    is_binding = false;
}

void peer_tcp_before_listen(int descriptor)
{
    if (is_binding) {
        tune(descriptor);
    }
}

void peer_tcp_before_connect(int descriptor)
{
    if (atomic_load(&tunes_dialers)) {
        tune(descriptor);
    }
}
