/* net/broker/quota_rate.h -- the two measures of quotas: a rate over a sliding window, and a token bucket.
 *
 * A rate is the sum of its last `count` samples, divided by the time that they span: count - 1 whole samples and the
 * part of the current one that has passed. Above the limit, the throttle time is how much longer that span would have
 * to be. So a client that was idle may use count - 1 samples' worth at once.
 *
 * Threads: any number of shards may use one rate at once. Each sample is one atomic word, which holds its sequence
 * number and its amount. A bucket belongs to one shard.
 * Kafka: Rate, SampledStat, TokenBucket, QuotaUtils.throttleTime.
 */
#ifndef RINGMAIN_NET_BROKER_QUOTA_RATE_H
#define RINGMAIN_NET_BROKER_QUOTA_RATE_H

#include <stdatomic.h>
#include <stdint.h>

struct quota_rate {
    int64_t origin_ns; /* where sample 0 begins */
    int64_t sample_ns;
    int32_t count;
    _Atomic(uint64_t) *samples; /* `count` of them, zero at first; the owner's memory */
};

void quota_rate_add(const struct quota_rate *rate, int64_t now_ns, uint64_t amount);
uint64_t quota_rate_sum(const struct quota_rate *rate, int64_t now_ns);
double quota_rate_span_seconds(const struct quota_rate *rate, int64_t now_ns);
/* For a window that holds `sum`, under a limit per second. 0: it is within the limit. */
int32_t quota_rate_throttle_ms(const struct quota_rate *rate, int64_t now_ns, uint64_t sum, double limit);

/* All zeros is a full bucket. It may be overdrawn. */
struct quota_bucket {
    double used;
    int64_t updated_ns;
};

/* Refills it with `limit` tokens per second, and returns the tokens that it holds. */
double quota_bucket_tokens(struct quota_bucket *bucket, int64_t now_ns, double limit, double capacity_seconds);
/* Until a bucket with these tokens is no longer overdrawn. */
int32_t quota_bucket_throttle_ms(double tokens, double limit);

#endif
