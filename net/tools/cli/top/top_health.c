#include "net/tools/cli/top/top_health.h"

#include "io/base/duration.h"

enum { TOP_OVERDUE_MS = 900, TOP_RECHECK_MS = 200 };

int32_t top_quorum_leader(const struct top_sample *sample)
{
    double leader = top_value(sample, "ringmain_quorum_leader"); /* some versions print -1 as an unsigned number */
    return leader >= 0 && leader <= INT32_MAX ? (int32_t)leader : -1;
}

void top_health_note(struct top_health *health, const struct top_sample *sample)
{
    double offset = top_value(sample, "ringmain_quorum_committed_offset");
    if (!health->_has_sample || offset != health->_committed_offset)
        *health = (struct top_health){._has_sample = true,
                                      ._has_advanced = health->_has_sample,
                                      ._committed_offset = offset,
                                      ._changed_ns = sample->time_ns};
}

/* A node that is alone writes no no-op records. */
static bool top_is_alone(const struct top_sample *sample)
{
    double brokers = top_value(sample, "ringmain_active_brokers") + top_value(sample, "ringmain_fenced_brokers");
    return brokers == 0 || (brokers == 1 && top_value(sample, "ringmain_active_controller") > 0);
}

static int64_t top_health_stall_ms(const struct top_health *health, const struct top_sample *sample)
{
    return top_is_alone(sample) ? 0 : (sample->time_ns - health->_changed_ns) / NS_PER_MS;
}

int top_health_doubt_ms(const struct top_health *health, const struct top_sample *sample)
{
    int64_t stall_ms = top_health_stall_ms(health, sample);
    if (top_is_alone(sample) || top_quorum_leader(sample) < 0 || stall_ms >= TOP_STALL_MS)
        return 0;
    return !health->_has_advanced || stall_ms >= TOP_OVERDUE_MS ? TOP_RECHECK_MS : 0;
}

/* Such a node exports no metrics of its shards. */
static bool top_is_starting(const struct top_sample *sample)
{
    return top_build_info(sample).length > 0 && top_value(sample, "ringmain_loop_turns_total{shard=\"0\"}") == 0;
}

const char *top_health_problem(const struct top_health *health, const struct top_sample *sample)
{
    if (top_is_starting(sample))
        return "The node is starting, and does not report its activity yet. /ready on\n"
               "its metrics port says what it waits for.";
    if (top_value(sample, "ringmain_metadata_failed") > 0)
        return "A write to this node's metadata log has failed, so it has left the\n"
               "controller quorum. The cluster state that it reports is out of date.";
    if (top_quorum_leader(sample) < 0)
        return "There is no active controller: the controller quorum has no leader,\n"
               "or this node cannot reach it. The cluster state that it reports may be\n"
               "out of date. Run `ringmain cluster describe`.";
    if (top_health_stall_ms(health, sample) >= TOP_STALL_MS)
        return "The metadata log has stopped advancing: the controller quorum has\n"
               "lost its majority, or this node cannot reach the active controller. The\n"
               "cluster state may be out of date. Run `ringmain cluster describe`.";
    return NULL;
}
