/* net/tools/cli/group/lag_trend.h -- what successive samples say about a group in one topic: its rates, and the
 * partitions in which it is stuck.
 *
 * A partition waits while it has a lag and its offset stays the same. A lag of 1 does not count, because a consumer
 * that has read everything may stay before a transaction marker. The commit interval is not known, so a partition is
 * stalled when it has waited
 *
 *   - for LAG_TREND_BESIDE_MS, and another partition has committed LAG_TREND_COMMITS times meanwhile, or
 *   - for LAG_TREND_ALONE_MS, which exceeds the default commit intervals of consumers, Kafka Streams and Connect.
 *
 * A consumer may read one partition's backlog before the next. So a stalled partition is stuck only if its member has
 * no backlog elsewhere, which is a lag of more than two commits' worth after one of the last LAG_TREND_COMMITS commits.
 * A partition that waits for an open transaction is not stuck either.
 *
 * net/http/console/lag_history.js has the same rules, but knows no transactions. Pure. Memory: the caller's.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_GROUP_LAG_TREND_H
#define RINGMAIN_NET_TOOLS_CLI_GROUP_LAG_TREND_H

#include <stdbool.h>
#include <stdint.h>

enum { LAG_TREND_BESIDE_MS = 6000, LAG_TREND_ALONE_MS = 65000, LAG_TREND_COMMITS = 3, LAG_TREND_POINTS = 16 };

struct lag_trend_partition {
    int32_t index;
    int64_t offset, lag;
    uint64_t member;            /* identifies its consumer; 0: not known */
    bool is_behind_transaction; /* the offset is at the last stable offset, which is below the end */
    /* Set by lag_trend_update: */
    int64_t waited_ms;
    bool is_stalled, is_stuck, has_backlog;
    int _commit_count;
    int _backlog_commits;                         /* until it no longer counts as having a backlog */
    int64_t _commits_after_ms[LAG_TREND_COMMITS]; /* the times of the samples before its commits, newest first */
};

/* Zero-initialize, and set the first three. */
struct lag_trend {
    int64_t time_ms;
    struct lag_trend_partition *partitions; /* those whose lag is known, by ascending index */
    int32_t partition_count;
    /* Set by lag_trend_update: */
    int32_t stalled_count, stuck_count;
    bool has_rates;
    double consumed_rate, produced_rate; /* records per second, over a minute or three intervals if that is longer */
    double catch_up_seconds;             /* negative: the lag is not shrinking, or a partition does not advance */
    struct lag_trend_point {
        int64_t time_ms;
        double offset, end;
    } _points[LAG_TREND_POINTS]; /* sums of earlier samples, oldest first */
    int _point_count;
};

/* before: the previous sample, or NULL. Nothing points into it afterwards. */
void lag_trend_update(struct lag_trend *trend, const struct lag_trend *before);
/* Afterwards, for each member that has a backlog in any topic of the group. */
void lag_trend_excuse(struct lag_trend *trend, uint64_t member);

#endif
