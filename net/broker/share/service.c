#include "net/broker/share/service.h"

#include "core/controller/controller.h"
#include "net/broker/share/dead_letter_produce.h"
#include "net/broker/share/end_offsets.h"
#include "net/broker/share/partition.h"
#include "net/broker/share/session.h"

static size_t service_bytes(const struct broker *broker)
{
    return sizeof(struct share_service) + (size_t)broker->data_shards * sizeof(struct share_shard);
}

static void service_create_topic_done(struct auto_create *create)
{
    CONTAINER_OF(create, struct share_service, create)->is_creating = false;
}

static void service_create_topic(struct shares_needs *needs)
{
    static const struct slice name = {(const uint8_t *)CONTROLLER_SHARE_TOPIC, sizeof CONTROLLER_SHARE_TOPIC - 1};
    struct share_service *service = CONTAINER_OF(needs, struct share_service, needs);
    if (service->is_creating)
        return;
    service->is_creating = true;
    service->create = (struct auto_create){.done = service_create_topic_done, .names = &name, .count = 1};
    auto_create_topics(broker_control(service->broker), &service->create);
}

void share_service_create_queue(struct share_service *service, struct slice name)
{
    if (service->is_creating || service->is_stopping)
        return;
    ASSERT(name.length <= sizeof service->queue_name_bytes);
    service->is_creating = true;
    service->queue_name = slice_of(memcpy(service->queue_name_bytes, name.data, name.length), name.length);
    service->queue_settings[0].name = SLICE_LITERAL("errors.deadletterqueue.group.enable");
    service->queue_settings[0].value = SLICE_LITERAL("true");
    service->queue_settings[1].name = SLICE_LITERAL("message.timestamp.type");
    service->queue_settings[1].value = SLICE_LITERAL("CreateTime");
    service->create = (struct auto_create){.done = service_create_topic_done,
                                           .names = &service->queue_name,
                                           .count = 1,
                                           .settings = service->queue_settings,
                                           .setting_count = COUNT_OF(service->queue_settings)};
    auto_create_topics(broker_control(service->broker), &service->create);
}

enum err share_service_open(struct control *control, struct shard_data *const *datas,
                            const struct broker_config *config)
{
    struct broker *broker = control->shard->broker;
    struct io *io = control->shard->io;
    struct share_service *service = mem_alloc_zero(io_mem(io), service_bytes(broker));
    if (service == NULL)
        return ERR_NO_MEMORY;
    service->broker = broker;
    service->seed = hash_bytes(broker->incarnation.bytes, sizeof broker->incarnation.bytes, 0);
    service->needs.create_topic = service_create_topic;
    share_end_offsets_init(service);
    dead_letter_produce_init(service);
    for (int i = 0; i < broker->data_shards; i++) {
        struct share_shard *shard = &service->shards[i];
        *shard = (struct share_shard){.service = service, .shard = &broker->shards[i]};
        map_init(&shard->sessions, io_mem(shard->shard->io));
        map_init(&shard->partitions, io_mem(shard->shard->io));
        list_init(&shard->session_list);
        list_init(&shard->partition_list);
        list_init(&shard->dead_letter_turns);
    }
    struct shares_options options = {.datas = datas,
                                     .data_shards = broker->data_shards,
                                     .node_id = broker->node_id,
                                     .codec =
                                         (enum compress_codec)config->share_coordinator_state_topic_compression_codec,
                                     .needs = &service->needs,
                                     .security = &broker->to_brokers};
    enum err err = shares_open(io, &options, &service->coordinator);
    if (err != ERR_OK) {
        mem_free(io_mem(io), service, service_bytes(broker));
        return err;
    }
    control->share_service = service;
    control->shares = service->coordinator;
    return ERR_OK;
}

void share_service_apply(struct share_service *service, const struct image *image)
{
    shares_apply(service->coordinator, image);
    broker_sender_apply(&service->end_offsets, image);
    broker_sender_apply(&service->dead_letters, image);
}

void share_shard_apply(struct shard *shard)
{
    struct share_shard *shares = share_shard_of(shard);
    share_partitions_apply(shares);
    if (!list_empty(&shares->session_list) && !share_groups_are_enabled(shard->image))
        share_sessions_free(shares);
}

void share_service_stop(struct share_service *service)
{
    if (atomic_exchange(&service->is_stopping, true))
        return;
    shares_stop(service->coordinator);
    broker_sender_stop(&service->end_offsets);
    broker_sender_stop(&service->dead_letters);
    if (service->is_creating)
        auto_create_cancel(&service->create);
}

bool share_service_reads_logs(const struct share_service *service)
{
    for (int i = 0; i < service->broker->data_shards; i++)
        if (service->shards[i].dead_letter_attempt_count > 0)
            return true;
    return false;
}

bool share_service_is_idle(const struct share_service *service)
{
    return service->in_flight_count == 0 && !service->is_creating && shares_is_idle(service->coordinator) &&
           broker_sender_is_idle(&service->end_offsets) && broker_sender_is_idle(&service->dead_letters) &&
           !share_service_reads_logs(service);
}

void share_service_close(struct share_service *service)
{
    if (service == NULL)
        return;
    struct broker *broker = service->broker;
    for (int i = 0; i < broker->data_shards; i++) {
        share_sessions_free(&service->shards[i]);
        share_partitions_free(&service->shards[i]);
    }
    shares_close(service->coordinator);
    broker_sender_fini(&service->end_offsets);
    broker_sender_fini(&service->dead_letters);
    mem_free(io_mem(broker_control(broker)->io), service, service_bytes(broker));
}

bool share_groups_are_enabled(const struct image *image)
{
    const struct image_feature *feature = image_feature_named(image, "share.version");
    return feature != NULL && feature->level >= 1;
}

uint64_t share_member_hash(const struct share_service *service, struct slice member_id)
{
    return hash_bytes(member_id.data, member_id.length, service->seed);
}
