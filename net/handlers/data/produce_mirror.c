#include "net/handlers/data/produce_mirror.h"

#include "core/config/mirror_setting.h"
#include "core/partition/leader/mirror_append.h"
#include "core/wire/error.h"

bool produce_mirror_admit(struct request *request, struct slice setting,
                          const struct produce_request_partition_produce_data *data, struct partition_append *append)
{
    append->run = ARENA_NEW(&request->arena, struct mirror_run);
    if (append->run == NULL) {
        append->error = KAFKA_ERROR_KAFKA_STORAGE_ERROR;
        append->lacks_memory = true;
        return false;
    }
    *append->run = (struct mirror_run){.setting = mirror_setting_hash(setting),
                                       .source_end_offset = data->ringmain_source_end,
                                       .batches = (uint8_t *)data->ringmain_batches.data, /* the frame is writable */
                                       .length = data->ringmain_batches.length};
    return mirror_run_validate(append);
}

void produce_mirror_explain(struct request *request, struct uuid topic_id, struct partition_append *append)
{
    const struct image_topic *topic = image_topic_by_id(request->shard->image, topic_id);
    if (append->run != NULL || topic == NULL || topic->config.mirror == 0)
        return;
    struct slice name = mirror_setting_name(topic->overrides, topic->override_count);
    append->error_message = arena_printf(&request->arena,
                                         "Topic %s is read-only, because the mirror %.*s writes it. `ringmain mirror "
                                         "promote` or `ringmain mirror failover` makes it writable.",
                                         topic->name, SLICE_ARG(name));
}
