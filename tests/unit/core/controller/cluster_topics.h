/* Topics in the cluster of cluster.h. */
#ifndef RINGMAIN_TESTS_UNIT_CORE_CONTROLLER_CLUSTER_TOPICS_H
#define RINGMAIN_TESTS_UNIT_CORE_CONTROLLER_CLUSTER_TOPICS_H

#include "tests/unit/core/controller/cluster.h"

#include <stdio.h>

static inline const struct image_topic *create(struct cluster *cluster, const char *name, const int32_t *replicas,
                                               int32_t count)
{
    struct controller controller = cluster_controller(cluster);
    struct create_topics_request_creatable_replica_assignment assignment = {
        .broker_ids = {(int32_t *)(uintptr_t)replicas, count}};
    struct create_topics_request_creatable_topic topic = {.name = slice_from_string(name),
                                                          .num_partitions = -1,
                                                          .replication_factor = -1,
                                                          .assignments = {&assignment, 1}};
    struct create_topics_request request = {.topics = {&topic, 1}, .timeout_ms = 1000};
    struct create_topics_response response;
    assert_int_equal(controller_create_topics(&controller, &request, &response), ERR_OK);
    assert_int_equal(response.topics.items[0].error_code, 0);
    cluster_commit(cluster, &controller.records);
    return image_topic_by_name(cluster->image, slice_from_string(name));
}

static inline const struct image_partition *first_partition(struct cluster *cluster, const char *name)
{
    return &image_topic_by_name(cluster->image, slice_from_string(name))->partitions[0];
}

/* "leader isr elr last-known", ids without blanks. */
static inline const char *told(struct cluster *cluster, const char *name)
{
    static char text[128];
    const struct image_partition *partition = first_partition(cluster, name);
    const int32_t *lists[] = {partition->isr, partition->elr, partition->last_known_elr};
    const int32_t counts[] = {partition->isr_count, partition->elr_count, partition->last_known_elr_count};
    int at = snprintf(text, sizeof text, "%d", partition->leader);
    for (int l = 0; l < 3; l++) {
        at += snprintf(text + at, sizeof text - (size_t)at, " %s", counts[l] == 0 ? "-" : "");
        for (int32_t i = 0; i < counts[l]; i++)
            at += snprintf(text + at, sizeof text - (size_t)at, "%d", lists[l][i]);
    }
    return text;
}

#endif
