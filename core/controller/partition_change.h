/* core/controller/partition_change.h -- what happens to one partition when its in-sync replicas, its assignment or the
 * brokers change: one record, or none.
 *
 * In this order: a reassignment that is complete ends; replicas that left a too small in-sync set stay eligible to lead
 * (KIP-966); a leader is elected; leader epoch, lists and recovery state follow. Everybody who reads the record counts
 * the epochs alike: +1 for the partition with each record, +1 for the leader whenever it names one.
 *
 * Pure. Memory: records point into the arena. Rules: Kafka's PartitionChangeBuilder and PartitionReassignmentReplicas.
 */
#ifndef RINGMAIN_CORE_CONTROLLER_PARTITION_CHANGE_H
#define RINGMAIN_CORE_CONTROLLER_PARTITION_CHANGE_H

#include "core/controller/controller.h"

struct id_list {
    int32_t *items;
    int32_t count;
};

enum election {
    ELECT_ANY,           /* the current leader, else the first eligible replica */
    ELECT_PREFERRED,     /* the preferred replica, else the current leader */
    ELECT_UNCLEAN,       /* any live replica if none is eligible; records may be lost */
    ELECT_UNCLEAN_ALONE, /* the same if only one replica is alive; among several, recovery.h compares the logs first */
};

struct partition_change {
    const struct image_topic *topic;
    int32_t index;
    enum election election;
    struct id_list replicas, isr, adding, removing, elr; /* the target state; initially the current one */
    int32_t gone;             /* a broker that counts as not alive whatever the image says; -1: none */
    int32_t alive;            /* one that counts as alive; -1: none */
    int32_t unclean_stop;     /* one that came back without what it had acknowledged; -1: none */
    bool has_lost_log;        /* unclean_stop is known to have another disk, or an older copy of its own */
    struct id_list also_gone; /* further brokers like `gone` */
    int32_t most_complete;    /* the replica to prefer, usually because of its log; -1: none */
    int8_t recovery_state;
    const struct uuid *directories; /* one for each replica that the partition has; NULL: those stay as they are */
};

/* False: no memory. */
bool partition_change_init(struct partition_change *change, struct controller *controller,
                           const struct image_topic *topic, int32_t index) MUST_CHECK;
/* Adds the record to controller->records. *record: that one, until the next is added; NULL: nothing changes. */
enum err partition_change_write(const struct partition_change *change, struct controller *controller,
                                const struct partition_change_record **record) MUST_CHECK;

/* Whether the broker's replica is in one of its online log directories, or is not assigned to any yet. */
bool controller_has_directory_of(const struct image_broker *broker, const struct image_partition *partition);
/* Whether the broker may lead or be in sync: it is registered, not fenced or stopping, and its directory is online. */
bool controller_is_acceptable(const struct image *image, const struct image_partition *partition, int32_t id);
/* Whether the broker's heartbeats say that the other brokers cannot replicate from it. */
bool controller_is_unreachable(const struct controller *controller, int32_t id);
/* Whether the broker should lead only if no other replica can: for that reason, or by struct controller_reach. */
bool controller_is_unreached(const struct controller *controller, int32_t id);
/* Whether the replica is in the ISR, the ELR or the last known ELR. Without a leader, these are the last known ISR. */
bool controller_was_in_sync(const struct image_partition *partition, int32_t id);
/* Whether a reassignment adds the replica, and it has not caught up. Only an operator may elect it. */
bool controller_is_being_filled(const struct image_partition *partition, int32_t id);
bool controller_allows_unclean(const struct controller *controller, const struct image_topic *topic);
/* Is that broker in the ISR of an under-replicated partition that allows unclean elections? The last member of an ISR
 * always counts, because a broker does not know the setting in the controller's file. */
bool controller_fencing_risks_unclean_election(const struct image *image, int32_t broker_id);
/* The directory of a new replica on this broker. */
struct uuid controller_new_directory(const struct image *image, int32_t id);
bool id_list_has(const struct id_list *list, int32_t id);
void id_list_remove(struct id_list *list, int32_t id);
void id_list_insert(struct id_list *list, int32_t id); /* keeps ascending order; the caller ensures the capacity */

/* Whether the record is an unclean election. As in Kafka, it also marks the leader as recovering when the only replica
 * returns after a crash. That loses nothing if the replica fsyncs and is not known to have lost its log. */
bool partition_change_may_lose_records(const struct image *before, const struct partition_change_record *record);

#endif
