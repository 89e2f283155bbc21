#include "io/real/loop/tcp_health.h"

#include <linux/tcp.h> /* glibc's struct tcp_info ends before tcpi_snd_wnd */
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>

void tcp_health_keep_alive(struct io *io, io_socket socket)
{
    const int seconds = IO_KEEPALIVE_MS / 1000, on = 1;
    bool is_set = setsockopt(socket, IPPROTO_TCP, TCP_KEEPIDLE, &seconds, sizeof seconds) == 0 &&
                  setsockopt(socket, IPPROTO_TCP, TCP_KEEPINTVL, &seconds, sizeof seconds) == 0 &&
                  setsockopt(socket, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on) == 0;
    MAYBE(is_set); /* otherwise the request timeout ends the wait */
}

static int64_t tcp_health_estimate_ms(const struct tcp_info *info)
{
    return ((int64_t)info->tcpi_rtt + 4 * (int64_t)info->tcpi_rttvar) / 1000;
}

/* What the kernel would estimate from the shortest round trip alone (RFC 6298, 2.2). */
static int64_t tcp_health_least_estimate_ms(const struct tcp_info *info)
{
    return 3 * (int64_t)info->tcpi_min_rtt / 1000;
}

/* A handshake that waited for the end of an outage counts as a round trip of seconds. It dominates the estimate and the
 * retransmission timeout for the first dozens of segments, which is a minute on an idle link. */
static bool tcp_health_is_inflated(const struct tcp_info *info)
{
    enum { FIRST_SEGMENTS = 32, EXCESS_MS = 500 };
    return info->tcpi_data_segs_out < FIRST_SEGMENTS &&
           tcp_health_estimate_ms(info) > tcp_health_least_estimate_ms(info) + EXCESS_MS;
}

struct io_socket_health tcp_health_read(struct io *io, io_socket socket)
{
    struct tcp_info info = {0};
    socklen_t length = sizeof info;
    if (getsockopt(socket, IPPROTO_TCP, TCP_INFO, &info, &length) != 0)
        return (struct io_socket_health){0};
    /* A peer that does not read closes its window. It may then drop what is retransmitted, and it limits the rate of
     * its replies to window probes (tcp_invalid_ratelimit), so only a second unacknowledged probe means something. */
    bool is_unacknowledged =
        info.tcpi_snd_wnd == 0 ? info.tcpi_probes > 1 : info.tcpi_probes > 0 || info.tcpi_retransmits > 0;
    struct io_socket_health health = {.is_unacknowledged = is_unacknowledged,
                                      .last_ack_ms = info.tcpi_last_ack_recv,
                                      .round_trip_ms = tcp_health_estimate_ms(&info)};
    if (tcp_health_is_inflated(&info)) { /* the first retransmission would come too late as well */
        health.is_unacknowledged |= info.tcpi_snd_wnd > 0 && (info.tcpi_unacked > 0 || info.tcpi_notsent_bytes > 0);
        health.round_trip_ms = tcp_health_least_estimate_ms(&info);
    }
    return health;
}

bool tcp_health_peer_has_closed(struct io *io, io_socket socket)
{
    struct pollfd state = {.fd = socket, .events = POLLRDHUP}; /* POLLERR and POLLHUP are always reported */
    return poll(&state, 1, 0) == 1;
}
