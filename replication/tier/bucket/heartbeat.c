/* The heartbeat tells `ringmain tier restore` that this broker is running, which an idle cluster's backup does not. It
 * has its own timer, because a restore after a crash waits for two intervals. The rounds report a store that fails.
 * It also tells the broker's next process whether its cluster has been started from a copy of its files. */
#include "core/tier/catalog/record.h"
#include "replication/tier/bucket/internal.h"

/* For a while after an election, a high watermark can hide committed records. */
#define HEARTBEAT_CATCH_UP_NS (30 * NS_PER_SECOND)

static int64_t heartbeat_interval_ms(const struct bucket *bucket)
{
    int64_t interval_ms = bucket->image->config->ringmain_tier_backup_interval_ms;
    return MIN(interval_ms, BACKUP_HEARTBEAT_MAX_MS);
}

static enum err heartbeat_put(struct bucket *bucket, void (*done)(struct s3_request *request))
{
    struct bucket_heartbeat *heartbeat = &bucket->heartbeat;
    struct backup_heartbeat content = {.time_ms = io_wall_ms(bucket->node->io),
                                       .interval_ms = heartbeat_interval_ms(bucket),
                                       .has_stopped = heartbeat->has_stopped,
                                       .metadata_offset = metadata_applied_offset(bucket->node->metadata)};
    bool is_loaded = tiering_count_catalog_records(bucket->tiering, &content.catalog_record_count);
    MAYBE(!is_loaded); /* the count is a lower bound */
    char key[OBJECT_KEY_SIZE];
    backup_key_format(bucket->prefix, bucket->id, BACKUP_HEARTBEAT, bucket->node->id, key);
    ASSERT(bucket->is_owner && !bucket->is_read_only && !bucket->is_minority);
    s3_cancel(&heartbeat->request);
    heartbeat->request = (struct s3_request){.done = done, .priority = S3_PRIORITY_BACKGROUND, .retry_ms = 1};
    return s3_put(bucket->client, &heartbeat->request, key, backup_heartbeat_format(&content, heartbeat->text));
}

static void heartbeat_put_done(struct s3_request *request)
{
    MAYBE(request->err != ERR_OK); /* the next one follows anyway */
}

/* A request that is slow is left to finish, because otherwise none might ever arrive. */
static void heartbeat_fire(struct io_timer *timer)
{
    struct bucket *bucket = CONTAINER_OF(timer, struct bucket, heartbeat.timer);
    if (!bucket->is_owner)
        return;
    enum err err = s3_is_running(&bucket->heartbeat.request) ? ERR_OK : heartbeat_put(bucket, heartbeat_put_done);
    MAYBE(err != ERR_OK);
    err = bucket_timer_start(bucket, timer, heartbeat_interval_ms(bucket));
    MAYBE(err != ERR_OK); /* the next round starts it again */
}

/* True: the writer of the heartbeat may still be running. One of its requests may fail. A request of a process that has
 * crashed may arrive late, so it takes two changes, and a time after the first read, to show that another one runs. */
static bool heartbeat_watch(struct bucket *bucket, const struct backup_heartbeat *last)
{
    struct bucket_watch *watch = &bucket->heartbeat.watch;
    int64_t now_ns = io_now_ns(bucket->node->io);
    if (watch->changed_ns == 0)
        *watch = (struct bucket_watch){
            .began_ms = io_wall_ms(bucket->node->io), .changed_ns = now_ns, .time_ms = last->time_ms};
    if (last->time_ms != watch->time_ms) {
        watch->changed_ns = now_ns;
        watch->time_ms = last->time_ms;
        watch->has_other_writer = ++watch->change_count >= 2 && last->time_ms > watch->began_ms;
    }
    return !last->has_stopped && now_ns - watch->changed_ns < last->interval_ms * NS_PER_MS * 5 / 2;
}

static void heartbeat_conclude(struct bucket *bucket, enum bucket_doubt doubt)
{
    bucket->heartbeat.doubt = doubt;
    bucket_claim_confirm(bucket);
}

/* A broker's epoch is the offset of its registration, which follows all that its previous process has applied. A copy's
 * metadata log can outgrow the original's, but its catalog cannot while it uploads and deletes nothing. The heartbeat
 * of an older release has neither number, so uploads wait for the watch too. */
static void heartbeat_compare(struct bucket *bucket, const struct backup_heartbeat *last)
{
    struct bucket_heartbeat *heartbeat = &bucket->heartbeat;
    int64_t record_count, now_ns = io_now_ns(bucket->node->io);
    bool is_loaded = tiering_count_catalog_records(bucket->tiering, &record_count);
    bool is_behind =
        record_count < last->catalog_record_count || (heartbeat->doubt == BUCKET_DOUBT_CATALOG && !is_loaded);
    bool is_watched = heartbeat_watch(bucket, last);
    if (heartbeat->behind.since_ns == 0 || record_count != heartbeat->behind.record_count ||
        is_loaded != heartbeat->behind.is_loaded)
        heartbeat->behind = (struct bucket_behind){now_ns, record_count, is_loaded};
    bool is_stuck = is_behind && now_ns - heartbeat->behind.since_ns >= HEARTBEAT_CATCH_UP_NS;
    if (heartbeat->watch.has_other_writer)
        bucket_refuse_other_writer(bucket);
    else if (last->time_ms < quorum_discarded_ms(metadata_quorum(bucket->node->metadata)))
        bucket_refuse_other_history(bucket);
    else if (last->metadata_offset > heartbeat->first_epoch || (is_stuck && is_loaded))
        bucket_refuse_copy(bucket);
    else if (is_stuck)
        heartbeat_conclude(bucket, BUCKET_DOUBT_CATALOG);
    else if (is_behind || (is_watched && last->metadata_offset < 0))
        bucket_end_round(bucket, ERR_CANCELED, "");
    else
        heartbeat_conclude(bucket, is_watched ? BUCKET_DOUBT_HEARTBEAT : BUCKET_DOUBT_NONE);
}

static void heartbeat_check_done(struct s3_request *request)
{
    struct bucket *bucket = CONTAINER_OF(request, struct bucket, request);
    struct backup_heartbeat last;
    if (request->err != ERR_OK && request->err != ERR_NOT_FOUND && request->err != ERR_LIMIT)
        bucket_end_round(bucket, request->err, request->why);
    else if (request->err == ERR_OK && backup_heartbeat_parse(slice_of(bucket->owner_text, request->length), &last))
        heartbeat_compare(bucket, &last);
    else
        heartbeat_conclude(bucket, BUCKET_DOUBT_NONE);
}

void bucket_heartbeat_check(struct bucket *bucket)
{
    struct bucket_heartbeat *heartbeat = &bucket->heartbeat;
    char key[OBJECT_KEY_SIZE];
    if (heartbeat->has_begun) {
        bucket_claim_confirm(bucket);
        return;
    }
    if (heartbeat->first_epoch < 0)
        heartbeat->first_epoch = *bucket->broker_epoch;
    backup_key_format(bucket->prefix, bucket->id, BACKUP_HEARTBEAT, bucket->node->id, key);
    bucket->request.done = heartbeat_check_done;
    if (heartbeat->watch.has_other_writer) /* the original's restart must not give the bucket to its copy */
        bucket_refuse_other_writer(bucket);
    else if (heartbeat->first_epoch < 0)
        bucket_end_round(bucket, ERR_CANCELED, "");
    else if (s3_get_whole(bucket->client, &bucket->request, key, bucket->owner_text, sizeof bucket->owner_text) !=
             ERR_OK)
        bucket_end_round(bucket, ERR_NO_MEMORY, "");
}

void bucket_heartbeat_start(struct bucket *bucket)
{
    struct bucket_heartbeat *heartbeat = &bucket->heartbeat;
    heartbeat->has_begun = true;
    heartbeat->timer.fire = heartbeat_fire;
    if (!heartbeat->has_stopped && !io_timer_running(&heartbeat->timer))
        heartbeat_fire(&heartbeat->timer);
}

enum err bucket_heartbeat_stop(struct bucket *bucket, void (*done)(struct s3_request *request))
{
    bucket->heartbeat.has_stopped = true;
    io_timer_stop(bucket->node->io, &bucket->heartbeat.timer);
    return heartbeat_put(bucket, done);
}
