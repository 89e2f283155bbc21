/* net/tools/cli/top/top_health.h -- what `ringmain top` concludes from a node's metrics about the controller quorum.
 *
 * A node may go on naming a leader that has hung or lost its majority. But the active controller of a cluster commits
 * a no-op record every 500 ms (metadata.max.idle.interval.ms), so a committed offset that stands still shows the same.
 *
 * Pure.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_TOP_TOP_HEALTH_H
#define RINGMAIN_NET_TOOLS_CLI_TOP_TOP_HEALTH_H

#include "net/tools/cli/top/top_sample.h"

enum { TOP_STALL_MS = 2000 };

struct top_health {
    bool _has_sample, _has_advanced;
    double _committed_offset;
    int64_t _changed_ns; /* when that offset was first seen */
};

int32_t top_quorum_leader(const struct top_sample *sample); /* -1: none */
/* Call it for every sample, before the following two. */
void top_health_note(struct top_health *health, const struct top_sample *sample);
/* If the log has not been seen to advance yet, or a no-op record is overdue, but that is no stall so far: how long to
 * wait before the next sample. Otherwise 0. */
int top_health_doubt_ms(const struct top_health *health, const struct top_sample *sample);
/* Sentences in lines of at most 71 columns; NULL: nothing is wrong. */
const char *top_health_problem(const struct top_health *health, const struct top_sample *sample);

#endif
