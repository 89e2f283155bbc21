#include "replication/cluster/disk_report.h"

#include "core/partition/context.h"
#include "core/shard/shard_data.h"

enum { FETCH_VERSION_REPLICA_STATE = 15, FETCH_NO_SESSION_EPOCH = -1 };

static const void *disk_report_build(struct broker_queue *queue)
{
    list_splice(&queue->sent, &queue->waiting);
    return &CONTAINER_OF(queue->sender, struct disk_report, sender)->_request;
}

static void disk_report_responded(struct broker_queue *queue, enum err err)
{
    MAYBE(err != ERR_OK); /* the next heartbeat sends another report */
    for (struct list *item; (item = list_pop_front(&queue->sent)) != NULL;)
        MEM_DELETE(io_mem(CONTAINER_OF(queue->sender, struct disk_report, sender)->_node->io), item);
}

void disk_report_init(struct disk_report *report, const struct cluster_node *node)
{
    *report = (struct disk_report){.sender = {.api_key = API_FETCH,
                                              .version_min = FETCH_VERSION_REPLICA_STATE,
                                              .build = disk_report_build,
                                              .responded = disk_report_responded},
                                   ._node = node};
    broker_sender_init(&report->sender, node->io, node->id, node->to_brokers);
    WIRE_DEFAULTS(fetch_request_schema, &report->_request);
    report->_request.replica_state.replica_id = node->id;
    report->_request.session_epoch = FETCH_NO_SESSION_EPOCH;
    report->_request.ringmain_has_bad_disk = true;
}

static bool disk_report_is_due(const struct cluster_node *node)
{
    for (int i = 0; i < node->shard_count; i++)
        if (atomic_load_explicit(&shard_data_context(node->shards[i])->progress.has_stalled_follower,
                                 memory_order_relaxed))
            return true;
    for (int dir = 0; dir < log_dirs_count(node->dirs); dir++) /* a replica that cannot be created runs no append */
        if ((log_dirs_is_stalled(node->dirs, dir) || log_dirs_is_exhausted(node->dirs, dir)) &&
            !log_dirs_is_offline(node->dirs, dir))
            return true;
    return false;
}

void disk_report_sample(struct disk_report *report, const struct watchdog *watchdog, int64_t broker_epoch)
{
    const struct cluster_node *node = report->_node;
    const struct image *image = metadata_latest(node->metadata);
    if (LIKELY(!watchdog->is_behind && !disk_report_is_due(node)))
        return;
    report->_request.replica_state.replica_epoch = broker_epoch;
    for (const struct image_broker *broker = image->brokers; broker < image->brokers + image->broker_count; broker++) {
        struct list *item = broker->id == node->id || broker->fenced ? NULL : MEM_NEW(io_mem(node->io), struct list);
        if (item == NULL)
            continue;
        list_init(item);
        if (!broker_sender_add(&report->sender, image, broker->id, item))
            MEM_DELETE(io_mem(node->io), item);
    }
}
