/* A controller that compares the logs of topic t, and brokers 1 to 3 that respond to its queries from a table. */
#ifndef RINGMAIN_TESTS_UNIT_CORE_CONTROLLER_RECOVERY_FIXTURE_H
#define RINGMAIN_TESTS_UNIT_CORE_CONTROLLER_RECOVERY_FIXTURE_H

#include "core/controller/internal.h"
#include "core/controller/partition_change.h"
#include "core/controller/recovery.h"
#include "core/wire/error.h"
#include "tests/unit/core/controller/cluster.h"

#include <stdio.h>

enum { WAIT_MS = 10000, NO_MARKER = -1 };

/* A replica's log as a broker would report it. */
struct paper_log {
    int32_t last_epoch;
    int64_t end_offset;
    bool is_apache, is_silent;
    struct fetch_response_epoch_end_offset previous; /* the epoch before the last one */
    int64_t high_watermark;
    int64_t lost_count; /* of offsets after end_offset that it knows to have lost */
    int64_t start_offset;
};

static struct recovery recovery;
static struct paper_log logs[5]; /* by broker id */
static uint8_t lives;
static int request_count;

static inline const struct image_topic *topic_of(const struct cluster *cluster)
{
    return image_topic_by_name(cluster->image, SLICE_LITERAL("t"));
}

static inline void set_config(struct cluster *cluster, const char *key, const char *value)
{
    struct meta_record record;
    meta_record_init(&record, META_CONFIG);
    record.config.resource_type = CONFIG_RESOURCE_TOPIC;
    record.config.resource_name = SLICE_LITERAL("t");
    record.config.name = slice_from_string(key);
    record.config.value = slice_from_string(value);
    cluster_commit(cluster, &(struct meta_records){&record, 1, 1});
}

/* Topic t on brokers 1, 2 and 3, in leader epoch 1000. */
static inline int set_up(void **state)
{
    cluster_set_up(state);
    struct cluster *cluster = *state;
    struct controller controller = cluster_controller(cluster);
    struct create_topics_request_creatable_replica_assignment assignment = {.broker_ids = {(int32_t[]){1, 2, 3}, 3}};
    struct create_topics_request_creatable_topic topic = {
        .name = SLICE_LITERAL("t"), .num_partitions = -1, .replication_factor = -1, .assignments = {&assignment, 1}};
    struct create_topics_request request = {.topics = {&topic, 1}, .timeout_ms = 1000};
    struct create_topics_response response;
    assert_int_equal(controller_create_topics(&controller, &request, &response), ERR_OK);
    for (int i = 0; i < controller.records.count; i++)
        if (controller.records.items[i].type == META_PARTITION)
            controller.records.items[i].partition.leader_epoch = 1000;
    cluster_commit(cluster, &controller.records);
    set_config(cluster, "min.insync.replicas", "1");
    recovery_init(&recovery, cluster->mem);
    lives = 1;
    request_count = 0;
    return 0;
}

static inline int tear_down(void **state)
{
    recovery_clear(&recovery);
    return cluster_tear_down(state);
}

/* "leader isr elr last-known", and " unclean" after an unclean election. */
static inline const char *partition_text(const struct cluster *cluster)
{
    static char text[128];
    const struct image_partition *partition = &topic_of(cluster)->partitions[0];
    const int32_t *lists[] = {partition->isr, partition->elr, partition->last_known_elr};
    const int32_t counts[] = {partition->isr_count, partition->elr_count, partition->last_known_elr_count};
    int at = snprintf(text, sizeof text, "%d", partition->leader);
    for (int list = 0; list < 3; list++) {
        at += snprintf(text + at, sizeof text - (size_t)at, " %s", counts[list] == 0 ? "-" : "");
        for (int32_t i = 0; i < counts[list]; i++)
            at += snprintf(text + at, sizeof text - (size_t)at, "%d", lists[list][i]);
    }
    snprintf(text + at, sizeof text - (size_t)at, "%s", partition->leader_recovery_state == 1 ? " unclean" : "");
    return text;
}

static inline bool fence_expired(struct cluster *cluster)
{
    struct controller controller = cluster_controller(cluster);
    bool fenced;
    assert_int_equal(controller_fence_expired(&controller, &cluster->sessions, cluster->now_ms, &fenced), ERR_OK);
    cluster_commit(cluster, &controller.records);
    return fenced;
}

static inline void cut_power(struct cluster *cluster)
{
    cluster->now_ms += 9000;
    assert_true(fence_expired(cluster));
}

static inline void restart(struct cluster *cluster, int32_t id, int64_t marker, struct paper_log log)
{
    assert_int_equal(cluster_register(cluster, id, ++lives, marker), 0);
    cluster_heartbeat(cluster, id, false, false);
    logs[id] = log;
}

static inline void serve_query(struct cluster *cluster, int32_t id)
{
    const struct fetch_request *request = recovery_build_request(&recovery, id, cluster->now_ms, &cluster->arena);
    const struct fetch_request_fetch_partition *query = &request->topics.items[0].partitions.items[0];
    struct fetch_response_partition_data data = {.diverging_epoch.epoch = -1,
                                                 .high_watermark = logs[id].high_watermark,
                                                 .log_start_offset = logs[id].start_offset};
    struct fetch_response_fetchable_topic_response topic = {.topic_id = topic_of(cluster)->id,
                                                            .partitions = {&data, 1}};
    int32_t epoch = query->last_fetched_epoch;
    if (epoch == logs[id].last_epoch || (epoch == query->current_leader_epoch && !logs[id].is_apache))
        data.diverging_epoch = (struct fetch_response_epoch_end_offset){
            .epoch = epoch,
            .end_offset = logs[id].end_offset + (epoch == query->current_leader_epoch ? logs[id].lost_count : 0)};
    else if (epoch < logs[id].last_epoch && epoch >= logs[id].previous.epoch)
        data.diverging_epoch = logs[id].previous;
    else if (epoch < logs[id].last_epoch)
        data.diverging_epoch = (struct fetch_response_epoch_end_offset){.epoch = epoch, .end_offset = 0};
    else
        data.error_code = KAFKA_ERROR_OFFSET_OUT_OF_RANGE;
    request_count++;
    recovery_take_response(
        &recovery, id, logs[id].is_silent ? NULL : &(struct fetch_response){.responses = {&topic, 1}}, cluster->now_ms);
}

/* The controller's work after so much time. */
static inline const char *recover(struct cluster *cluster, int64_t after_ms)
{
    cluster->now_ms += after_ms;
    assert_int_equal(recovery_update(&recovery, cluster->image, cluster->now_ms), ERR_OK);
    for (int before = -1; before != request_count;) {
        before = request_count;
        for (int32_t id = 1; id <= 4; id++)
            if (recovery_has_queries(&recovery, id, cluster->now_ms))
                serve_query(cluster, id);
    }
    struct controller controller = cluster_controller(cluster);
    assert_int_equal(controller_recover_leaders(&controller, &recovery, cluster->now_ms, NULL), ERR_OK);
    if (controller.records.count > 0)
        cluster_commit(cluster, &controller.records);
    return partition_text(cluster);
}

#define LOG(epoch, end) ((struct paper_log){.last_epoch = (epoch), .end_offset = (end)})

#endif
