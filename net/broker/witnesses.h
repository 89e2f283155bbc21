/* net/broker/witnesses.h -- has the cluster gone on without this broker?
 *
 * Heartbeats that get no answer do not tell: the controllers may be down, or their disks slow. So while they are late,
 * other brokers are asked again and again who is alive (Metadata), which they say from memory. This one is left out
 * while it is no majority together with those that name it.
 *
 * Core: control shard, but for witnesses_miss_us. Memory: that of core/coordinator/neighbours.h. Errors: who cannot be
 * asked names nobody.
 */
#ifndef RINGMAIN_NET_BROKER_WITNESSES_H
#define RINGMAIN_NET_BROKER_WITNESSES_H

#include "core/coordinator/neighbours.h"
#include "core/wire/messages.h"

#include <stdatomic.h>

struct control;

enum { WITNESSES_MAX = 4 };

struct witnesses {
    struct control *control;
    struct neighbours others;
    struct list _questions[WITNESSES_MAX]; /* alone: not on its way */
    struct metadata_request _request;
    struct io_timer _timer;
    int32_t _asked_count, _naming_count; /* of this round; none asked: heartbeats are in time */
    bool _is_stopped;
    _Atomic(bool) _is_left_out;
};

void witnesses_init(struct witnesses *witnesses, struct control *control);
void witnesses_hear(struct witnesses *witnesses);          /* a controller has answered a heartbeat */
bool witnesses_miss_us(const struct witnesses *witnesses); /* on any shard */
void witnesses_stop(struct witnesses *witnesses);

#endif
