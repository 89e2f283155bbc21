/* tests/sim/cluster/cluster_gray.h -- a topic and producers for episodes with a single fault in a healthy cluster.
 *
 * The producers behave like Java's: they wait 30 s for a response, and after a failure they back off for 100 ms and
 * take the metadata of the next broker. Each writes to its own partition, and each broker leads one partition. */
#ifndef RINGMAIN_TESTS_SIM_CLUSTER_CLUSTER_GRAY_H
#define RINGMAIN_TESTS_SIM_CLUSTER_CLUSTER_GRAY_H

#include "core/meta/image.h"
#include "tests/sim/cluster/cluster_world.h"

enum { GRAY_CONTROLLER_PORT = 9093, GRAY_STEP_MS = 20, GRAY_ALWAYS_PPM = 1000000 };

struct gray_producer {
    struct asker asker;
    int32_t partition, leader;
    int metadata_node;
    int acknowledged_count, failure_count;
    int64_t since_ns; /* the first attempt for the current record; 0: there is none */
    uint8_t bytes[BATCH_BYTES];
    struct produce_request_partition_produce_data data;
    struct produce_request_topic_produce_data topic;
    struct produce_request request;
};

struct cluster_gray {
    struct gray_producer producers[NODES_MAX];
    int pace_ms; /* the longest pause between two records */
    bool is_producing;
};

/* Unless it exists. With an empty `segment_ms`, it keeps the seed's short log.roll.ms. */
void gray_create_topic(struct cluster *cluster, const char *durability, const char *segment_ms);
/* At most once in a seed. The producers use acks=all, and have written for a while when it returns. */
void gray_begin(struct cluster *cluster, const char *durability);
/* Lets time pass. Unless limit_ms is 0, no record may wait longer than that. */
void gray_wait_ms(struct cluster *cluster, int ms, int limit_ms);
void gray_end(struct cluster *cluster, int limit_ms); /* waits for the last responses */

const struct image_topic *gray_topic(const struct cluster *cluster, int node); /* NULL: that node does not know it */
struct sim_disk_faults *gray_disk(struct cluster *cluster, int node);
int64_t gray_sum_partition_epochs(const struct cluster *cluster);
bool gray_has_default_lag_time(const struct cluster *cluster);

#endif
