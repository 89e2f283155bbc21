#include "net/tools/rest/instance.h"

#include "core/wire/error.h"
#include "io/base/page.h"
#include "io/reactor/diag.h"

#include <stdio.h>
#include <stdlib.h>

enum {
    REST_INSTANCE_QUEUE_MAX = 16,
    REST_INSTANCE_COMMIT_MS = 1000,
    REST_INSTANCE_REBALANCE_MS = 30000,
    REST_INSTANCE_ARENA_BYTES = 64 << 20,
    REST_DEFAULT_POLL_MS = 1000,
    REST_URI_SIZE = 4096,
};

struct rest_instance_key {
    const struct rest_user *user;
    struct slice group, name;
};

static uint64_t rest_instance_hash(const struct rest_instance_key *key)
{
    uint64_t seed =
        hash_bytes(key->group.data, key->group.length, key->user->gateway->seed + key->user->credentials.length);
    return hash_bytes(key->name.data, key->name.length, seed);
}

static bool rest_instance_has_key(const void *value, const void *wanted)
{
    const struct rest_instance *instance = value;
    const struct rest_instance_key *key = wanted;
    return instance->user == key->user && slice_equal(instance->group, key->group) &&
           slice_equal(instance->name, key->name);
}

static struct rest_instance *rest_instance_find(const struct rest_request *request, struct slice name)
{
    struct rest_instance_key key = {request->user, request->group, name};
    return map_find(&request->gateway->instances_by_name, rest_instance_hash(&key), rest_instance_has_key, &key);
}

/* ---- one request at a time ---- */

static void rest_instance_fail_missing(struct rest_request *request)
{
    rest_fail(request, REST_NO_INSTANCE, "Group %.*s has no consumer instance %.*s on this gateway.",
              SLICE_ARG(request->group), SLICE_ARG(request->name));
}

static void rest_instance_resume(struct rest_instance *instance)
{
    if (instance->resume != NULL)
        instance->resume(instance);
}

static void rest_instance_start_next(struct io_hook *hook)
{
    struct rest_instance *instance = CONTAINER_OF(hook, struct rest_instance, _next_request);
    if (instance->request != NULL) {
        rest_instance_resume(instance); /* a poll that waits gives way */
        return;
    }
    if (list_empty(&instance->_queue))
        return;
    struct rest_request *request = CONTAINER_OF(list_pop_front(&instance->_queue), struct rest_request, link);
    instance->_queue_count--;
    instance->request = request;
    instance->began_ns = io_now_ns(request->gateway->io);
    request->instance = instance;
    if (rest_check_access(request))
        request->route->handler(request);
}

void rest_instance_enqueue(struct rest_request *request)
{
    struct rest_instance *instance = rest_instance_find(request, request->name);
    if (instance == NULL) {
        rest_instance_fail_missing(request);
    } else if (instance->_queue_count == REST_INSTANCE_QUEUE_MAX) {
        rest_fail(request, REST_TOO_MANY, "%d requests are already waiting for this instance.",
                  REST_INSTANCE_QUEUE_MAX);
    } else {
        list_push_back(&instance->_queue, &request->link);
        instance->_queue_count++;
        io_at_turn_end(request->gateway->io, &instance->_next_request);
    }
}

bool rest_instance_is_wanted(const struct rest_instance *instance)
{
    for (const struct list *it = instance->_queue.next; it != &instance->_queue; it = it->next)
        if (CONTAINER_OF(it, struct rest_request, link)->route->handler != rest_poll)
            return true;
    return false;
}

void rest_instance_end_request(struct rest_instance *instance)
{
    struct io *io = instance->user->gateway->io;
    group_client_release(&instance->call);
    offsets_cancel(&instance->query);
    io_timer_stop(io, &instance->timer);
    instance->request = NULL;
    instance->resume = NULL;
    instance->_used_ns = io_now_ns(io);
    if (!list_empty(&instance->_queue))
        io_at_turn_end(io, &instance->_next_request);
}

static void rest_instance_timer_fired(struct io_timer *timer)
{
    rest_instance_resume(CONTAINER_OF(timer, struct rest_instance, timer));
}

void rest_instance_wait(struct rest_instance *instance, void (*resume)(struct rest_instance *instance),
                        int64_t until_ns)
{
    instance->resume = resume;
    if (io_timer_start(instance->user->gateway->io, &instance->timer, until_ns) != ERR_OK)
        rest_fail_memory(instance->request);
}

bool rest_instance_report_failure(struct rest_instance *instance)
{
    struct member *member = &instance->member;
    if (member->state != MEMBER_FAILED && !instance->_lacks_partitions)
        return false;
    if (member->state == MEMBER_FAILED)
        rest_fail_kafka(instance->request, member->error, member->why);
    else
        rest_fail_memory(instance->request);
    instance->_lacks_partitions = false;
    member_retry(member);
    return true;
}

/* ---- partitions ---- */

static struct reader_range *rest_instance_add_range(struct rest_instance *instance,
                                                    const struct group_position *position)
{
    enum reader_reset reset = instance->settings.reset;
    int64_t otherwise = reset == READER_RESET_EARLIEST ? OFFSETS_EARLIEST : OFFSETS_LATEST;
    struct reader_range *range = reader_add(&instance->reader, position->topic, position->partition,
                                            position->offset >= 0 ? position->offset : otherwise, READER_NO_END);
    if (range == NULL)
        return NULL;
    reader_set_leader_epoch(range, group_position_epoch(position));
    if (position->offset < 0 && reset == READER_RESET_NONE)
        reader_set_paused(&instance->reader, range, true);
    return range;
}

static struct slice rest_copy_topic(struct arena *arena, struct slice topic)
{
    return slice_of(arena_copy(arena, topic.data, topic.length), topic.length);
}

static void rest_take_position(struct group_position *position, const struct reader_range *range)
{
    group_position_move(position, range->next_offset, range->leader_epoch);
    position->topic_id = reader_topic_id(range);
}

/* The topic was created again, so what has been committed is gone, even if its offset is the same. */
static bool rest_is_in_another_topic(const struct group_position *position, const struct reader_range *range)
{
    return !uuid_is_zero(position->topic_id) && !uuid_equal(position->topic_id, reader_topic_id(range));
}

struct group_position rest_position_of(const struct reader_range *range, struct arena *arena)
{
    struct group_position position = {.topic = rest_copy_topic(arena, range->topic), .partition = range->partition};
    rest_take_position(&position, range);
    return position;
}

int32_t rest_instance_index_of(const struct rest_instance *instance, const struct group_position *partition)
{
    const struct group_position *found =
        instance->partition_count == 0 ? NULL
                                       : bsearch(partition, instance->partitions, (size_t)instance->partition_count,
                                                 sizeof *partition, group_position_compare);
    return found == NULL ? -1 : (int32_t)(found - instance->partitions);
}

void rest_instance_clear_partitions(struct rest_instance *instance)
{
    reader_clear(&instance->reader);
    arena_fini(&instance->_assignment);
    instance->partition_count = 0;
}

/* Without memory it ends up with no partitions. */
bool rest_instance_set_partitions(struct rest_instance *instance, const struct group_position *partitions,
                                  const struct member_progress *progress, int32_t count)
{
    struct arena arena;
    arena_init(&arena, instance->_assignment.mem, REST_INSTANCE_ARENA_BYTES);
    struct group_position *copies = ARENA_ARRAY(&arena, struct group_position, (size_t)count);
    struct reader_range **ranges = ARENA_ARRAY(&arena, struct reader_range *, (size_t)count);
    for (int32_t i = 0; !arena.failed && i < count; i++) {
        int32_t old = progress != NULL && progress[i].is_new ? -1 : rest_instance_index_of(instance, &partitions[i]);
        copies[i] = partitions[i];
        copies[i].topic = rest_copy_topic(&arena, partitions[i].topic);
        copies[i].metadata = SLICE_NULL;
        if (old >= 0) {
            ranges[i] = instance->ranges[old];
            instance->ranges[old] = NULL;
        }
    }
    for (int32_t i = 0; i < instance->partition_count; i++)
        if (instance->ranges[i] != NULL)
            reader_remove(&instance->reader, instance->ranges[i]);
    bool is_complete = !arena.failed;
    for (int32_t i = 0; is_complete && i < count; i++)
        is_complete = ranges[i] != NULL || (ranges[i] = rest_instance_add_range(instance, &copies[i])) != NULL;
    arena_fini(&instance->_assignment);
    instance->_assignment = arena;
    instance->partitions = copies;
    instance->ranges = ranges;
    instance->partition_count = count;
    if (!is_complete)
        rest_instance_clear_partitions(instance);
    return is_complete;
}

void rest_instance_resolve(struct rest_instance *instance)
{
    struct reader_record record;
    int32_t i = 0;
    instance->reader.options.wait_ms = REST_FIRST_FETCH_WAIT_MS;
    while (i < instance->partition_count &&
           (!reader_is_unresolved(instance->ranges[i]) || instance->ranges[i]->is_paused))
        i++;
    if (i < instance->partition_count && reader_next(&instance->reader, &record) == READER_RECORD)
        reader_unread(&instance->reader); /* a failure comes again when a poll is there to report it */
}

static void rest_instance_reader_ready(struct reader *reader)
{
    struct rest_instance *instance = CONTAINER_OF(reader, struct rest_instance, reader);
    if (instance->request != NULL && instance->request->route->handler == rest_poll)
        rest_instance_resume(instance);
    else
        rest_instance_resolve(instance);
}

/* ---- automatic commits ---- */

static void rest_instance_free(struct rest_instance *instance);

/* After a commit has failed, the next one covers all partitions. */
static void rest_instance_forget_commits(struct rest_instance *instance)
{
    for (int32_t i = 0; i < instance->partition_count; i++)
        instance->partitions[i].offset = -1;
}

static void rest_instance_auto_commit_done(struct group_client_call *call)
{
    struct rest_instance *instance = CONTAINER_OF(call, struct rest_instance, _auto_commit);
    if (call->error != KAFKA_ERROR_NONE) {
        DIAG(instance->user->gateway->io, DIAG_WARN, "an automatic commit has failed", "group=%s reason=\"%s\"",
             instance->_group, kafka_error_text(call->error));
        rest_instance_forget_commits(instance);
    }
    group_client_release(call);
    if (instance->_is_closing)
        rest_instance_free(instance);
    else
        rest_instance_resume(instance);
}

/* False: there is no memory. */
static bool rest_instance_commit_assigned(struct rest_instance *instance)
{
    struct group_committer committer = member_committer(&instance->member);
    struct mem *mem = instance->user->gateway->mem;
    size_t bytes = (size_t)instance->partition_count * sizeof(struct group_position);
    if (bytes == 0)
        return true;
    struct group_position *changed = mem_alloc(mem, bytes);
    int32_t count = 0;
    if (changed == NULL)
        return false;
    for (int32_t i = 0; i < instance->partition_count; i++) {
        const struct reader_range *range = instance->ranges[i];
        struct group_position *position = &instance->partitions[i];
        if (range->next_offset < 0 ||
            (range->next_offset == position->offset && !rest_is_in_another_topic(position, range)))
            continue;
        rest_take_position(position, range);
        changed[count++] = *position;
    }
    enum err err = count == 0
                       ? ERR_OK
                       : group_client_commit(&instance->offsets, &instance->_auto_commit, &committer, changed, count);
    mem_free(mem, changed, bytes);
    if (err != ERR_OK)
        rest_instance_forget_commits(instance);
    return err == ERR_OK;
}

void rest_instance_acknowledge(struct rest_instance *instance)
{
    struct member *member = &instance->member;
    if (!instance->settings.commits_automatically)
        return;
    if (!rest_instance_is_subscribed(instance)) {
        bool is_started =
            !group_client_is_in_flight(&instance->_auto_commit) && rest_instance_commit_assigned(instance);
        MAYBE(is_started); /* otherwise the next commit covers these polls */
        return;
    }
    for (int32_t i = 0; i < instance->partition_count && i < member->partition_count; i++) {
        if (instance->ranges[i]->next_offset < 0)
            continue;
        if (rest_is_in_another_topic(&member->partitions[i], instance->ranges[i]))
            member->progress[i].committed = -1;
        rest_take_position(&member->partitions[i], instance->ranges[i]);
    }
}

static void rest_instance_await_last_commit(struct rest_instance *instance)
{
    if (group_client_is_in_flight(&instance->_auto_commit))
        return;
    instance->resume = NULL;
    instance->request->next(instance->request);
}

/* A commit that is in flight covers only earlier polls, and must not overtake the last one. */
static void rest_instance_start_last_commit(struct rest_instance *instance)
{
    if (group_client_is_in_flight(&instance->_auto_commit))
        return;
    if (instance->settings.commits_automatically && !rest_instance_commit_assigned(instance)) {
        rest_fail_memory(instance->request);
        return;
    }
    instance->resume = rest_instance_await_last_commit;
    rest_instance_await_last_commit(instance);
}

void rest_instance_commit_then(struct rest_request *request, rest_handler *next)
{
    request->next = next;
    request->instance->resume = rest_instance_start_last_commit;
    rest_instance_start_last_commit(request->instance);
}

/* ---- closing ---- */

static void rest_instance_free(struct rest_instance *instance)
{
    struct rest_gateway *gateway = instance->user->gateway;
    if (instance->request != NULL)
        rest_reply(instance->request, 204);
    io_hook_stop(&instance->_next_request);
    group_client_release(&instance->_auto_commit);
    group_client_close(&instance->offsets);
    member_close(&instance->member);
    reader_close(&instance->reader);
    arena_fini(&instance->_assignment);
    list_remove(&instance->link);
    instance->user->references--;
    gateway->instance_count--;
    MEM_DELETE(gateway->mem, instance);
}

static void rest_instance_mark_closing(struct rest_instance *instance)
{
    struct rest_instance_key key = {instance->user, instance->group, instance->name};
    instance->_is_closing = true;
    map_remove(&instance->user->gateway->instances_by_name, rest_instance_hash(&key), rest_instance_has_key, &key);
    for (struct list *it; (it = list_pop_front(&instance->_queue)) != NULL;)
        rest_instance_fail_missing(CONTAINER_OF(it, struct rest_request, link));
}

static void rest_instance_close(struct rest_instance *instance)
{
    if (rest_instance_is_subscribed(instance))
        member_leave(&instance->member);
    else if (!group_client_is_in_flight(&instance->_auto_commit))
        rest_instance_free(instance);
}

static void rest_delete_when_committed(struct rest_request *request)
{
    rest_instance_mark_closing(request->instance);
    rest_instance_close(request->instance);
}

void rest_delete_instance(struct rest_request *request)
{
    if (!rest_instance_is_subscribed(request->instance)) {
        rest_instance_commit_then(request, rest_delete_when_committed);
        return;
    }
    rest_instance_acknowledge(request->instance);
    rest_delete_when_committed(request); /* the member commits before it leaves */
}

void rest_instances_sweep(struct rest_gateway *gateway)
{
    int64_t idle_ns = rest_after_ms(gateway, -gateway->options.instance_timeout_ms);
    LIST_EACH (it, &gateway->instances) {
        struct rest_instance *instance = CONTAINER_OF(it, struct rest_instance, link);
        bool is_unused = instance->request == NULL && list_empty(&instance->_queue) && !instance->_is_closing;
        bool is_idle = instance->_used_ns <= idle_ns;
        if (!is_unused || !(is_idle || instance->user->is_rejected || gateway->server.is_stopping))
            continue;
        if (instance->user->is_rejected)
            DIAG(gateway->io, DIAG_INFO, "a consumer instance with rejected credentials is removed",
                 "group=%s instance=%s", instance->_group, instance->_name);
        else if (!gateway->server.is_stopping)
            DIAG(gateway->io, DIAG_INFO, "an idle consumer instance is removed", "group=%s instance=%s",
                 instance->_group, instance->_name);
        rest_instance_mark_closing(instance);
        rest_instance_close(instance);
    }
}

static void rest_instance_group_changed(struct member *member)
{
    struct rest_instance *instance = CONTAINER_OF(member, struct rest_instance, member);
    if (member->state == MEMBER_IDLE && member->error != KAFKA_ERROR_NONE)
        DIAG(instance->user->gateway->io, DIAG_WARN, "the last commit of a consumer instance has failed",
             "group=%s reason=\"%s\"", instance->_group, kafka_error_text(member->error));
    if (instance->_is_closing) {
        rest_instance_free(instance);
        return;
    }
    if (member->state == MEMBER_IDLE)
        rest_instance_clear_partitions(instance);
    if (member->state == MEMBER_STABLE) {
        instance->_lacks_partitions =
            !rest_instance_set_partitions(instance, member->partitions, member->progress, member->partition_count);
        for (int32_t i = 0; i < member->partition_count; i++)
            member->progress[i].is_new = instance->_lacks_partitions;
        rest_instance_resolve(instance);
    }
    rest_instance_resume(instance);
}

/* ---- creating ---- */

/* Confluent's settings are strings, Strimzi's are JSON values. Both forms are accepted. */
static struct slice rest_setting_text(struct json_span value, struct arena *arena)
{
    return value.kind == JSON_KIND_STRING ? rest_string(value, arena) : value.text;
}

static bool rest_take_choice(struct slice text, const char *off, const char *on, bool *value)
{
    *value = http1_equal_ignoring_case(text, on);
    return *value || http1_equal_ignoring_case(text, off);
}

static const char *rest_take_reset(struct slice text, enum reader_reset *reset)
{
    if (http1_equal_ignoring_case(text, "earliest") || http1_equal_ignoring_case(text, "smallest"))
        *reset = READER_RESET_EARLIEST;
    else if (http1_equal_ignoring_case(text, "latest") || http1_equal_ignoring_case(text, "largest"))
        *reset = READER_RESET_LATEST;
    else if (http1_equal_ignoring_case(text, "none"))
        *reset = READER_RESET_NONE;
    else
        return "must be earliest, latest or none";
    return NULL;
}

/* The setting has two names, and a client for both dialects may send both. */
static const char *rest_take_auto_commit(struct slice text, struct rest_instance_settings *settings)
{
    bool is_enabled;
    if (!rest_take_choice(text, "false", "true", &is_enabled))
        return "must be true or false";
    if (settings->has_auto_commit && is_enabled != settings->commits_automatically)
        return "contradicts an earlier setting";
    settings->has_auto_commit = true;
    settings->commits_automatically = is_enabled;
    return NULL;
}

static const char rest_unknown_setting[] = "is not a setting of a consumer instance";

/* NULL, or what is wrong with it. */
static const char *rest_take_setting(struct rest_instance_settings *settings, struct slice key, struct slice text)
{
    int64_t number;
    bool is_number = http1_parse_number(text, &number);
    if (slice_equal_string(key, "format")) {
        settings->format = rest_format_named(text);
        return settings->format != REST_NO_FORMAT ? NULL : "must be " REST_FORMAT_NAMES;
    }
    if (slice_equal_string(key, "auto.offset.reset"))
        return rest_take_reset(text, &settings->reset);
    if (slice_equal_string(key, "auto.commit.enable") || slice_equal_string(key, "enable.auto.commit"))
        return rest_take_auto_commit(text, settings);
    if (slice_equal_string(key, "isolation.level"))
        return rest_take_choice(text, "read_uncommitted", "read_committed", &settings->reads_committed)
                   ? NULL
                   : "must be read_committed or read_uncommitted";
    if (slice_equal_string(key, "fetch.min.bytes")) /* a poll returns as soon as there is a record */
        return is_number || slice_equal_string(text, "-1") ? NULL : "must be a number";
    if (!slice_equal_string(key, "consumer.request.timeout.ms"))
        return rest_unknown_setting;
    settings->poll_ms = MIN(number, REST_POLL_MAX_MS);
    return is_number ? NULL : "must be a number of milliseconds";
}

/* Confluent's dialect ignores other consumer properties. It does not ignore what may be a misspelled or nested form of
 * a setting that decides what is read or committed. */
static bool rest_may_ignore_setting(struct slice key, struct json_span value)
{
    static const char *const words[] = {"auto", "commit", "offset", "reset", "isolation", "format"};
    if (slice_equal_string(key, "auto.commit.interval.ms") || slice_equal_string(key, "allow.auto.create.topics"))
        return true;
    for (size_t i = 0; i < COUNT_OF(words); i++)
        if (rest_mentions(key, words[i]))
            return false;
    return value.kind != JSON_KIND_OBJECT;
}

static bool rest_read_settings(struct rest_request *request, struct rest_instance_settings *settings,
                               struct slice *name)
{
    struct json_span body;
    if (!rest_read_object(request, &body))
        return false;
    struct json_items items = json_items_of(body);
    for (struct json_member member; json_next_member(&items, &member);) {
        struct slice key = rest_string(member.name, request->arena);
        if (rest_is_absent(member.value))
            continue;
        if (slice_equal_string(key, "name") || slice_equal_string(key, "id")) {
            *name = rest_string(member.value, request->arena);
            if (!rest_is_name(*name))
                return rest_fail(request, REST_BAD_PAYLOAD, "The name must be text of 1 to %d bytes.", REST_NAME_MAX);
            continue;
        }
        const char *problem = rest_take_setting(settings, key, rest_setting_text(member.value, request->arena));
        if (problem == NULL || (problem == rest_unknown_setting && !rest_is_strimzi(request) &&
                                rest_may_ignore_setting(key, member.value)))
            continue;
        return rest_fail(request, problem == rest_unknown_setting ? REST_BAD_PAYLOAD : REST_BAD_SETTING, "%.*s %s.",
                         (int)MIN(key.length, REST_NAME_MAX), (const char *)key.data, problem);
    }
    return true;
}

static struct rest_instance *rest_instance_new(struct rest_request *request, struct slice name,
                                               const struct rest_instance_settings *settings)
{
    struct rest_gateway *gateway = request->gateway;
    struct rest_instance_key key = {request->user, request->group, name};
    struct rest_instance *instance = MEM_NEW(gateway->mem, struct rest_instance);
    if (instance == NULL || !map_put(&gateway->instances_by_name, rest_instance_hash(&key), instance)) {
        MEM_DELETE(gateway->mem, instance);
        return NULL;
    }
    instance->user = request->user;
    instance->group = slice_of(memcpy(instance->_group, key.group.data, key.group.length), key.group.length);
    instance->name = slice_of(memcpy(instance->_name, name.data, name.length), name.length);
    instance->settings = *settings;
    instance->timer.fire = rest_instance_timer_fired;
    instance->_auto_commit.done = rest_instance_auto_commit_done;
    instance->_next_request.run = rest_instance_start_next;
    instance->_used_ns = io_now_ns(gateway->io);
    list_init(&instance->_queue);
    arena_init(&instance->_assignment, gateway->mem, REST_INSTANCE_ARENA_BYTES);
    group_client_init(&instance->offsets, &request->user->network, instance->group);
    member_init(
        &instance->member, &request->user->network,
        &(struct member_options){.on_change = rest_instance_group_changed,
                                 .group = instance->group,
                                 .prefers_range = true,
                                 .rebalance_timeout_ms = REST_INSTANCE_REBALANCE_MS,
                                 .commit_interval_ms = settings->commits_automatically ? REST_INSTANCE_COMMIT_MS : 0});
    reader_init(&instance->reader, &request->user->network,
                &(struct reader_options){.ready = rest_instance_reader_ready,
                                         .reads_committed = settings->reads_committed,
                                         .reset = settings->reset,
                                         .first_fetch_bytes = 1 << 20,
                                         .fetch_bytes = 1 << 20,
                                         .buffer_bytes = 4 << 20,
                                         .unpacked_max_bytes = 128 << 20});
    list_push_back(&gateway->instances, &instance->link);
    request->user->references++;
    gateway->instance_count++;
    return instance;
}

static void rest_add_segment(struct page *uri, const char *prefix, struct slice name)
{
    page_add(uri, "%s", prefix);
    for (size_t i = 0; i < name.length; i++) {
        uint8_t c = name.data[i];
        bool is_plain = (c >= '0' && c <= '9') || ((c | 0x20) >= 'a' && (c | 0x20) <= 'z') || strchr("-._~", c) != NULL;
        page_add(uri, is_plain ? "%c" : "%%%02X", c);
    }
}

static void rest_reply_instance(struct rest_request *request, const struct rest_instance *instance)
{
    const struct rest_options *options = &request->gateway->options;
    struct slice host = request->exchange->head.host;
    const char *scheme = options->tls != NULL ? "https" : "http";
    char text[REST_URI_SIZE];
    struct page uri = {text, 0, sizeof text};
    if (options->advertised_url != NULL)
        page_add(&uri, "%s", options->advertised_url);
    else if (rest_is_name(host))
        page_add(&uri, "%s://%.*s", scheme, SLICE_ARG(host));
    else
        page_add(&uri, "%s://localhost:%u", scheme, (unsigned)rest_gateway_port(request->gateway));
    rest_add_segment(&uri, "/consumers/", instance->group);
    rest_add_segment(&uri, "/instances/", instance->name);
    struct json_writer *json = rest_open_object(request);
    json_put_string(json, "instance_id", instance->name);
    json_put_text(json, "base_uri", text);
    rest_reply_object(request, 200);
}

void rest_create_instance(struct rest_request *request)
{
    struct rest_gateway *gateway = request->gateway;
    struct rest_instance_settings settings = {.format = REST_BINARY,
                                              .reset = READER_RESET_LATEST,
                                              .commits_automatically = true,
                                              .poll_ms = REST_DEFAULT_POLL_MS};
    char generated[64];
    snprintf(generated, sizeof generated, "rest-consumer-%016llx%016llx", (unsigned long long)io_random(gateway->io),
             (unsigned long long)io_random(gateway->io));
    struct slice name = slice_from_string(generated);
    struct rest_instance *instance;
    if (!rest_read_settings(request, &settings, &name))
        return;
    if (rest_instance_find(request, name) != NULL)
        rest_fail(request, REST_NAME_TAKEN, "Group %.*s already has an instance %.*s.", SLICE_ARG(request->group),
                  SLICE_ARG(name));
    else if (gateway->instance_count >= gateway->options.max_instances)
        rest_fail_limit(request, REST_TOO_MANY, "consumer instances", "--max-instances",
                        gateway->options.max_instances);
    else if ((instance = rest_instance_new(request, name, &settings)) == NULL)
        rest_fail_memory(request);
    else
        rest_reply_instance(request, instance);
}
