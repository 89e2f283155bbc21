#include "net/tools/cli/group/lag_trend.h"

#include <string.h>

enum { TREND_WINDOW_MS = 60000, TREND_POINTS_LEAST = 3, TREND_POINT_MS = TREND_WINDOW_MS / (LAG_TREND_POINTS - 1) };
enum { TREND_SMALL_LAG = 10 }; /* so many records may arrive by chance between two commits */

static bool trend_has_lag(const struct lag_trend_partition *partition)
{
    return partition->lag > 1;
}

/* False: the offset was reset or the log truncated, so that the sums of the two samples are not comparable. */
static bool trend_follow(struct lag_trend_partition *partition, const struct lag_trend_partition *earlier,
                         int64_t earlier_ms, int64_t now_ms)
{
    bool has_committed = partition->offset != earlier->offset;
    partition->_commit_count = earlier->_commit_count + (has_committed && earlier->_commit_count < LAG_TREND_COMMITS);
    partition->_commits_after_ms[0] = earlier_ms;
    memcpy(partition->_commits_after_ms + has_committed, earlier->_commits_after_ms,
           (size_t)(LAG_TREND_COMMITS - has_committed) * sizeof earlier_ms);
    partition->_backlog_commits = earlier->_backlog_commits - (has_committed && earlier->_backlog_commits > 0);
    if (has_committed && (partition->lag - TREND_SMALL_LAG) / 2 > partition->offset - earlier->offset)
        partition->_backlog_commits = LAG_TREND_COMMITS;
    if (!has_committed && trend_has_lag(partition) && trend_has_lag(earlier))
        partition->waited_ms = earlier->waited_ms + now_ms - earlier_ms;
    return partition->offset >= earlier->offset && partition->offset + partition->lag >= earlier->offset + earlier->lag;
}

/* True: the sums of the two samples are comparable. */
static bool trend_follow_all(struct lag_trend *trend, const struct lag_trend *before)
{
    bool is_comparable = trend->partition_count == before->partition_count;
    for (int32_t i = 0, k = 0; i < trend->partition_count; i++) {
        struct lag_trend_partition *partition = &trend->partitions[i];
        while (k < before->partition_count && before->partitions[k].index < partition->index)
            k++;
        is_comparable &= k < before->partition_count && before->partitions[k].index == partition->index &&
                         trend_follow(partition, &before->partitions[k], before->time_ms, trend->time_ms);
    }
    return is_comparable;
}

/* The shortest time up to now in which one partition has committed so often. INT64_MAX: none has. */
static int64_t trend_time_of_commits(const struct lag_trend *trend, int count)
{
    int64_t shortest_ms = INT64_MAX;
    for (int32_t i = 0; i < trend->partition_count; i++) {
        const struct lag_trend_partition *partition = &trend->partitions[i];
        int64_t ms = trend->time_ms - partition->_commits_after_ms[count - 1];
        if (partition->_commit_count >= count && ms < shortest_ms)
            shortest_ms = ms;
    }
    return shortest_ms;
}

static void trend_find_stuck(struct lag_trend *trend)
{
    int64_t commits_ms = trend_time_of_commits(trend, LAG_TREND_COMMITS);
    for (int32_t i = 0; i < trend->partition_count; i++) {
        struct lag_trend_partition *partition = &trend->partitions[i];
        partition->is_stalled = partition->waited_ms >= LAG_TREND_ALONE_MS ||
                                (partition->waited_ms >= LAG_TREND_BESIDE_MS && partition->waited_ms >= commits_ms);
        trend->stalled_count += partition->is_stalled;
        partition->has_backlog = !partition->is_stalled && partition->_backlog_commits > 0 && trend_has_lag(partition);
        partition->is_stuck = partition->is_stalled && !partition->is_behind_transaction;
        trend->stuck_count += partition->is_stuck;
    }
}

static struct lag_trend_point trend_point_of(const struct lag_trend *trend)
{
    struct lag_trend_point point = {.time_ms = trend->time_ms};
    for (int32_t i = 0; i < trend->partition_count; i++) {
        point.offset += (double)trend->partitions[i].offset;
        point.end += (double)(trend->partitions[i].offset + trend->partitions[i].lag);
    }
    return point;
}

static void trend_keep_points(struct lag_trend *trend, const struct lag_trend *before)
{
    int count = before->_point_count;
    bool adds = count == 0 || before->time_ms - before->_points[count - 1].time_ms >= TREND_POINT_MS;
    int first = count + adds > LAG_TREND_POINTS;
    while (count + adds - first > TREND_POINTS_LEAST &&
           trend->time_ms - before->_points[first].time_ms > TREND_WINDOW_MS)
        first++;
    for (int i = first; i < count; i++)
        trend->_points[trend->_point_count++] = before->_points[i];
    if (adds)
        trend->_points[trend->_point_count++] = trend_point_of(before);
}

/* Less evidence is needed to withhold an estimate than to call a partition stalled. */
static bool trend_advances_everywhere(const struct lag_trend *trend)
{
    int64_t commits_ms = trend_time_of_commits(trend, LAG_TREND_COMMITS - 1);
    int64_t window_ms = trend->time_ms - trend->_points[0].time_ms;
    for (int32_t i = 0; i < trend->partition_count; i++)
        if (trend->partitions[i].waited_ms >= commits_ms || trend->partitions[i].waited_ms >= window_ms)
            return false;
    return trend->stalled_count == 0;
}

static void trend_estimate(struct lag_trend *trend)
{
    const struct lag_trend_point now = trend_point_of(trend), oldest = trend->_points[0];
    double seconds = (double)(now.time_ms - oldest.time_ms) / 1000, lag = now.end - now.offset;
    trend->has_rates = seconds > 0 && trend->partition_count > 0;
    if (!trend->has_rates)
        return;
    trend->consumed_rate = (now.offset - oldest.offset) / seconds;
    trend->produced_rate = (now.end - oldest.end) / seconds;
    if (lag <= 0)
        trend->catch_up_seconds = 0;
    else if (trend->consumed_rate > trend->produced_rate && trend_advances_everywhere(trend))
        trend->catch_up_seconds = lag / (trend->consumed_rate - trend->produced_rate);
}

void lag_trend_update(struct lag_trend *trend, const struct lag_trend *before)
{
    trend->catch_up_seconds = -1;
    if (before == NULL)
        return;
    bool is_comparable = trend_follow_all(trend, before);
    trend_find_stuck(trend);
    if (!is_comparable)
        return;
    trend_keep_points(trend, before);
    trend_estimate(trend);
}

void lag_trend_excuse(struct lag_trend *trend, uint64_t member)
{
    for (int32_t i = 0; i < trend->partition_count && trend->stuck_count > 0; i++)
        if (trend->partitions[i].is_stuck && trend->partitions[i].member == member) {
            trend->partitions[i].is_stuck = false;
            trend->stuck_count--;
        }
}
