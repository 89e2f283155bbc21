/* core/group/consumer/assignor.h -- the server-side assignors of consumer groups: uniform and range.
 *
 * They give Kafka's result for the same input. Where Kafka's depends on the iteration order of a hash map, so does
 * ours (core/group/java_order.h); the order within one bucket may differ, which changes who gets a partition but not
 * the balance.
 *
 * Pure; any thread. Memory: the caller's arena.
 * Rules: Kafka 4.3's RangeAssignor, UniformHomogeneousAssignmentBuilder and UniformHeterogeneousAssignmentBuilder.
 */
#ifndef RINGMAIN_CORE_GROUP_CONSUMER_ASSIGNOR_H
#define RINGMAIN_CORE_GROUP_CONSUMER_ASSIGNOR_H

#include "io/base/arena.h"
#include "io/base/bytes.h"

enum assignor { ASSIGNOR_UNIFORM, ASSIGNOR_RANGE, ASSIGNOR_COUNT };
enum { ASSIGNOR_NOBODY = -1 };

struct assignment_topic {
    struct uuid id;
    int32_t partition_count;
    int32_t first; /* the index in `owners` of its partition 0 */
};

struct assignment_subscription {
    const int32_t *topics; /* ascending indexes into the input's topics */
    int32_t count;
};

struct assignment_member {
    struct slice id, instance_id;
    const struct assignment_subscription *subscription;
};

struct assignment_input {
    const struct assignment_topic *topics; /* with ascending `first`, and no gaps in `owners` */
    const struct assignment_member *members;
    int32_t topic_count, member_count, partition_count;
    bool is_homogeneous; /* all members have the same subscription, as Kafka defines it */
    int32_t *owners;     /* by partition: the index of a member. In: the previous target. Out: the new one */
};

const char *assignor_name(enum assignor assignor);
enum assignor assignor_named(struct slice name); /* ASSIGNOR_COUNT: unknown */
/* Every partition of a topic with subscribers gets one of them as its owner. False: no memory. */
bool assignor_run(enum assignor assignor, const struct assignment_input *input, struct arena *arena) MUST_CHECK;

/* ---- for the assignors ------------------------------------------------------------------------------------------- */

/* Members are known by their rank in an order, which is also what `owners` holds while an assignor runs. */
struct assignment_subscribers {
    int32_t *ranks; /* ascending */
    int32_t count;
};

/* By topic; `order` lists the members by rank. NULL: no memory. */
struct assignment_subscribers *assignor_list_subscribers(const struct assignment_input *input, const int32_t *order,
                                                         struct arena *arena);
bool assignor_uniform_homogeneous(const struct assignment_input *input, struct arena *arena) MUST_CHECK;
bool assignor_uniform_heterogeneous(const struct assignment_input *input, const int32_t *order,
                                    struct arena *arena) MUST_CHECK;

#endif
