#include "net/http/status/cluster_view.h"

static void cluster_view_endpoints(const struct image_broker *node, struct emit *emit)
{
    emit_array(emit, "listeners");
    for (int32_t i = 0; i < node->endpoint_count; i++) {
        emit_object(emit, NULL);
        emit_string(emit, "name", node->endpoints[i].name);
        emit_string(emit, "host", node->endpoints[i].host);
        emit_int(emit, "port", node->endpoints[i].port);
        emit_object_end(emit);
    }
    emit_array_end(emit);
}

static void cluster_view_brokers(const struct image *image, struct emit *emit)
{
    emit_array(emit, "brokers");
    for (int32_t i = 0; i < image->broker_count; i++) {
        const struct image_broker *broker = &image->brokers[i];
        emit_object(emit, NULL);
        emit_int(emit, "id", broker->id);
        emit_string(emit, "rack", broker->rack);
        emit_bool(emit, "fenced", broker->fenced);
        emit_bool(emit, "stopping", broker->in_controlled_shutdown);
        emit_bool(emit, "cordoned", image_broker_is_cordoned(broker));
        cluster_view_endpoints(broker, emit);
        emit_object_end(emit);
    }
    emit_array_end(emit);
}

static void cluster_view_quorum(const struct quorum *quorum, const struct image *image, struct emit *emit)
{
    struct quorum_replica replicas[RAFT_VOTERS_MAX];
    int count = quorum_replicas(quorum, replicas, RAFT_VOTERS_MAX);
    emit_object(emit, "quorum");
    emit_optional(emit, "leader", quorum_leader(quorum));
    emit_int(emit, "epoch", quorum_epoch(quorum));
    emit_array(emit, "voters");
    for (int i = 0; i < count && replicas[i].is_voter; i++) {
        emit_object(emit, NULL);
        emit_int(emit, "id", replicas[i].key.id);
        for (int32_t k = 0; k < image->controller_count; k++)
            if (image->controllers[k].id == replicas[i].key.id)
                cluster_view_endpoints(&image->controllers[k], emit);
        emit_object_end(emit);
    }
    emit_array_end(emit);
    emit_object_end(emit);
}

/* A row: name, partitions, replication factor, and how many partitions are offline, below min.insync.replicas and
 * under-replicated. */
static void cluster_view_topic_row(const struct image_topic *topic, struct emit *emit)
{
    int32_t offline = 0, under_min_isr = 0, under_replicated = 0;
    for (int32_t i = 0; i < topic->partition_count; i++) {
        const struct image_partition *partition = &topic->partitions[i];
        if (partition->leader < 0)
            offline++;
        else if (!partition_has_enough_in_sync(&topic->config, partition->replica_count, partition->isr_count))
            under_min_isr++;
        else if (partition->isr_count < partition->replica_count - partition->adding_count)
            under_replicated++;
    }
    emit_array(emit, NULL);
    emit_string(emit, NULL, topic->name);
    emit_int(emit, NULL, topic->partition_count);
    emit_int(emit, NULL,
             topic->partition_count == 0 ? 0 : topic->partitions[0].replica_count - topic->partitions[0].adding_count);
    emit_int(emit, NULL, offline);
    emit_int(emit, NULL, under_min_isr);
    emit_int(emit, NULL, under_replicated);
    emit_array_end(emit);
}

void cluster_view_emit(struct control *control, const struct viewer *viewer, struct emit *emit)
{
    const struct image *image = metadata_current(control->metadata);
    emit_object(emit, NULL);
    emit_string(emit, "cluster_id", image->cluster_id);
    emit_int(emit, "node", image->node_id);
    emit_string(emit, "version", RINGMAIN_VERSION);
    emit_text(emit, "user", viewer->has_logged_in ? viewer->session.principal.name : SLICE_NULL);
    cluster_view_brokers(image, emit);
    if (viewer_may_describe_cluster(control->shard, viewer))
        cluster_view_quorum(metadata_quorum(control->metadata), image, emit);
    emit_array(emit, "topics");
    for (int32_t i = 0; i < image->topic_count; i++)
        if (viewer_may(control->shard, viewer, ACL_TOPIC, ACL_DESCRIBE, slice_from_string(image->topics[i]->name)))
            cluster_view_topic_row(image->topics[i], emit);
    emit_array_end(emit);
    emit_object_end(emit);
}

static void cluster_view_settings(const struct image_topic *topic, struct emit *emit)
{
    static const char *const policies[] = {"none", "delete", "compact", "compact, delete"};
    emit_object(emit, "settings");
    emit_string(emit, "cleanup_policy", policies[topic->config.cleanup_policy % COUNT_OF(policies)]);
    emit_optional(emit, "retention_ms", topic->config.retention_ms);
    emit_optional(emit, "retention_bytes", topic->config.retention_bytes);
    emit_int(emit, "min_insync_replicas", topic->config.min_insync_replicas);
    emit_array(emit, "overrides");
    for (int32_t i = 0; i < topic->override_count; i++) {
        emit_object(emit, NULL);
        emit_string(emit, "key", topic->overrides[i].name);
        emit_string(emit, "value", topic->overrides[i].value);
        emit_object_end(emit);
    }
    emit_array_end(emit);
    emit_object_end(emit);
}

void cluster_view_emit_topic(struct control *control, const struct viewer *viewer, const struct image_topic *topic,
                             struct emit *emit)
{
    char id[UUID_TEXT_SIZE];
    uuid_format(topic->id, id);
    emit_object(emit, NULL);
    emit_string(emit, "id", id);
    if (viewer_may(control->shard, viewer, ACL_TOPIC, ACL_DESCRIBE_CONFIGS, slice_from_string(topic->name)))
        cluster_view_settings(topic, emit);
    emit_array(emit, "partitions");
    for (int32_t i = 0; i < topic->partition_count; i++) {
        const struct image_partition *partition = &topic->partitions[i];
        emit_object(emit, NULL);
        emit_optional(emit, "leader", partition->leader);
        emit_ints(emit, "replicas", partition->replicas, partition->replica_count);
        emit_ints(emit, "isr", partition->isr, partition->isr_count);
        emit_object_end(emit);
    }
    emit_array_end(emit);
    emit_object_end(emit);
}
