#include "core/config/listener_keys.h"
#include "core/controller/registry_topic.h"
#include "net/registry/internal.h"

void service_wake(struct service *service)
{
    io_at_turn_end(service->io, &service->hook);
}

static void service_expire(struct service *service, int64_t now_ns)
{
    follower_expire(service, now_ns);
    writer_expire(service, now_ns);
    LIST_EACH (it, &service->job_tasks)
        if (TASK_OF(it)->deadline_ns <= now_ns)
            task_fail(TASK_OF(it), REGISTRY_UNAVAILABLE, "The registry is too busy, or its broker is shutting down.");
}

static void service_tick(struct io_timer *timer)
{
    struct service *service = SERVICE_OF(timer, timer);
    service_expire(service, io_now_ns(service->io));
    service_wake(service);
}

/* Writes and other requests get the job alternately. */
static void service_advance(struct io_hook *hook)
{
    struct service *service = SERVICE_OF(hook, hook);
    follower_advance(service);
    if (service->is_stopping) {
        service_expire(service, INT64_MAX);
        return;
    }
    if (!service->job.is_write)
        writer_advance(service);
    while (service->job.task == NULL && !list_empty(&service->job_tasks))
        task_start_job(TASK_OF(service->job_tasks.next), false);
    writer_advance(service);
    if ((service->task_count > 0 || follower_needs_timer(service)) && !io_timer_running(&service->timer) &&
        io_timer_start(service->io, &service->timer, io_now_ns(service->io) + SERVICE_RETRY_NS) != ERR_OK)
        service_expire(service, INT64_MAX);
}

/* ---- requests to the leader ---- */

static bool service_query_send(struct service *service, struct service_query *query, struct node_query request)
{
    query->query = request;
    query->query.node_id = service->leader;
    query->query.arena = &query->arena;
    query->is_open = request.request != NULL && node_query_start(&query->client, &query->query) == ERR_OK;
    if (!query->is_open) {
        arena_reset(&query->arena);
        query->retry_ns = io_now_ns(service->io) + SERVICE_RETRY_NS;
    }
    return query->is_open;
}

void service_query_close(struct service_query *query)
{
    node_query_close(&query->query);
    arena_reset(&query->arena);
    query->is_open = false;
}

static void service_membership_done(struct node_query *query)
{
    struct service *service = SERVICE_OF(query, membership.query);
    const struct describe_cluster_response *response = query->response;
    int64_t next_ns = io_now_ns(service->io) + NS_PER_SECOND;
    if (query->err == ERR_OK && response->error_code == KAFKA_ERROR_NONE) {
        for (int32_t i = 0; i < response->brokers.count; i++)
            if (response->brokers.items[i].broker_id == service->image->node_id)
                service->unfenced_until_ns = next_ns;
        if (service->unfenced_until_ns != next_ns)
            service->follower.failure =
                "This node is fenced or has no active controller, so it cannot check your current rights.";
    }
    service->membership.retry_ns = next_ns;
    service_query_close(&service->membership);
}

static bool service_may_have_stale_rights(const struct service *service)
{
    const struct broker_config *config = service->image->config;
    const struct lifecycle *lifecycle = &service->control->member.lifecycle;
    if (!config->has_authorizer && !config_has_secured_listener(config))
        return false;
    return config->is_broker ? lifecycle->state == LIFECYCLE_SERVING && lifecycle_is_fenced(lifecycle)
                             : quorum_leader(metadata_quorum(service->control->metadata)) < 0;
}

/* The requests have the node's own rights, and a node without a controller does not learn of a deleted user or ACL.
 * But a controller that could delete them would also fence this broker, so it continues while the leader lists it. */
bool service_query_start(struct service *service, struct service_query *query, struct node_query request)
{
    static const struct describe_cluster_request unfenced_brokers = {.endpoint_type = 1};
    const struct node_query check = {
        .done = service_membership_done, .api_key = API_DESCRIBE_CLUSTER, .request = &unfenced_brokers};
    int64_t now_ns = io_now_ns(service->io);
    if (service->leader != service->image->node_id && service_may_have_stale_rights(service) &&
        service->unfenced_until_ns <= now_ns) {
        if (!service->membership.is_open && service->membership.retry_ns <= now_ns)
            service_query_send(service, &service->membership, check);
        request.request = NULL; /* which pauses the query */
    }
    return service_query_send(service, query, request);
}

static void service_each_client(struct service *service, void (*call)(struct node_client *client))
{
    call(&service->follower.fetch.client);
    call(&service->follower.end.client);
    call(&service->writer.forward.client);
    call(&service->membership.client);
}

/* ---- images ---- */

static const char *service_check_topic(const struct image_topic *topic)
{
    if (topic != NULL && topic->partition_count != 1)
        return "The topic _schemas must have one partition. Copy its records to another topic, create it again with "
               "one "
               "partition and cleanup.policy=compact, and copy them back.";
    if (topic != NULL && topic->config.cleanup_policy != CONFIG_CLEANUP_COMPACT)
        return "The topic _schemas must have cleanup.policy=compact, or retention would delete schemas. Change that "
               "setting of the topic.";
    return NULL;
}

static void service_follow_image(struct service *service)
{
    const struct image_topic *topic = image_topic_by_name(service->image, SLICE_LITERAL(REGISTRY_TOPIC));
    const char *unusable = service_check_topic(topic);
    if (unusable != NULL && unusable != service->unusable && registry_topic_is_used(service->image))
        DIAG(service->io, DIAG_ERROR, "the schema registry cannot use its topic", "reason=\"%s\"", unusable);
    service->unusable = unusable;
    bool is_usable = topic != NULL && unusable == NULL;
    int32_t leader = is_usable ? topic->partitions[0].leader : -1;
    if (leader != service->leader && !service->is_stopping) /* the old one may never respond */
        service_each_client(service, node_client_disconnect);
    service->leader = leader;
    service->leader_epoch = is_usable ? topic->partitions[0].leader_epoch : -1;
    service->topic_id = is_usable ? topic->id : UUID_ZERO;
    coordinator_apply(service->writer.coordinator, service->image);
    service_wake(service);
}

static void service_apply(struct registry *registry, const struct image *image)
{
    struct service *service = SERVICE_OF(registry, base);
    const struct image *before = service->image;
    const struct image_topic *topic = image_topic_by_name(image, SLICE_LITERAL(REGISTRY_TOPIC));
    service->image = image_retain(image);
    image_release(io_mem(service->io), before);
    service->control->shard->broker->registry_checks_produce =
        topic != NULL && service_check_topic(topic) == NULL &&
        (service->writer.has_written || registry_topic_is_used(image));
    if (topic != NULL && service_check_topic(topic) == NULL)
        writer_note_election(service, topic);
    if (service->is_active)
        service_follow_image(service);
    else if (!uuid_is_zero(service->writer.unclean_topic_id) && registry_topic_is_used(image))
        service_activate(service);
}

void service_activate(struct service *service)
{
    bool was_active = service->is_active;
    service->is_active = true;
    if (!was_active && service->image != NULL)
        service_follow_image(service);
}

/* ---- start and stop ---- */

enum err registry_open(struct control *control, struct shard_data *const *datas)
{
    struct io *io = control->shard->io;
    struct service *service = MEM_NEW(io_mem(io), struct service);
    if (service == NULL)
        return ERR_NO_MEMORY;
    service->base = (struct registry){.sync = follower_sync,
                                      .check_produce = kafka_port_check_produce,
                                      .serve = kafka_port_serve,
                                      .apply = service_apply};
    service->control = control;
    service->io = io;
    service->leader = -1;
    service->hook.run = service_advance;
    service->timer.fire = service_tick;
    list_init(&service->base.watchers);
    list_init(&service->job_tasks);
    struct service_query *queries[] = {&service->follower.fetch, &service->follower.end, &service->writer.forward,
                                       &service->membership};
    for (size_t i = 0; i < COUNT_OF(queries); i++) {
        node_client_init(&queries[i]->client, control);
        queries[i]->client.client_id = REGISTRY_CLIENT_ID;
        queries[i]->client.purpose = "schema-registry";
        arena_init(&queries[i]->arena, io_mem(io), SERVICE_BUFFER_BYTES);
    }
    follower_init(service);
    enum err err = writer_open(service, datas);
    if (err == ERR_OK)
        control->registry = &service->base;
    else
        MEM_DELETE(io_mem(io), service);
    return err;
}

void registry_load(struct registry *registry)
{
    service_activate(SERVICE_OF(registry, base));
}

void registry_stop(struct registry *registry)
{
    struct service *service = SERVICE_OF(registry, base);
    struct registry_follower *follower = &service->follower;
    if (service->is_stopping)
        return;
    service->is_stopping = true;
    coordinator_stop(service->writer.coordinator);
    service_each_client(service, node_client_stop);
    if (follower->fetch.is_open && !follower->has_response)
        node_query_abandon(&follower->fetch.query);
    service_wake(service);
}

bool registry_reads_logs(const struct registry *registry)
{
    const struct service *service = CONTAINER_OF(registry, const struct service, base);
    return service->follower.fetch.is_open || service->follower.end.is_open;
}

bool registry_is_idle(const struct registry *registry)
{
    const struct service *service = CONTAINER_OF(registry, const struct service, base);
    return service->task_count == 0 && !registry_reads_logs(registry) && list_empty(&service->follower.new_waits) &&
           node_client_is_idle(&service->follower.fetch.client) && node_client_is_idle(&service->follower.end.client) &&
           node_client_is_idle(&service->writer.forward.client) && node_client_is_idle(&service->membership.client) &&
           coordinator_is_idle(service->writer.coordinator);
}

void registry_close(struct registry *registry)
{
    if (registry == NULL)
        return;
    struct service *service = SERVICE_OF(registry, base);
    struct mem *mem = io_mem(service->io);
    coordinator_close(service->writer.coordinator);
    service_each_client(service, node_client_fini);
    arena_fini(&service->follower.fetch.arena);
    arena_fini(&service->follower.end.arena);
    arena_fini(&service->writer.forward.arena);
    arena_fini(&service->membership.arena);
    registry_store_fini(&service->follower.store);
    io_hook_stop(&service->hook);
    io_timer_stop(service->io, &service->timer);
    image_release(mem, service->image);
    MEM_DELETE(mem, service);
}
