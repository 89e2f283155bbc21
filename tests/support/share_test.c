#include "tests/support/share_test.h"

#include "core/share/state_messages.h"

enum { KEY_TYPE_SHARE = 2, TRIES = 100 };

static const struct slice group = {(const uint8_t *)"g", 1};

void share_test_join(struct share_test_member *member, const char *id, const struct topic *topic, int partition_count)
{
    *member = (struct share_test_member){
        .client = &handler.client,
        .request = {.group_id = group,
                    .member_id = slice_from_string(id),
                    .max_wait_ms = 1000,
                    .min_bytes = 1,
                    .max_bytes = 1 << 20,
                    .max_records = 500,
                    .batch_size = 500,
                    .topics = {&member->topic, 1}},
        .topic = {.topic_id = topic->id, .partitions = {member->partitions, partition_count}}};
    for (int i = 0; i < partition_count; i++)
        member->partitions[i].partition_index = i;
}

void share_test_send(struct share_test_member *member)
{
    assert_int_equal(client_send(member->client, CLIENT_ANY_BROKER, API_SHARE_FETCH, &member->request), ERR_OK);
    member->request.share_session_epoch++;
    member->partitions[0].acknowledgement_batches.count = 0;
}

static const char *share_test_describe(const char *text, const struct share_fetch_response_partition *partition)
{
    const char *prefix =
        partition->partition_index == 0 ? "" : arena_printf(&handler.arena, "%d:", partition->partition_index);
    if (partition->error_code != KAFKA_ERROR_NONE)
        text = arena_printf(&handler.arena, "%s %s%s", text, prefix, kafka_error_name(partition->error_code));
    for (int32_t i = 0; i < partition->acquired_records.count; i++) {
        const struct share_acquired_records *range = &partition->acquired_records.items[i];
        text = arena_printf(&handler.arena, "%s %s%lld-%lld/%d", text, prefix, (long long)range->first_offset,
                            (long long)range->last_offset, range->delivery_count);
    }
    return text;
}

const char *share_test_receive(struct share_test_member *member)
{
    const struct share_fetch_response *response = &member->response;
    const char *text = "";
    assert_int_equal(client_receive(member->client, CLIENT_ANY_BROKER, &member->response, &handler.arena), ERR_OK);
    if (response->error_code != KAFKA_ERROR_NONE)
        return kafka_error_name(response->error_code);
    for (int32_t t = 0; t < response->responses.count; t++)
        for (int32_t p = 0; p < response->responses.items[t].partitions.count; p++)
            text = share_test_describe(text, &response->responses.items[t].partitions.items[p]);
    return text + (text[0] == ' ');
}

const char *share_test_fetch(struct share_test_member *member)
{
    share_test_send(member);
    return share_test_receive(member);
}

int16_t share_test_acknowledge(struct share_test_member *member, int64_t first, int64_t last, int8_t type)
{
    struct share_acknowledgement_batch batch = {
        .first_offset = first, .last_offset = last, .acknowledge_types = {&type, 1}};
    struct share_request_partition partition = {.acknowledgement_batches = {&batch, 1}};
    struct share_request_topic topic = {.topic_id = member->topic.topic_id, .partitions = {&partition, 1}};
    struct share_acknowledge_request request = {.group_id = group,
                                                .member_id = member->request.member_id,
                                                .share_session_epoch = member->request.share_session_epoch++,
                                                .is_renew_ack = type == SHARE_RENEW,
                                                .topics = {&topic, 1}};
    struct share_acknowledge_response response;
    handler_ask(API_SHARE_ACKNOWLEDGE, &request, &response);
    if (response.error_code != KAFKA_ERROR_NONE)
        return response.error_code;
    return response.responses.items[0].partitions.items[0].error_code;
}

void share_test_close_session(struct share_test_member *member)
{
    member->request.share_session_epoch = -1;
    assert_string_equal(share_test_fetch(member), "");
}

struct share_request share_test_state(struct share_request request, const struct topic *topic)
{
    struct slice key = SLICE_LITERAL("g:AAAAAAAAAAAAAAAAAAAAAg:0");
    struct find_coordinator_response found;
    handler_ask(API_FIND_COORDINATOR,
                &(struct find_coordinator_request){.key_type = KEY_TYPE_SHARE, .coordinator_keys = {&key, 1}}, &found);
    request.key = (struct share_key){group, topic->id, request.key.partition};
    const struct wire_api *api = share_action_api(request.action);
    const void *message = share_message_build(&handler.arena, api->request, &request, 1);
    void *response = arena_alloc(&handler.arena, api->response->root->size);
    assert_true(message != NULL && response != NULL);
    for (int i = 0;; i++) {
        int32_t count;
        handler_ask(api->key, message, response);
        const struct share_request *result = share_message_parse(&handler.arena, api->response, response, &count);
        assert_int_equal(count, 1);
        if (result->error != KAFKA_ERROR_COORDINATOR_LOAD_IN_PROGRESS && result->error != KAFKA_ERROR_NOT_COORDINATOR)
            return *result;
        assert_true(i < TRIES);
        client_pause(&handler.client, 20);
    }
}

void share_test_initialize(const struct topic *topic, int32_t partition, int32_t state_epoch, int64_t start_offset)
{
    struct share_request request = {.action = SHARE_INITIALIZE,
                                    .key.partition = partition,
                                    .state_epoch = state_epoch,
                                    .start_offset = start_offset};
    assert_int_equal(share_test_state(request, topic).error, KAFKA_ERROR_NONE);
}

void share_test_configure(const char *key, const char *value)
{
    handler_commit(&(struct meta_record){.type = META_CONFIG,
                                         .config = {.resource_type = CONFIG_RESOURCE_GROUP,
                                                    .resource_name = group,
                                                    .name = slice_from_string(key),
                                                    .value = slice_from_string(value)}});
}

void share_test_produce(const struct topic *topic, int32_t partition, int count, const struct batch_header *header)
{
    struct batch_builder builder;
    size_t most = BATCH_HEADER_BYTES + (size_t)count * (BATCH_RECORD_OVERHEAD + 8);
    void *bytes = arena_alloc(&handler.arena, most);
    assert_non_null(bytes);
    batch_builder_init(&builder, bytes, most);
    for (int i = 0; i < count; i++)
        assert_true(batch_builder_add(&builder, io_wall_ms(handler.client.io), SLICE_LITERAL("k"), SLICE_LITERAL("job"),
                                      SLICE_NULL, 0));
    assert_int_equal(handler_produce(topic, partition, batch_builder_finish(&builder, header), -1)->error_code, 0);
}

void share_test_restart(void)
{
    client_drop_responses(&handler.client);
    client_close(&handler.client);
    sim_broker_stop(&handler.host);
    sim_broker_boot(&handler.host);
    while (!handler.host.ready)
        sim_broker_turn(&handler.host);
    handler_connect();
}
