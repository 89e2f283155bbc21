/* Builds a Fetch request, like Kafka's FetchSessionHandler. A full request lists every partition that is ready. An
 * incremental one lists those whose position has changed, and those that the session must forget. */
#include "replication/follower/internal.h"

#include "core/partition/leader/stalled_disk.h"
#include "core/partition/repair.h"
#include "io/base/duration.h"

static bool is_same(const struct partition_position *a, const struct partition_position *b)
{
    return a->leader_epoch == b->leader_epoch && a->fetch_offset == b->fetch_offset &&
           a->last_fetched_epoch == b->last_fetched_epoch && a->log_start_offset == b->log_start_offset &&
           a->is_check == b->is_check;
}

typedef struct fetch_request_fetch_topic request_topic;
typedef struct fetch_request_fetch_partition request_partition;
typedef struct fetch_request_forgotten_topic forgotten_topic;

struct plan {
    struct leader *leader;
    struct arena *arena;
    request_partition *partitions; /* one block, taken from the front */
    int32_t *forgotten;
    int taken, forgotten_taken;
    const struct following *alone; /* the only partition to fetch; NULL: all that need not be fetched alone */
    bool is_ready;
    int64_t pause_until_ns;
};

static void plan_add(struct plan *plan, struct following *following, const struct partition_position *position)
{
    struct fetch_request *request = &plan->leader->request;
    request_partition *part = &plan->partitions[plan->taken++];
    request_topic *topic = request->topics.count > 0 ? &request->topics.items[request->topics.count - 1] : NULL;
    if (topic == NULL || !uuid_equal(topic->topic_id, following->topic_id)) {
        topic = &request->topics.items[request->topics.count++];
        wire_set_defaults(&fetch_request_fetch_topic_struct, topic);
        topic->topic_id = following->topic_id;
        topic->topic = slice_from_string(following->partition->topic);
        topic->partitions.items = part;
    }
    topic->partitions.count++;
    *part = (request_partition){.partition = following->index,
                                .current_leader_epoch = position->leader_epoch,
                                .fetch_offset = position->fetch_offset,
                                .last_fetched_epoch = position->last_fetched_epoch,
                                .log_start_offset = position->log_start_offset,
                                .partition_max_bytes = backlog_fetch_size_of(following),
                                .high_watermark = INT64_MAX};
    following->sent = *position;
}

static void plan_forget(struct plan *plan, const struct following *following)
{
    struct fetch_request *request = &plan->leader->request;
    int32_t *index = &plan->forgotten[plan->forgotten_taken++];
    forgotten_topic *topic = request->forgotten_topics_data.count > 0
                                 ? &request->forgotten_topics_data.items[request->forgotten_topics_data.count - 1]
                                 : NULL;
    if (topic == NULL || !uuid_equal(topic->topic_id, following->topic_id)) {
        topic = &request->forgotten_topics_data.items[request->forgotten_topics_data.count++];
        wire_set_defaults(&fetch_request_forgotten_topic_struct, topic);
        topic->topic_id = following->topic_id;
        topic->partitions.items = index;
    }
    topic->partitions.count++;
    *index = following->index;
}

enum { RETRY_NS = 50000000 }; /* until a log that is being opened or flushed is checked again */

/* 0: the partition can be fetched now, at *position. */
static int64_t plan_delay_ns(const struct following *following, int64_t now_ns, struct partition_position *position)
{
    if (following->pause_until_ns > now_ns)
        return following->pause_until_ns - now_ns;
    int64_t wait_ns = partition_follow_wait_ns(following->partition);
    if (wait_ns == 0)
        wait_ns = partition_rejoin_wait_ns(following->partition);
    if (wait_ns > 0)
        return wait_ns;
    bool is_ready = partition_follow_position(following->partition, position) &&
                    repair_prepare_fetch(following->partition, position);
    return is_ready ? 0 : RETRY_NS;
}

static void plan_visit(struct plan *plan, struct following *following)
{
    int64_t now_ns = io_now_ns(plan->leader->fetchers->io);
    struct partition_position position;
    bool is_ready = following->partition != NULL && !following->is_busy;
    int64_t delay_ns = is_ready ? plan_delay_ns(following, now_ns, &position) : 0;
    if (delay_ns == 0 && following != plan->alone && (plan->alone != NULL || following->fetches_alone))
        delay_ns = 1; /* its turn comes with a later fetch, so this one must not wait */
    if (is_ready && (delay_ns > 0 || following_start_repair(following, &position))) {
        is_ready = false;
        if (now_ns + delay_ns < plan->pause_until_ns)
            plan->pause_until_ns = now_ns + delay_ns;
    }
    following->is_requested = is_ready;
    if (is_ready) {
        plan->is_ready = true;
        if (!following->in_session || !is_same(&position, &following->sent))
            plan_add(plan, following, &position);
    } else if (following->in_session) {
        plan_forget(plan, following);
    }
    following->in_session = is_ready;
    if (is_ready && !partition_follow_is_throttled(following->partition)) {
        list_remove(&following->link);
        list_push_back(&plan->leader->up_to_date, &following->link);
    }
}

/* The fetch must return when the first backoff of a partition ends. */
static int32_t plan_wait_ms(const struct plan *plan, int32_t most_ms)
{
    int64_t pause_ms = (plan->pause_until_ns - io_now_ns(plan->leader->fetchers->io)) / NS_PER_MS + 1;
    return pause_ms < most_ms ? (int32_t)pause_ms : most_ms;
}

/* A leader that gives no session serves the partitions in the order of each request. As in Kafka, those that got
 * records go to the end, so that a backlog starves no other partition. */
static void plan_order_full_request(struct leader *leader)
{
    struct list served;
    list_init(&served);
    list_splice(&leader->due, &leader->up_to_date);
    LIST_EACH (link, &leader->due) {
        if (CONTAINER_OF(link, struct following, link)->record_bytes == 0)
            continue;
        list_remove(link);
        list_push_back(&served, link);
    }
    list_splice(&leader->due, &served);
}

/* Every second fetch is for the other partitions. */
static struct following *plan_choose_alone(struct leader *leader)
{
    LIST_EACH_ENTRY (struct following, following, &leader->due, link) {
        if (leader->is_alone || !following->fetches_alone || following->partition == NULL || following->is_busy ||
            following->pause_until_ns > io_now_ns(leader->fetchers->io))
            continue;
        list_splice(&leader->due, &leader->up_to_date);
        return following;
    }
    return NULL;
}

int plan_fetch(struct leader *leader, int64_t *pause_until_ns)
{
    const struct broker_config *config = fetchers_image(leader->fetchers)->config;
    struct fetch_request *request = &leader->request;
    size_t count = 0;
    if (leader->session_epoch == 0)
        plan_order_full_request(leader);
    if (leader->is_backlog)
        backlog_order(leader);
    struct following *alone = plan_choose_alone(leader);
    leader->is_alone = alone != NULL;
    leader->extra_wait_ms = idle_fetch_extra_wait_ms(leader);
    LIST_EACH (link, &leader->due)
        count++;
    arena_reset(&leader->request_arena);
    WIRE_DEFAULTS(fetch_request_schema, request);
    struct plan plan = {.leader = leader, .arena = &leader->request_arena, .alone = alone, .pause_until_ns = INT64_MAX};
    plan.partitions = ARENA_ARRAY(plan.arena, request_partition, count + 1);
    plan.forgotten = ARENA_ARRAY(plan.arena, int32_t, count + 1);
    request->topics.items = ARENA_ARRAY(plan.arena, request_topic, count + 1);
    request->forgotten_topics_data.items = ARENA_ARRAY(plan.arena, forgotten_topic, count + 1);
    if (plan.partitions == NULL || plan.forgotten == NULL || request->topics.items == NULL ||
        request->forgotten_topics_data.items == NULL)
        return -1;
    LIST_EACH_ENTRY (struct following, following, &leader->due, link) {
        following->in_session = following->in_session && leader->session_epoch > 0;
        plan_visit(&plan, following);
    }
    if (alone != NULL) /* a response without memory sets it again */
        alone->fetches_alone = false;
    request->cluster_id = slice_from_string(leader->fetchers->options.cluster_id);
    request->replica_id = request->replica_state.replica_id = leader->fetchers->options.node_id;
    request->replica_state.replica_epoch = *leader->fetchers->options.broker_epoch;
    request->max_wait_ms = plan_wait_ms(&plan, slow_partitions_max_wait_ms(leader, config->replica_fetch_wait_max_ms));
    request->max_wait_ms += leader->extra_wait_ms;
    request->min_bytes = config->replica_fetch_min_bytes;
    request->max_bytes = config->replica_fetch_response_max_bytes;
    request->session_id = leader->session_id;
    request->session_epoch = leader->session_epoch;
    if (leader->is_backlog)
        backlog_adjust_request(leader);
    *pause_until_ns = plan.pause_until_ns;
    return plan.is_ready || !list_empty(&leader->up_to_date);
}
