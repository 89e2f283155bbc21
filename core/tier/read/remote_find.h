/* core/tier/read/remote_find.h -- log_find() over both tiers: an offset by timestamp, or that of the largest one.
 *
 * Core:    the partition's shard. Memory: the struct is the caller's until done(), which is never called inside.
 * Errors:  those of log_find(); ERR_TIMEOUT if the store or the catalog has not answered in time; ERR_NOT_FOUND for a
 *          missing object; ERR_CANCELED if the partition is gone or the broker stops.
 */
#ifndef RINGMAIN_CORE_TIER_READ_REMOTE_FIND_H
#define RINGMAIN_CORE_TIER_READ_REMOTE_FIND_H

#include "core/partition/partition.h"

struct remote_find {
    void (*done)(struct remote_find *find);
    int64_t at, below;  /* as in struct log_find */
    int64_t timeout_ms; /* 0: remote.list.offsets.request.timeout.ms */

    enum err err;
    int64_t offset, timestamp; /* -1, -1: none */
    int32_t leader_epoch;

    struct log_find _search;
    struct remote_reader *_reader;
    struct remote_item *_range; /* that a job searches */
    struct log_ref *_pin;       /* while the local log is searched */
    struct list _link;          /* while it waits for the store */
    struct uuid _topic_id;
    int32_t _partition;
    int64_t _wanted_ms;      /* no older record is the answer; -1: not known yet */
    int64_t _next_offset;    /* no record below it is the answer */
    int64_t _indexed_offset; /* the time indexes below it have been used */
    int64_t _deadline_ns;
    bool _is_found;
};

/* The partition is online. Without remote records this is log_find(). */
void remote_find(struct partition *partition, struct remote_find *find);

#endif
