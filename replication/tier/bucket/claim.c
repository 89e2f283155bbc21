/* Decides whether this broker may claim a prefix that has no owner object. Its settings may be mistyped.
 *
 *   each data shard: take samples of the listed segments --> some: GET their manifests until one exists
 *                                                        '-> none: compare the settings with the other brokers'
 *
 * A broker whose settings are not those of the majority may find the owner object in an old copy of the bucket, so it
 * also has to find the newest segment. */
#include "core/partition/context.h"
#include "core/partition/remote_log.h"
#include "core/shard/shard_data.h"
#include "replication/tier/bucket/internal.h"

enum {
    CLAIM_POLL_MS = 50,
    CLAIM_POLLS_MAX = 40,     /* then the owner object is read again */
    CLAIM_CATALOG_MS = 5000,  /* the age at which a shard's catalog may lack the first segments */
    CLAIM_ENTITLED_MS = 5000, /* the time in which an entitled broker normally writes the owner object */
    CLAIM_UNREAD_MS = 30000,  /* then a catalog that cannot be read is reported */
};

static void claim_sample(struct io_timer *timer);
static void claim_probe(struct bucket *bucket);

static void claim_begin(struct bucket *bucket)
{
    bucket->claim.poll_count = 0;
    bucket->claim.timer.fire = claim_sample;
    claim_sample(&bucket->claim.timer);
}

void bucket_claim_start(struct bucket *bucket)
{
    bucket->claim.has_owner = false;
    claim_begin(bucket);
}

void bucket_claim_confirm(struct bucket *bucket)
{
    bucket->claim.has_owner = true;
    if (bucket_location_may_claim(bucket->image, bucket->location))
        bucket_accept(bucket);
    else
        claim_begin(bucket);
}

/* ---- on a data shard ---- */

static void claim_add_sample(struct bucket *bucket, const struct catalog_log *log,
                             const struct catalog_segment *segment)
{
    struct bucket_claim *claim = &bucket->claim;
    struct object_name name = catalog_segment_name(log, segment);
    if (claim->key_count < BUCKET_SAMPLES_MAX &&
        object_key_format(bucket->prefix, &name, OBJECT_MANIFEST, claim->keys[claim->key_count]))
        claim->key_count++;
}

static void claim_add_newest_and_oldest(struct bucket *bucket, const struct catalog_log *log)
{
    int32_t first = 0, last = log->count - 1;
    while (last >= 0 && log->segments[last]->state != CATALOG_COPY_FINISHED)
        last--;
    while (first < last && log->segments[first]->state != CATALOG_COPY_FINISHED)
        first++;
    if (last < 0 || (bucket->claim.has_owner && log->segments[last]->started_ms < bucket->claim.newest_ms))
        return;
    if (bucket->claim.has_owner) { /* only the newest of all counts */
        bucket->claim.newest_ms = log->segments[last]->started_ms;
        bucket->claim.key_count = 0;
    }
    claim_add_sample(bucket, log, log->segments[last]);
    if (first < last && !bucket->claim.has_owner)
        claim_add_sample(bucket, log, log->segments[first]);
}

static void claim_sample_here(struct io_call *call)
{
    struct bucket *bucket = CONTAINER_OF(call, struct bucket, claim.call);
    const struct partition_context *context = shard_data_context(bucket->node->shards[bucket->claim.shard]);
    const struct remote_shard *remote = context->remote;
    int64_t oldest_ns = io_now_ns(call->io) - CLAIM_CATALOG_MS * NS_PER_MS;
    bucket->claim.is_complete &= remote->position_count > 0;
    for (int32_t i = 0; i < remote->position_count; i++)
        bucket->claim.is_complete &=
            remote->positions[i].current_ns >= 0 && remote->positions[i].current_ns > oldest_ns;
    MAP_EACH (i, &remote->catalog.logs) {
        const struct catalog_log *log = remote->catalog.logs.entries[i].value;
        const struct image_topic *topic = image_topic_by_id(context->image, log->key.topic_id);
        if (topic != NULL && topic->config.remote_storage_enable)
            claim_add_newest_and_oldest(bucket, log);
    }
    io_call_release(call);
}

/* ---- on the control shard ---- */

static void claim_without_segments(struct bucket *bucket)
{
    struct bucket_claim *claim = &bucket->claim;
    int64_t now_ns = io_now_ns(bucket->node->io);
    if (bucket_location_may_claim(bucket->image, bucket->location)) {
        bucket_put_owner(bucket);
        return;
    }
    if (claim->waiting_since_ns == 0)
        claim->waiting_since_ns = now_ns;
    if (now_ns - claim->waiting_since_ns < CLAIM_ENTITLED_MS * NS_PER_MS)
        bucket_end_round(bucket, ERR_CANCELED, "");
    else
        bucket_refuse_location(bucket,
                               "has no owner object, and other brokers have another bucket, prefix or endpoint");
}

static void claim_end_without_catalog(struct bucket *bucket)
{
    if (!bucket->is_due && io_now_ns(bucket->node->io) - bucket->claim.unread_since_ns >= CLAIM_UNREAD_MS * NS_PER_MS)
        bucket_end_round(bucket, ERR_TIMEOUT, "a partition of " CATALOG_TOPIC " cannot be read");
    else
        bucket_end_round(bucket, ERR_CANCELED, "");
}

static void claim_sample_done(struct io_call *call)
{
    struct bucket *bucket = CONTAINER_OF(call, struct bucket, claim.call);
    struct bucket_claim *claim = &bucket->claim;
    if (!bucket_call_end(bucket))
        return;
    if (++claim->shard < bucket->node->shard_count) {
        bucket_call_start(bucket, claim->shard, call);
        return;
    }
    if (claim->is_complete || claim->key_count > 0 || (claim->has_owner && bucket->is_owner))
        claim->unread_since_ns = 0;
    else if (claim->unread_since_ns == 0)
        claim->unread_since_ns = io_now_ns(bucket->node->io);
    if (claim->key_count > 0)
        claim_probe(bucket);
    else if (claim->has_owner && (claim->is_complete || bucket->is_owner))
        bucket_accept(bucket);
    else if (claim->is_complete)
        claim_without_segments(bucket);
    else if (bucket->is_due || ++claim->poll_count > CLAIM_POLLS_MAX ||
             bucket_timer_start(bucket, &claim->timer, CLAIM_POLL_MS) != ERR_OK)
        claim_end_without_catalog(bucket);
}

static void claim_sample(struct io_timer *timer)
{
    struct bucket *bucket = CONTAINER_OF(timer, struct bucket, claim.timer);
    struct bucket_claim *claim = &bucket->claim;
    claim->shard = claim->key_count = 0;
    claim->is_complete = true;
    claim->newest_ms = INT64_MIN;
    claim->call = (struct io_call){.run = claim_sample_here, .back = claim_sample_done};
    bucket_call_start(bucket, claim->shard, &claim->call);
}

static void claim_probe_done(struct s3_request *request)
{
    struct bucket *bucket = CONTAINER_OF(request, struct bucket, request);
    if (request->err == ERR_OK && bucket->claim.has_owner)
        bucket_accept(bucket);
    else if (request->err == ERR_OK)
        bucket_put_owner(bucket);
    else if (request->err != ERR_NOT_FOUND)
        bucket_end_round(bucket, request->err, request->why);
    else if (bucket->claim.key_count > 0)
        claim_probe(bucket);
    else if (bucket->claim.has_owner)
        bucket_refuse_location(bucket, "lacks the newest remote segment, and other brokers have other settings");
    else
        bucket_refuse_location(bucket, "has neither the owner object nor this cluster's remote segments");
}

static void claim_probe(struct bucket *bucket)
{
    const char *key = bucket->claim.keys[--bucket->claim.key_count];
    bucket->request.done = claim_probe_done;
    if (s3_get(bucket->client, &bucket->request, key, 0, bucket->owner_text, 1) != ERR_OK)
        bucket_end_round(bucket, ERR_NO_MEMORY, "");
}
