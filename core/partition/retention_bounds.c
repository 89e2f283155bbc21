#include "core/partition/retention_bounds.h"

#include "core/dirs/log_dirs.h"
#include "core/meta/image.h"
#include "core/partition/internal.h"

static bool retention_bounds_is_shared(const struct partition *partition, const char *topic_key, const char *broker_key)
{
    const struct image *image = partition->_context->image;
    const struct image_topic *topic = image_topic_by_id(image, partition->topic_id);
    for (int32_t i = 0; topic != NULL && i < topic->override_count; i++)
        if (strcmp(topic->overrides[i].name, topic_key) == 0)
            return true;
    return image->layers.cluster != NULL && config_setting(image->layers.cluster, broker_key) != NULL &&
           (image->layers.broker == NULL || config_setting(image->layers.broker, broker_key) == NULL);
}

struct log_retention_bounds retention_bounds_of(const struct partition *partition)
{
    int64_t all = partition->high_watermark;
    if (partition->leads || partition->replica_count <= 1 ||
        log_dirs_is_full(partition->_context->dirs, partition->_dir))
        return (struct log_retention_bounds){all, all};
    int64_t deleted = MIN(all, partition_log_start(partition));
    return (struct log_retention_bounds){
        .time_offset = retention_bounds_is_shared(partition, "retention.ms", "log.retention.ms") ? all : deleted,
        .size_offset = retention_bounds_is_shared(partition, "retention.bytes", "log.retention.bytes") ? all : deleted};
}
