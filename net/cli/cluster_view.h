/* net/cli/cluster_view.h -- what the `cluster` command knows of brokers and partitions.
 *
 * Asked with the usual APIs, so Apache's brokers answer as well. Core: the command line's one thread. Memory:
 * cli->arena.
 */
#ifndef RINGMAIN_NET_CLI_CLUSTER_VIEW_H
#define RINGMAIN_NET_CLI_CLUSTER_VIEW_H

#include "net/cli/cli.h"

enum cluster_state { CLUSTER_UP, CLUSTER_FENCED, CLUSTER_GONE /* replicas name it, and nobody knows it */ };

struct cluster_broker {
    int32_t id, port;
    struct slice host, rack;
    enum cluster_state state;
    int32_t replicas, leads;
    int64_t bytes;                  /* of its replicas; -1: it did not say */
    int64_t disk_bytes, free_bytes; /* of its data directories together; -1: unknown */
};

struct cluster_ids {
    const int32_t *items;
    int32_t count;
};

struct cluster_partition {
    struct slice topic;
    int32_t index, leader;
    struct cluster_ids replicas, isr;
    struct cluster_ids adding, removing; /* empty: it is not moving */
    int64_t bytes;                       /* of its largest replica */
};

struct cluster_view {
    struct cli *cli;
    struct slice id;
    int32_t controller;
    struct cluster_broker *brokers; /* by id */
    int32_t broker_count;
    struct cluster_partition *partitions; /* by topic and index */
    int32_t partition_count;
    int32_t quorum_leader, quorum_epoch; /* -1: not told */
    struct cluster_ids voters;
    struct describe_quorum_response quorum; /* of one partition, if there is a leader */
    bool is_whole;                          /* every broker that is up has told its sizes */
};

/* False: said why. A broker that is up and does not answer is said as well, and the view is not whole. */
bool cluster_look(struct cluster_view *view, struct cli *cli);
/* Without partitions and sizes: one broker is asked. */
bool cluster_look_at_quorum(struct cluster_view *view, struct cli *cli);
/* Only what moves: adding and removing of all partitions. */
bool cluster_look_at_moves(struct cluster_view *view);
struct cluster_broker *cluster_find_broker(const struct cluster_view *view, int32_t id); /* NULL: none */
struct cluster_partition *cluster_find_partition(const struct cluster_view *view, struct slice topic, int32_t index);
bool cluster_has(struct cluster_ids ids, int32_t id);
json_t *cluster_json_ids(struct cluster_ids ids);

#endif
