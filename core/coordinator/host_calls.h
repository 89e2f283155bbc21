/* core/coordinator/host_calls.h -- the runtime's calls that a host only hands over to its pure machine.
 *
 * A host is a struct with the members `base` (struct coordinator_machine) and `machine`. HOST_CALLS(x, host) defines
 * x_host_clock and the others, which call x_clock and the others with the machine; HOST_KIND(x) names them in a struct
 * coordinator_kind. Left to the host: open, close, loaded, drain, replay_marker.
 */
#ifndef RINGMAIN_CORE_COORDINATOR_HOST_CALLS_H
#define RINGMAIN_CORE_COORDINATOR_HOST_CALLS_H

#include "core/coordinator/coordinator.h"

#define HOST_CALLS(x, host)                                                                                            \
    static enum err x##_host_replay(struct coordinator_machine *base, const struct machine_replay *record)             \
    {                                                                                                                  \
        return x##_replay(&CONTAINER_OF(base, struct host, base)->machine, record);                                    \
    }                                                                                                                  \
    static void x##_host_clock(struct coordinator_machine *base, int64_t now_ms, int64_t wall_ms)                      \
    {                                                                                                                  \
        x##_clock(&CONTAINER_OF(base, struct host, base)->machine, now_ms, wall_ms);                                   \
    }                                                                                                                  \
    static void x##_host_appended(struct coordinator_machine *base, struct machine_append *append)                     \
    {                                                                                                                  \
        x##_appended(&CONTAINER_OF(base, struct host, base)->machine, append);                                         \
    }                                                                                                                  \
    static void x##_host_tick(struct coordinator_machine *base)                                                        \
    {                                                                                                                  \
        x##_tick(&CONTAINER_OF(base, struct host, base)->machine);                                                     \
    }                                                                                                                  \
    static int64_t x##_host_next_deadline(const struct coordinator_machine *base)                                      \
    {                                                                                                                  \
        return x##_next_deadline(&CONTAINER_OF(base, const struct host, base)->machine);                               \
    }                                                                                                                  \
    static void x##_host_check(const struct coordinator_machine *base)                                                 \
    {                                                                                                                  \
        x##_check(&CONTAINER_OF(base, const struct host, base)->machine);                                              \
    }                                                                                                                  \
    static void x##_host_resign(struct coordinator_machine *base)                                                      \
    {                                                                                                                  \
        x##_resign(&CONTAINER_OF(base, struct host, base)->machine);                                                   \
    }

#define HOST_KIND(x)                                                                                                   \
    .replay = x##_host_replay, .clock = x##_host_clock, .appended = x##_host_appended, .tick = x##_host_tick,          \
    .next_deadline = x##_host_next_deadline, .resign = x##_host_resign, .check = x##_host_check

#endif
