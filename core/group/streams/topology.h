/* core/group/streams/topology.h -- the topology of a Kafka Streams application, and the tasks that follow from it.
 *
 * A topology consists of subtopologies. Each reads source topics and repartition topics, writes repartition topics, and
 * has a changelog topic for each of its state stores. Configuring it against an image gives the number of tasks of each
 * subtopology and the partition count of each internal (repartition or changelog) topic, or the reason why the
 * application cannot run yet.
 *
 * Core: pure. Memory: a topology owns an arena; configuring allocates nothing.
 * Rules: Kafka 4.3's InternalTopicManager, RepartitionTopics, CopartitionedTopicsEnforcer and ChangelogTopics.
 */
#ifndef RINGMAIN_CORE_GROUP_STREAMS_TOPOLOGY_H
#define RINGMAIN_CORE_GROUP_STREAMS_TOPOLOGY_H

#include "core/meta/image.h"
#include "core/wire/messages.h"

/* The status codes of a heartbeat response, and two of our own that are not sent. */
enum streams_status {
    STREAMS_INVALID_TOPOLOGY = -2,
    STREAMS_READY = -1,
    STREAMS_STALE_TOPOLOGY = 0,
    STREAMS_MISSING_SOURCE_TOPICS = 1,
    STREAMS_INCORRECTLY_PARTITIONED_TOPICS = 2,
    STREAMS_MISSING_INTERNAL_TOPICS = 3,
    STREAMS_SHUTDOWN_APPLICATION = 4,
    STREAMS_ASSIGNMENT_DELAYED = 5,
    STREAMS_MISSING_CLIENT_TAGS = 6, /* since version 1 */
};

enum {
    STREAMS_TASKS_MAX = 250000, /* an assignment of more does not fit into a batch of the default size */
    STREAMS_DETAIL_BYTES = 1024,
};

struct streams_topic {
    struct slice name;
    const struct streams_topic_info *internal; /* NULL: the application does not declare it as an internal topic */
    int32_t reader;                            /* the index of a subtopology, or -1 */
    int32_t fixed_count;                       /* of a repartition topic's partitions; 0: it is derived */
    bool is_source, is_repartition;
    /* Configured: */
    int32_t existing_count; /* 0: the topic does not exist */
    int32_t derived_count;  /* 0: not known */
};

struct streams_topology {
    struct streams_group_topology_value value; /* its subtopologies are sorted by id */
    struct streams_topic *topics;              /* sorted by name */
    int32_t topic_count;
    /* Configured: */
    enum streams_status status;
    char detail[STREAMS_DETAIL_BYTES]; /* unless it is ready */
    int32_t *task_counts;              /* by subtopology, if it is ready */
    struct java_key *_order;           /* in which Kafka visits the subtopologies */
    struct slice _bytes;               /* `value`, encoded */
    struct arena _arena;
};

/* Copies the topology. ERR_INVALID: `problem` says why it can never be configured. Otherwise only ERR_NO_MEMORY. */
enum err streams_topology_open(struct mem *mem, const struct streams_group_topology_value *value,
                               struct streams_topology **out, const char **problem) MUST_CHECK;
void streams_topology_close(struct streams_topology *topology); /* NULL is allowed */
/* Whether the two are the same apart from the order of their subtopologies. */
bool streams_topology_equal(const struct streams_topology *a, const struct streams_topology *b);

/* All topics that these subtopologies name, sorted. Without memory, arena->failed is set. */
struct slice *streams_topology_names(const struct streams_subtopology *subtopologies, int32_t subtopology_count,
                                     struct arena *arena, int32_t *count);

void streams_topology_configure(struct streams_topology *topology, const struct image *image);

int32_t streams_topology_find(const struct streams_topology *topology, struct slice subtopology_id);      /* or -1 */
struct streams_topic *streams_topology_topic(const struct streams_topology *topology, struct slice name); /* or NULL */
/* Whether the application reads it or keeps a changelog in it. */
bool streams_topic_is_required(const struct streams_topic *topic);
/* The number of partitions that an internal topic must have. */
int32_t streams_topic_expected_count(const struct streams_topic *topic);

#endif
