#include "replication/follower/internal.h"

#include "core/partition/context.h"
#include "core/partition/follower/last_batch.h"
#include "core/partition/follower/refetch.h"
#include "core/partition/repair.h"
#include "core/wire/error.h"
#include "io/base/backoff.h"
#include "io/base/duration.h"
#include "io/base/topic_partition.h"
#include "io/reactor/diag.h"

#include <stdio.h>

enum {
    RECONNECT_PAUSE_MAX_MS = 250, /* so that replication resumes soon after a link is repaired */
    NO_MEMORY_RETRIES = 5,        /* a short lack of memory ends within their backoffs */
    REPEATED_ERROR_MS = 10000,    /* shorter runs of errors are normal while a leader changes */
};

void fetch_memory_release(struct mem *mem, struct fetch_memory **used)
{
    struct fetch_memory *memory = *used;
    *used = NULL;
    if (memory == NULL || --memory->users > 0)
        return;
    arena_fini(&memory->arena);
    MEM_DELETE(mem, memory);
}

/* ---- partitions ------------------------------------------------------------------------------------------------- */

static bool key_equal(const void *value, const void *key)
{
    const struct following *following = value;
    const struct topic_partition *wanted = key;
    return following->index == wanted->partition && uuid_equal(following->topic_id, wanted->topic_id);
}

struct following *following_find(const struct fetchers *fetchers, struct uuid topic_id, int32_t index)
{
    struct topic_partition key = {topic_id, index};
    return map_find(&fetchers->followings, following_hash(topic_id, index), key_equal, &key);
}

static void free_following(struct following *following)
{
    struct fetchers *fetchers = following->leader->fetchers;
    struct topic_partition key = {following->topic_id, following->index};
    if (map_remove(&fetchers->followings, following_hash(key.topic_id, key.partition), key_equal, &key) == NULL)
        UNREACHABLE();
    list_remove(&following->link);
    MEM_DELETE(fetchers->mem, following);
}

static void leader_set_target(struct leader *leader)
{
    const struct image *image = fetchers_image(leader->fetchers);
    const struct image_broker *broker = image_broker_by_id(image, leader->id);
    const struct image_endpoint *endpoint = broker == NULL ? NULL : image_broker_endpoint(image, broker);
    if (endpoint == NULL)
        return;
    node_link_set_target(&leader->node, &(struct node_target){.node_id = broker->id,
                                                              .cluster_id = image->cluster_id,
                                                              .host = slice_from_string(endpoint->host),
                                                              .port = endpoint->port,
                                                              .security = (enum stream_security)endpoint->security});
    node_link_set_epoch(&leader->node, broker->epoch);
}

static void leader_backoff_done(struct io_timer *timer)
{
    leader_schedule(CONTAINER_OF(timer, struct leader, timer));
}

static void leader_send_fetch(struct io_hook *hook);

static void leader_free(struct leader *leader)
{
    struct fetchers *fetchers = leader->fetchers;
    list_remove(&leader->link);
    io_hook_stop(&leader->hook);
    io_timer_stop(fetchers->io, &leader->timer);
    list_splice(&leader->due, &leader->up_to_date);
    LIST_EACH (at, &leader->due)
        free_following(CONTAINER_OF(at, struct following, link));
    node_link_fini(&leader->node);
    arena_fini(&leader->request_arena);
    fetch_memory_release(fetchers->mem, &leader->memory);
    arena_fini(&leader->interrupt_arena);
    MEM_DELETE(fetchers->mem, leader);
}

/* Before each new leader is added, so that memory does not grow with the number of broker ids that were ever used. */
static void fetchers_free_departed(struct fetchers *fetchers)
{
    const struct image *image = fetchers_image(fetchers);
    LIST_EACH_ENTRY (struct leader, leader, &fetchers->leaders, link) {
        if (image != NULL && image_broker_by_id(image, leader->id) == NULL && !leader_has_partitions(leader) &&
            leader_is_idle(leader))
            leader_free(leader);
    }
}

struct leader *leader_of(struct fetchers *fetchers, int32_t id, bool is_backlog)
{
    LIST_EACH_ENTRY (struct leader, leader, &fetchers->leaders, link)
        if (leader->id == id && leader->is_backlog == is_backlog)
            return leader;
    fetchers_free_departed(fetchers);
    struct leader *leader = MEM_NEW(fetchers->mem, struct leader);
    if (leader == NULL)
        return NULL;
    leader->fetchers = fetchers;
    leader->id = id;
    leader->is_backlog = is_backlog;
    leader->timer.fire = leader_backoff_done;
    leader->hook.run = leader_send_fetch;
    list_init(&leader->due);
    list_init(&leader->up_to_date);
    list_init(&leader->queries);
    arena_init(&leader->request_arena, fetchers->mem, FETCHERS_ARENA_BYTES);
    arena_init(&leader->interrupt_arena, fetchers->mem, FETCHERS_ARENA_BYTES);
    node_link_init(&leader->node, fetchers->io);
    snprintf(leader->client_id, sizeof leader->client_id, "broker-%d-fetcher-%d", fetchers->options.node_id,
             io_shard(fetchers->io));
    leader->node.security = fetchers->options.security;
    leader->node.purpose = "replica-fetcher";
    leader->node.client_id = slice_from_string(leader->client_id);
    list_push_back(&fetchers->leaders, &leader->link);
    return leader;
}

static void following_schedule(struct following *following)
{
    list_remove(&following->link);
    list_push_back(&following->leader->due, &following->link);
    following->leader->has_new_partition |= following->leader->extra_wait_ms > 0; /* ends an idle fetch */
    leader_schedule(following->leader);
}

void following_assign(struct following *following, struct leader *leader)
{
    if (following->leader != NULL) {
        offset_query_cancel(following);
        following->leader->busy_count -= following->is_busy;
        leader->busy_count += following->is_busy;
        leader_schedule(following->leader);
    }
    following->leader = leader;
    following->in_session = following->is_requested = false;
    leader->has_new_partition = true;
    following_schedule(following);
}

static void fetchers_follow(struct fetchers *fetchers, struct partition *partition, int32_t id)
{
    struct following *following = following_find(fetchers, partition->topic_id, partition->index);
    bool keeps_leader = following != NULL && following->leader->id == id;
    bool is_backlog = keeps_leader ? following->leader->is_backlog : backlog_is_possible(fetchers, partition);
    struct leader *leader = leader_of(fetchers, id, is_backlog);
    if (leader == NULL) {
        partition->_context->must_retry = true;
        return;
    }
    if (following == NULL) {
        following = MEM_NEW(fetchers->mem, struct following);
        if (following == NULL ||
            !map_put(&fetchers->followings, following_hash(partition->topic_id, partition->index), following)) {
            if (following != NULL)
                MEM_DELETE(fetchers->mem, following);
            partition->_context->must_retry = true;
            return;
        }
        following->topic_id = partition->topic_id;
        following->index = partition->index;
        list_init(&following->link);
    }
    if (following->partition != partition || following->leader != leader ||
        following->leader_epoch != partition->leader_epoch) {
        following->pause_until_ns = following->pause_ms = 0;
        following->error = KAFKA_ERROR_NONE;
        leader->has_new_partition = true;
    }
    following->partition = partition;
    following->leader_epoch = partition->leader_epoch;
    if (following->leader == leader) {
        /* A DeleteRecords may be waiting for the next fetch. */
        leader->has_new_partition |= following->is_requested && !following->sent.is_check &&
                                     following->sent.log_start_offset < partition_durable_start(partition);
        following_schedule(following);
        return;
    }
    following->is_behind = leader->has_unknown_lag = is_backlog;
    following->joins_until_ns = 0;
    following_assign(following, leader);
}

void fetchers_role(struct fetchers *fetchers, struct partition *partition)
{
    const struct image_partition *image = partition->image;
    bool follows = partition->state == PARTITION_ONLINE && !partition->leads && image != NULL && image->leader >= 0 &&
                   image->leader != fetchers->options.node_id;
    if (fetchers->is_stopping)
        return;
    if (follows) {
        fetchers_follow(fetchers, partition, image->leader);
        return;
    }
    struct following *following = following_find(fetchers, partition->topic_id, partition->index);
    if (following == NULL)
        return;
    following->partition = NULL;
    following_schedule(following); /* the next fetch removes it from the session */
}

/* ---- responses -------------------------------------------------------------------------------------------------- */

/* Most errors mean that one of the two brokers has applied a metadata change a few milliseconds before the other.
 * acks=all waits meanwhile, so the backoff starts short. */
static void following_pause(struct following *following, int32_t limit_ms)
{
    enum { FIRST_MS = 4 };
    const struct fetchers *fetchers = following->leader->fetchers;
    int32_t most_ms = fetchers_image(fetchers)->config->replica_fetch_backoff_ms;
    most_ms = MIN(most_ms, limit_ms);
    following->pause_ms = (int32_t)backoff_next(following->pause_ms, FIRST_MS, most_ms);
    following->pause_until_ns = io_now_ns(fetchers->io) + following->pause_ms * NS_PER_MS;
}

static void following_begin(struct following *following)
{
    following->is_busy = true;
    following->busy_ns = io_now_ns(following->leader->fetchers->io);
    following->leader->busy_count++;
}

void following_done(struct following *following, bool pauses)
{
    struct leader *leader = following->leader;
    ASSERT(following->is_busy && leader->busy_count > 0);
    leader->busy_count--;
    leader->has_new_partition |= following->is_overdue;
    following->is_busy = following->is_overdue = false;
    fetch_memory_release(leader->fetchers->mem, &following->memory);
    if (pauses)
        following_pause(following, INT32_MAX);
    else
        following->pause_ms = 0;
    following_schedule(following);
}

/* A session reports each high watermark only once, so a response that was not fully applied requires a new session. */
static void leader_reset_session(struct leader *leader)
{
    leader->wants_session = true;
}

static void following_append_done(struct partition_follow *follow)
{
    struct following *following = CONTAINER_OF(follow, struct following, follow);
    if (follow->error == KAFKA_ERROR_CORRUPT_MESSAGE || follow->error == KAFKA_ERROR_INVALID_TXN_STATE ||
        follow->error == KAFKA_ERROR_OFFSET_OUT_OF_RANGE)
        DIAG(following->leader->fetchers->io, DIAG_WARN, "a replica cannot append the records from its leader",
             "topic=%s partition=%d leader=%d error=%s",
             following->partition != NULL ? following->partition->topic : "(deleted)", following->index,
             following->leader->id, kafka_error_name(follow->error));
    if (follow->error == KAFKA_ERROR_FENCED_LEADER_EPOCH)
        leader_reset_session(following->leader);
    if (following->partition != NULL && follow->error == KAFKA_ERROR_NONE &&
        partition_log_end(following->partition) > following->sent.fetch_offset)
        slow_partitions_note_append(following);
    if (following->partition != NULL && follow->error == KAFKA_ERROR_NONE)
        backlog_note_append(following);
    /* FENCED_LEADER_EPOCH: the response was for an earlier epoch, so the next fetch needs no backoff. */
    following_done(following, follow->error != KAFKA_ERROR_NONE && follow->error != KAFKA_ERROR_FENCED_LEADER_EPOCH);
}

bool following_start_repair(struct following *following, const struct partition_position *position)
{
    struct partition *partition = following->partition;
    int64_t offset =
        repair_is_supported(partition) ? repair_take_truncation(partition) : partition_follow_repair_offset(partition);
    if (offset < 0)
        return false;
    DIAG(following->leader->fetchers->io, DIAG_WARN, "truncating a corrupt replica to fetch it again from its leader",
         "topic=%s partition=%d offset=%lld leader=%d", partition->topic, partition->index, (long long)offset,
         following->leader->id);
    following_begin(following);
    following->follow = (struct partition_follow){
        .done = following_append_done, .leader_epoch = position->leader_epoch, .offset = offset};
    partition_follow_truncate(partition, &following->follow);
    return true;
}

static void following_note_error(struct following *following, int16_t error)
{
    struct io *io = following->leader->fetchers->io;
    if (error == KAFKA_ERROR_NONE || following->error == KAFKA_ERROR_NONE)
        following->failing_since_ns = io_recent_ns(io);
    following->error = error;
    if (error == KAFKA_ERROR_NONE || io_recent_ns(io) - following->failing_since_ns < REPEATED_ERROR_MS * NS_PER_MS)
        return;
    following->failing_since_ns = io_recent_ns(io);
    DIAG(io, DIAG_WARN, "a replica's fetches keep failing, so it does not catch up with its leader",
         "topic=%s partition=%d leader=%d offset=%lld error=%s", following->partition->topic, following->index,
         following->leader->id, (long long)following->sent.fetch_offset, kafka_error_name(error));
}

/* True: the response was only checked, and is done with. */
static bool following_check_response(struct following *following, const struct fetch_response_partition_data *data)
{
    const struct repair_response response = {.sent = &following->sent,
                                             .error = data->error_code,
                                             .diverges = data->diverging_epoch.epoch >= 0,
                                             .lacks_nothing = data->ringmain_lacks_nothing,
                                             .high_watermark = data->high_watermark,
                                             .log_start_offset = data->log_start_offset,
                                             .records = data->records.data};
    struct partition *partition = following->partition;
    bool is_usable;
    if (following->sent.is_check && following->sent.fetch_offset == last_batch_gap_offset(partition)) {
        is_usable = last_batch_compare(partition, &response);
        if (is_usable)
            leader_reset_session(following->leader);
    } else if (repair_take_response(partition, &response)) {
        following->is_behind = true;
        is_usable = refetch_take_response(partition, &following->sent, data->error_code, data->records.data);
    } else {
        return false;
    }
    following_done(following, !is_usable || data->error_code != KAFKA_ERROR_NONE);
    return true;
}

/* A leader that has lost the end of its log has a batch without records in its place. If this log ends inside that
 * batch, it keeps its records and takes only the remaining offsets. */
static void following_shorten_empty_batch(const struct following *following, struct slice records)
{
    struct batch_header header;
    int64_t offset = following->sent.fetch_offset;
    if (records.length < BATCH_HEADER_BYTES || get_i64(records.data) >= offset ||
        batch_read_header(records.data, records.length, &header) != ERR_OK || header.magic != BATCH_MAGIC ||
        header.size != BATCH_HEADER_BYTES || header.producer_id != BATCH_NO_PRODUCER_ID ||
        header.last_offset_delta < 0 || header.base_offset < offset - header.last_offset_delta)
        return;
    batch_make_empty((uint8_t *)(uintptr_t)records.data, offset, batch_last_offset(&header) + 1,
                     MAX(header.leader_epoch, following->sent.last_fetched_epoch), &header);
}

static void following_apply_response(struct following *following, const struct fetch_response_partition_data *data,
                                     int64_t response_bytes)
{
    struct partition *partition = following->partition;
    following_note_error(following, data->error_code);
    following->record_bytes = (int64_t)data->records.data.length;
    following_begin(following);
    following_schedule(following);
    if (following_check_response(following, data))
        return;
    if (data->error_code == KAFKA_ERROR_OFFSET_OUT_OF_RANGE) {
        truncate_out_of_range(following);
        return;
    }
    if (remote_restart_is_due(following, data)) {
        leader_reset_session(following->leader);
        remote_restart_start(following);
        return;
    }
    if (data->error_code != KAFKA_ERROR_NONE) {
        following_done(following, true);
        return;
    }
    if (following->leader->is_backlog)
        backlog_note_response(following, data->high_watermark);
    following->follow = (struct partition_follow){.done = following_append_done,
                                                  .leader_epoch = following->sent.leader_epoch,
                                                  .offset = following->sent.fetch_offset,
                                                  .records = data->records.data,
                                                  .high_watermark = data->high_watermark,
                                                  .log_start_offset = data->log_start_offset};
    if (data->diverging_epoch.epoch < 0) {
        following->memory = following->leader->memory;
        following->memory->users++;
        following->follow.is_background = backlog_is_background(following, response_bytes);
        following_shorten_empty_batch(following, data->records.data);
        partition_follow_append(partition, &following->follow);
        return;
    }
    leader_reset_session(following->leader);
    truncate_diverged(following, data->diverging_epoch.epoch, data->diverging_epoch.end_offset);
}

/* The session continues if the response belongs to it. */
static void leader_update_session(struct leader *leader, int16_t error, int32_t session_id)
{
    bool goes_on = error == KAFKA_ERROR_NONE && session_id != 0;
    leader->session_id = goes_on ? session_id : 0;
    leader->session_epoch = !goes_on ? 0 : leader->session_epoch == INT32_MAX ? 1 : leader->session_epoch + 1;
}

static void leader_pause_all(struct leader *leader, int32_t limit_ms)
{
    list_splice(&leader->due, &leader->up_to_date);
    LIST_EACH (link, &leader->due)
        following_pause(CONTAINER_OF(link, struct following, link), limit_ms);
}

/* A leader sends one batch whatever its size, and a response without memory does not show whose it was. If that
 * repeats, each partition is fetched alone until it succeeds once, so only those with such a batch fall behind. */
static void leader_isolate_partitions(struct leader *leader)
{
    leader->no_memory_count = 0;
    list_splice(&leader->due, &leader->up_to_date);
    LIST_EACH_ENTRY (struct following, following, &leader->due, link) {
        if (!following->is_requested || following->partition == NULL)
            continue;
        following->fetches_alone = true;
        following_pause(following, INT32_MAX);
        if (leader->is_alone)
            DIAG(leader->fetchers->io, DIAG_WARN,
                 "a replica lacks the memory for its next records; raise ringmain.memory.bytes",
                 "topic=%s partition=%d leader=%d offset=%lld", following->partition->topic, following->index,
                 leader->id, (long long)following->sent.fetch_offset);
    }
}

static int64_t response_record_bytes(const struct fetch_response *response, int64_t *largest_bytes)
{
    int64_t total_bytes = 0;
    for (int32_t t = 0; t < response->responses.count; t++) {
        const struct fetch_response_fetchable_topic_response *topic = &response->responses.items[t];
        for (int32_t i = 0; i < topic->partitions.count; i++) {
            int64_t bytes = (int64_t)topic->partitions.items[i].records.data.length;
            total_bytes += bytes;
            *largest_bytes = MAX(bytes, *largest_bytes);
        }
    }
    return total_bytes;
}

static void leader_fetch_done(struct node_call *call)
{
    struct leader *leader = CONTAINER_OF(call, struct leader, call);
    struct fetch_response response;
    leader->is_fetching = false;
    leader->response_ns = io_now_ns(leader->fetchers->io);
    leader->no_memory_count = call->err == ERR_NO_MEMORY ? leader->no_memory_count + 1 : 0;
    if (call->err != ERR_OK || peer_decode(&call->got, &response) != ERR_OK) {
        leader_update_session(leader, KAFKA_ERROR_UNKNOWN_SERVER_ERROR, 0);
        leader->round_trip_ns = 0;
        leader->size_doublings = 0; /* the response may have lacked memory */
        if (leader->is_backlog)
            backlog_note_failure(leader);
        if (leader->no_memory_count >= (leader->is_alone ? 1 : NO_MEMORY_RETRIES))
            leader_isolate_partitions(leader);
        else if (call->err != ERR_CANCELED) /* a new address is tried at once */
            leader_pause_all(leader, RECONNECT_PAUSE_MAX_MS);
        leader_schedule(leader);
        return;
    }
    if (leader->response_ns - leader->request_ns < leader->round_trip_ns)
        leader->round_trip_ns = leader->response_ns - leader->request_ns;
    leader_update_session(leader, response.error_code, leader->is_backlog ? 0 : response.session_id);
    if (response.error_code != KAFKA_ERROR_NONE && response.error_code != KAFKA_ERROR_FETCH_SESSION_ID_NOT_FOUND &&
        response.error_code != KAFKA_ERROR_INVALID_FETCH_SESSION_EPOCH)
        leader_pause_all(leader, INT32_MAX);
    int64_t largest_bytes = 0, total_bytes = response_record_bytes(&response, &largest_bytes);
    for (int32_t t = 0; t < response.responses.count && !leader->fetchers->is_stopping; t++) {
        const struct fetch_response_fetchable_topic_response *topic = &response.responses.items[t];
        for (int32_t i = 0; i < topic->partitions.count; i++) {
            const struct fetch_response_partition_data *data = &topic->partitions.items[i];
            struct following *following = following_find(leader->fetchers, topic->topic_id, data->partition_index);
            if (following != NULL && following->leader == leader && following->is_requested && !following->is_busy &&
                following->partition != NULL)
                following_apply_response(following, data, total_bytes);
            else /* its leader has changed, and its error would end every long poll of this session */
                leader_reset_session(leader);
        }
    }
    fetch_size_adjust(leader, total_bytes, largest_bytes);
    leader_schedule(leader);
}

/* ---- requests ---------------------------------------------------------------------------------------------------- */

/* A follower's versions follow from the cluster's metadata.version, not from what the leader could do. */
static int16_t fetch_version(const struct image *image)
{
    static const struct {
        int16_t level, version;
    } steps[] = {{27, 18}, {21, 17}, {19, 16}, {10, 15}, {9, 14}};
    const struct image_feature *feature = image_feature_named(image, "metadata.version");
    for (size_t i = 0; i < COUNT_OF(steps); i++)
        if (feature != NULL && feature->level >= steps[i].level)
            return steps[i].version;
    return 13;
}

static void leader_free_removed(struct leader *leader)
{
    LIST_EACH_ENTRY (struct following, following, &leader->due, link)
        if (following->partition == NULL && !following->is_busy && !following->in_session)
            free_following(following);
}

static void leader_interrupt_done(struct node_call *call)
{
    struct leader *leader = CONTAINER_OF(call, struct leader, interrupt);
    int64_t taken_ns = io_now_ns(leader->fetchers->io) - leader->interrupt_ns;
    if (call->err == ERR_OK && leader->round_trip_ns == 0)
        leader->round_trip_ns = taken_ns;
    leader->is_interrupting = false;
    leader_schedule(leader);
}

/* The fetch in flight may wait for replica.fetch.wait.max.ms, and the producers of a new partition would wait with it.
 * A Ringmain leader completes a follower's fetch as soon as another request follows it. Apache's leaders do not. */
static void leader_interrupt_fetch(struct leader *leader)
{
    enum { WITHOUT_FIELDS = 2 };
    static const struct api_versions_request hello;
    leader->has_new_partition = false;
    leader->is_interrupting = true;
    leader->interrupt_ns = io_now_ns(leader->fetchers->io);
    arena_reset(&leader->interrupt_arena);
    leader->interrupt = (struct node_call){.done = leader_interrupt_done,
                                           .api_key = API_VERSIONS,
                                           .version_max = WITHOUT_FIELDS,
                                           .timeout_ms = leader->call.timeout_ms,
                                           .request = &hello,
                                           .arena = &leader->interrupt_arena};
    node_link_request(&leader->node, &leader->interrupt);
}

static bool leader_prepare_memory(struct leader *leader)
{
    struct mem *mem = leader->fetchers->mem;
    if (leader->memory != NULL && leader->memory->users == 1) {
        arena_reset(&leader->memory->arena);
        return true;
    }
    fetch_memory_release(mem, &leader->memory);
    leader->memory = MEM_NEW(mem, struct fetch_memory);
    if (leader->memory == NULL)
        return false;
    leader->memory->users = 1;
    arena_init(&leader->memory->arena, mem, FETCHERS_ARENA_BYTES);
    return true;
}

static void leader_disconnect(struct leader *leader)
{
    if (node_link_is_up(&leader->node)) /* a failed link needs its target to log its recovery */
        node_link_cancel(&leader->node);
    fetch_memory_release(leader->fetchers->mem, &leader->memory);
    arena_reset(&leader->request_arena);
    leader->has_producers = false;
    leader->round_trip_ns = 0;
    leader->size_doublings = 0;
}

static void leader_send_fetch(struct io_hook *hook)
{
    struct leader *leader = CONTAINER_OF(hook, struct leader, hook);
    struct fetchers *fetchers = leader->fetchers;
    int64_t pause_until_ns = INT64_MAX;
    if (fetchers->is_stopping || fetchers_image(fetchers) == NULL)
        return;
    backlog_sort(leader);
    if (leader->is_backlog && !leader_has_partitions(leader) && !leader->is_fetching) {
        leader_disconnect(leader);
        return;
    }
    leader_set_target(leader);
    if (leader->is_fetching && leader->has_new_partition && !leader->is_interrupting)
        leader_interrupt_fetch(leader);
    if (leader->is_fetching || slow_partitions_delay_fetch(leader) || backlog_delay_fetch(leader))
        return;
    if (leader->wants_session)
        leader->session_epoch = 0;
    leader->has_new_partition = leader->wants_session = false;
    int ready = leader_prepare_memory(leader) ? plan_fetch(leader, &pause_until_ns) : -1;
    leader_free_removed(leader);
    if (leader->is_backlog && !leader_has_partitions(leader))
        leader_schedule(leader);
    if (ready < 0) {
        leader_update_session(leader, KAFKA_ERROR_UNKNOWN_SERVER_ERROR, 0);
        pause_until_ns = io_now_ns(fetchers->io) + 100 * NS_PER_MS;
    }
    if (ready <= 0) {
        if (leader->session_id != 0) /* the forgotten partitions were not sent */
            leader_update_session(leader, KAFKA_ERROR_UNKNOWN_SERVER_ERROR, 0);
        if (pause_until_ns != INT64_MAX && io_timer_start(fetchers->io, &leader->timer, pause_until_ns) != ERR_OK)
            MAYBE(false); /* the next image retries */
        return;
    }
    if (pause_until_ns != INT64_MAX && io_timer_start(fetchers->io, &leader->timer, pause_until_ns) != ERR_OK)
        MAYBE(false);
    /* Ahead of a fetch, an interrupt measures the round trip. TCP's own value would end at a proxy. */
    if (leader->round_trip_ns == 0 && !leader->is_interrupting && node_link_is_up(&leader->node))
        leader_interrupt_fetch(leader);
    leader->is_fetching = true;
    leader->has_unknown_lag = false;
    leader->request_ns = io_now_ns(fetchers->io);
    leader->call = (struct node_call){.done = leader_fetch_done,
                                      .api_key = API_FETCH,
                                      .version_min = 13,
                                      .version_max = fetch_version(fetchers_image(fetchers)),
                                      .timeout_ms = fetchers_image(fetchers)->config->replica_socket_timeout_ms,
                                      .extra_wait_ms = leader->extra_wait_ms,
                                      .request = &leader->request,
                                      .arena = &leader->memory->arena};
    node_link_request(&leader->node, &leader->call);
}

void leader_schedule(struct leader *leader)
{
    struct fetchers *fetchers = leader->fetchers;
    if (fetchers->is_stopping)
        io_at_turn_end(fetchers->io, &fetchers->hook);
    else
        io_at_turn_end(fetchers->io, &leader->hook);
}

/* ---- start and stop --------------------------------------------------------------------------------------------- */

bool leader_is_idle(const struct leader *leader)
{
    return !leader->is_fetching && !leader->is_interrupting && leader->busy_count == 0 && leader->query_count == 0 &&
           node_link_is_off(&leader->node);
}

static void fetchers_check_stopped(struct io_hook *hook)
{
    struct fetchers *fetchers = CONTAINER_OF(hook, struct fetchers, hook);
    if (!fetchers->is_stopping || fetchers->stopped == NULL)
        return;
    LIST_EACH (link, &fetchers->leaders)
        if (!leader_is_idle(CONTAINER_OF(link, struct leader, link)))
            return;
    void (*stopped)(void *) = fetchers->stopped;
    fetchers->stopped = NULL;
    stopped(fetchers->context);
}

static void leader_link_closed(struct node_link *node)
{
    leader_schedule(CONTAINER_OF(node, struct leader, node));
}

void fetchers_stop(struct fetchers *fetchers, void (*stopped)(void *context), void *context)
{
    ASSERT(!fetchers->is_stopping);
    fetchers->is_stopping = true;
    fetchers->stopped = stopped;
    fetchers->context = context;
    LIST_EACH_ENTRY (struct leader, leader, &fetchers->leaders, link) {
        io_timer_stop(fetchers->io, &leader->timer);
        node_link_close(&leader->node, leader_link_closed);
    }
    io_at_turn_end(fetchers->io, &fetchers->hook);
}

/* Checks only the first partitions of each leader; a simulation has no more than that. */
static void fetchers_check(const struct io_check *check)
{
    enum { CHECKED_MAX = 64 };
    const struct fetchers *fetchers = CONTAINER_OF(check, const struct fetchers, check);
    LIST_EACH (link, &fetchers->leaders) {
        int count = 0;
        LIST_EACH (at, &CONTAINER_OF(link, struct leader, link)->up_to_date) {
            const struct following *following = CONTAINER_OF(at, struct following, link);
            if (fetchers->is_stopping || count++ == CHECKED_MAX)
                break;
            ASSERT(following->in_session && following->partition != NULL && !following->is_busy);
            ASSERT(following->partition->state != PARTITION_ONLINE || following->sent.is_check ||
                   (following->sent.fetch_offset == partition_log_end(following->partition) &&
                    following->sent.log_start_offset == partition_durable_start(following->partition) &&
                    following->sent.leader_epoch == following->partition->leader_epoch));
        }
    }
}

enum err fetchers_open(struct io *io, const struct fetchers_options *options, struct fetchers **result)
{
    struct fetchers *fetchers = MEM_NEW(io_mem(io), struct fetchers);
    *result = fetchers;
    if (fetchers == NULL)
        return ERR_NO_MEMORY;
    fetchers->io = io;
    fetchers->mem = io_mem(io);
    fetchers->options = *options;
    fetchers->hook.run = fetchers_check_stopped;
    list_init(&fetchers->leaders);
    map_init(&fetchers->followings, fetchers->mem);
    fetchers->check.run = fetchers_check;
    io_check_start(io, &fetchers->check);
    return ERR_OK;
}

void fetchers_close(struct fetchers *fetchers)
{
    io_hook_stop(&fetchers->hook);
    io_check_stop(&fetchers->check);
    LIST_EACH (link, &fetchers->leaders)
        leader_free(CONTAINER_OF(link, struct leader, link));
    map_fini(&fetchers->followings);
    MEM_DELETE(fetchers->mem, fetchers);
}
