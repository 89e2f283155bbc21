/* K7, for metadata that only Apache Kafka writes: it is in every node's image, whether the node followed the log,
 * replayed it or loaded a snapshot, and no committed setting stops a node.
 *
 * Now and then the active controller commits what Kafka's would: one more ACL, a group setting that holds the number of
 * ACLs, and a dynamic setting that is not valid here. */
#include "tests/sim/cluster/cluster_world.h"

#include "core/meta/table.h"
#include "net/broker/control.h"

#include <stdio.h>
#include <stdlib.h>

enum { FOREIGN_ONE_IN = 4 };

static void foreign_committed(struct metadata_change *change)
{
}

static long foreign_acl_count(const struct image *image)
{
    return image->tables[IMAGE_ACLS] == NULL ? 0 : (long)image->tables[IMAGE_ACLS]->count;
}

static void foreign_set(struct meta_record *record, int8_t type, const char *resource, const char *name,
                        const char *value)
{
    meta_record_init(record, META_CONFIG);
    record->config = (struct config_record){.resource_type = type,
                                            .resource_name = slice_from_string(resource),
                                            .name = slice_from_string(name),
                                            .value = slice_from_string(value)};
}

static void foreign_propose(struct io_msg *message, struct io *io)
{
    struct foreign_change *foreign = CONTAINER_OF(message, struct foreign_change, message);
    const struct image *image = metadata_latest(foreign->metadata);
    struct meta_record records[3];
    char count[24], node[16];
    snprintf(count, sizeof count, "%ld", foreign_acl_count(image) + 1);
    snprintf(node, sizeof node, "%d", image->node_id);
    meta_record_init(&records[0], META_ACL);
    put_i64(records[0].acl.id.bytes, foreign_acl_count(image) + 1);
    foreign_set(&records[1], CONFIG_RESOURCE_GROUP, "foreign", "acls", count);
    foreign_set(&records[2], CONFIG_RESOURCE_BROKER, node, "listeners", "SSL://:9094");
    foreign->change =
        (struct metadata_change){.done = foreign_committed, .records = records, .count = COUNT_OF(records)};
    enum err err = metadata_change(foreign->metadata, &foreign->change);
    ASSERT(err != ERR_INVALID); /* it may have resigned since the message was sent */
}

/* Each change has memory of its own, because a node may crash with one in progress. */
void cluster_commit_foreign(struct cluster *cluster)
{
    if (cluster->foreign_count == FOREIGN_CHANGES_MAX || !cluster_one_in(cluster, FOREIGN_ONE_IN))
        return;
    for (int i = 0; i < cluster->count; i++) {
        const struct shard *shard =
            cluster->hosts[i].state == HOST_READY ? broker_control(cluster->hosts[i].broker) : NULL;
        if (shard == NULL || !metadata_is_active(shard->control->metadata))
            continue;
        struct foreign_change *foreign = &cluster->foreign[cluster->foreign_count++];
        cluster_say(cluster, "node %d commits an ACL and an invalid setting", i + 1);
        *foreign = (struct foreign_change){.message.run = foreign_propose, .metadata = shard->control->metadata};
        io_post(shard->io, io_shard(shard->io), &foreign->message);
        return;
    }
}

void cluster_check_foreign(struct cluster *cluster, int i, const struct image *image)
{
    const struct image_resource *group = image_resource_of(image, CONFIG_RESOURCE_GROUP, SLICE_LITERAL("foreign"));
    long expected = group == NULL ? 0 : strtol(config_setting(&group->settings, "acls"), NULL, 10);
    if (foreign_acl_count(image) != expected)
        cluster_broke(cluster, "K7: node %d has %ld of %ld ACLs", i + 1, foreign_acl_count(image), expected);
}
