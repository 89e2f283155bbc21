/* ringmain txn list|describe|find-hanging|abort-hanging|terminate */
#include "core/controller/controller.h"
#include "core/coordinator/coordinator.h"
#include "core/meta/acl.h"
#include "core/wire/error.h"
#include "io/base/array.h"
#include "io/base/hash.h"
#include "net/tools/cli/cli.h"
#include "net/tools/cli/confirm.h"
#include "net/tools/cli/table.h"

typedef struct list_transactions_response_transaction_state listed;
typedef struct describe_producers_response_producer_state producer;

struct txn_options {
    const char *states[CLI_REPEAT_MAX], *producers[CLI_REPEAT_MAX];
    int state_count, producer_count;
    const char *longer, *pattern, *partition, *offset;
    bool dry_run, is_confirmed;
};

/* ---- list -------------------------------------------------------------------------------------------------------- */

static bool txn_list_at(struct cli *cli, int32_t node, const struct list_transactions_request *request,
                        struct list_transactions_response *response)
{
    int64_t until_ns = 0;
    do {
        if (!cli_call(cli, node, API_LIST_TRANSACTIONS, request, response))
            return false;
    } while (cli_await_coordinator(cli, response->error_code, &until_ns));
    return cli_accepted("Cannot list the transactions of a broker", SLICE_NULL, response->error_code, SLICE_NULL);
}

static bool list_broker(struct cli *cli, int32_t node, const struct list_transactions_request *request,
                        struct json *all)
{
    struct list_transactions_response response;
    if (!txn_list_at(cli, node, request, &response))
        return false;
    if (response.unknown_state_filters.count > 0)
        return cli_error("There is no state %.*s for transactions.",
                         SLICE_ARG(response.unknown_state_filters.items[0]));
    static const struct cli_table table = {.gap = 1, .widths = {-40, -16, 0, -12}};
    for (int32_t i = 0; i < response.transaction_states.count; i++) {
        const listed *txn = &response.transaction_states.items[i];
        if (!cli->json)
            CLI_ROW(&table, cli_table_text(&cli->arena, txn->transactional_id),
                    cli_table_text(&cli->arena, txn->transaction_state), "producer", CLI_INTEGER(txn->producer_id),
                    "coordinator", CLI_INTEGER(node));
        json_push(all, CLI_JSON_OBJECT({"id", cli_json_text(txn->transactional_id)},
                                       {"state", cli_json_text(txn->transaction_state)},
                                       {"producer_id", cli_json_int(txn->producer_id)},
                                       {"coordinator", cli_json_int(node)}));
    }
    return true;
}

static void txn_warn_of_missing(const struct metadata_response *metadata)
{
    int count = 0;
    for (int32_t t = 0; t < metadata->topics.count; t++) {
        const struct metadata_response_metadata_response_topic *topic = &metadata->topics.items[t];
        bool is_state_topic = slice_equal_string(topic->name, CONTROLLER_TRANSACTION_TOPIC);
        for (int32_t p = 0; is_state_topic && p < topic->partitions.count; p++)
            count += topic->partitions.items[p].leader_id < 0;
    }
    if (count > 0)
        cli_error("Transactions may be missing, because " CONTROLLER_TRANSACTION_TOPIC " has %d offline partition%s.",
                  count, count == 1 ? "" : "s");
}

static bool list_all(struct cli *cli, const struct list_transactions_request *request, struct json *all)
{
    struct metadata_response metadata;
    if (!cli_metadata(cli, NULL, -1, &metadata)) /* naming the topic would be a denial for most users */
        return false;
    txn_warn_of_missing(&metadata);
    bool ok = true;
    for (int32_t i = 0; ok && i < metadata.brokers.count; i++)
        ok = list_broker(cli, metadata.brokers.items[i].node_id, request, all);
    return ok;
}

static bool list(struct cli *cli, const struct txn_options *options)
{
    struct list_transactions_request request;
    struct slice states[CLI_REPEAT_MAX];
    int64_t ids[CLI_REPEAT_MAX];
    WIRE_DEFAULTS(list_transactions_request_schema, &request);
    for (int i = 0; i < options->state_count; i++)
        states[i] = slice_from_string(options->states[i]);
    for (int i = 0; i < options->producer_count; i++)
        if (!cli_number_in("--producer-id", options->producers[i], 0, INT64_MAX, &ids[i]))
            return false;
    if (!cli_number_in("--running-longer-than", options->longer, 0, INT64_MAX, &request.duration_filter))
        return false;
    request.state_filters.items = states;
    request.state_filters.count = options->state_count;
    request.producer_id_filters.items = ids;
    request.producer_id_filters.count = options->producer_count;
    request.transactional_id_pattern = slice_from_string(options->pattern);
    struct json *all = cli_json_array();
    bool ok = list_all(cli, &request, all);
    cli_print_json_if(ok && cli->json, all);
    return ok;
}

/* ---- describe ---------------------------------------------------------------------------------------------------- */

typedef struct describe_transactions_response_transaction_state described;

static struct json *describe_topics(struct cli *cli, const described *txn)
{
    struct json *list_of = cli_json_array();
    for (int32_t i = 0; i < txn->topics.count; i++)
        for (int32_t k = 0; k < txn->topics.items[i].partitions.count; k++) {
            struct slice topic = txn->topics.items[i].topic;
            int32_t partition = txn->topics.items[i].partitions.items[k];
            if (!cli->json)
                printf("  %.*s-%d\n", SLICE_ARG(topic), partition);
            json_push(list_of,
                      CLI_JSON_OBJECT({"topic", cli_json_text(topic)}, {"partition", cli_json_int(partition)}));
        }
    return list_of;
}

/* Waits while the coordinator is loading. False: the request has failed, and that has been printed. */
static bool txn_describe_at(struct cli *cli, int32_t node, struct slice name, const described **txn, int16_t *error)
{
    struct describe_transactions_request request = {.transactional_ids = {&name, 1}};
    struct describe_transactions_response response;
    int64_t until_ns = 0;
    do {
        if (!cli_call(cli, node, API_DESCRIBE_TRANSACTIONS, &request, &response))
            return false;
        *txn = response.transaction_states.items;
        *error = response.transaction_states.count == 1 ? (*txn)->error_code : KAFKA_ERROR_UNKNOWN_SERVER_ERROR;
    } while (cli_await_coordinator(cli, *error, &until_ns));
    return true;
}

/* NULL: the error has been printed. */
static const described *txn_describe(struct cli *cli, struct slice name, int32_t *node)
{
    const described *txn;
    int16_t error;
    if (!cli_find_coordinator(cli, CLIENT_COORDINATOR_TRANSACTION, name, node) ||
        !txn_describe_at(cli, *node, name, &txn, &error))
        return NULL;
    if (error == KAFKA_ERROR_NONE)
        return txn;
    cli_refused("Cannot describe transactional id", name, error, SLICE_NULL);
    return NULL;
}

static bool describe_one(struct cli *cli, const char *id, struct json *documents)
{
    struct slice name = slice_from_string(id);
    int32_t node;
    const described *txn = txn_describe(cli, name, &node);
    if (txn == NULL)
        return false;
    int64_t now_ms = io_wall_ms(cli->client.io), running_ms = -1;
    bool is_open =
        txn->transaction_start_time_ms >= 0 && (slice_equal_string(txn->transaction_state, "Ongoing") ||
                                                slice_equal_string(txn->transaction_state, "PrepareCommit") ||
                                                slice_equal_string(txn->transaction_state, "PrepareAbort"));
    if (is_open)
        running_ms = now_ms - txn->transaction_start_time_ms;
    if (!cli->json) {
        printf("%s  %.*s, coordinator %d, producer %lld epoch %d, timeout %d ms", cli_table_text(&cli->arena, name),
               SLICE_ARG(txn->transaction_state), node, (long long)txn->producer_id, txn->producer_epoch,
               txn->transaction_timeout_ms);
        printf(is_open ? ", open for %lld ms\n" : "\n", (long long)running_ms);
    }
    struct json *topics = describe_topics(cli, txn);
    json_push(documents,
              CLI_JSON_OBJECT({"id", cli_json_word(id)}, {"state", cli_json_text(txn->transaction_state)},
                              {"coordinator", cli_json_int(node)}, {"producer_id", cli_json_int(txn->producer_id)},
                              {"producer_epoch", cli_json_int(txn->producer_epoch)},
                              {"timeout_ms", cli_json_int(txn->transaction_timeout_ms)},
                              {"running_ms", is_open ? cli_json_int(running_ms) : json_new_null()},
                              {"partitions", topics}));
    return true;
}

/* ---- terminate --------------------------------------------------------------------------------------------------- */

/* A new epoch aborts the open transaction. The coordinator responds with CONCURRENT_TRANSACTIONS until the markers have
 * been written (Kafka's FenceProducersHandler). */
static bool txn_fence(struct cli *cli, int32_t node, const described *txn)
{
    enum { PAUSE_MS = 50 };
    struct init_producer_id_request request;
    struct init_producer_id_response response;
    int64_t until_ns = io_now_ns(cli->client.io) + (int64_t)cli->client.timeout_ms * 1000000;
    WIRE_DEFAULTS(init_producer_id_request_schema, &request);
    request.transactional_id = txn->transactional_id;
    request.transaction_timeout_ms = 1; /* transaction.max.timeout.ms may be lower than the producer's by now */
    for (;;) {
        enum err err = client_call(&cli->client, node, API_INIT_PRODUCER_ID, &request, &response, &cli->arena);
        if (err == ERR_STALLED && !client_gives_up(&cli->client, until_ns)) /* net/client/network_watch.h */
            continue;
        if (err != ERR_OK)
            return cli_error("%s", cli->client.why);
        int16_t error = response.error_code;
        if (error == KAFKA_ERROR_NONE)
            return true;
        if ((error != KAFKA_ERROR_CONCURRENT_TRANSACTIONS && error != KAFKA_ERROR_COORDINATOR_LOAD_IN_PROGRESS) ||
            client_gives_up(&cli->client, until_ns))
            return cli_refused("Cannot terminate the transaction of", txn->transactional_id, error, SLICE_NULL);
        client_retry(&cli->client, PAUSE_MS, until_ns, error);
    }
}

static bool txn_terminate_one(struct cli *cli, const char *id, struct json *documents)
{
    struct slice name = slice_from_string(id);
    int32_t node;
    const described *txn = txn_describe(cli, name, &node); /* InitProducerId would create a mistyped id */
    if (txn == NULL || !txn_fence(cli, node, txn))
        return false;
    if (!cli->json)
        printf("%s  fenced producer %lld epoch %d, whose transaction was in the state %.*s\n",
               cli_table_text(&cli->arena, name), (long long)txn->producer_id, txn->producer_epoch,
               SLICE_ARG(txn->transaction_state));
    json_push(documents,
              CLI_JSON_OBJECT({"id", cli_json_word(id)}, {"previous_state", cli_json_text(txn->transaction_state)},
                              {"producer_id", cli_json_int(txn->producer_id)},
                              {"producer_epoch", cli_json_int(txn->producer_epoch)}));
    return true;
}

static bool txn_terminate(struct cli *cli, const struct txn_options *options)
{
    return (options->is_confirmed ||
            confirm_prompt(cli, "The open transaction will be aborted, and its producer fenced. Continue?")) &&
           cli_for_each_name(cli, txn_terminate_one);
}

/* ---- hanging ones ------------------------------------------------------------------------------------------------ */

/* One open transaction on a partition; it hangs when no coordinator knows of it. */
struct open_txn {
    struct slice topic;
    int32_t partition, leader;
    producer state;
    struct open_txn *next;
    bool is_live; /* a coordinator knows it */
};

struct open_txns {
    struct open_txn *first, **last;
};

typedef struct metadata_response_metadata_response_topic topic_metadata;

typedef bool (*on_open)(struct cli *cli, const struct txn_options *options, const struct open_txn *open,
                        struct json *out);

/* Without an authorizer there are none. A user who may not list them can still search, but not abort. */
static bool txn_list_id_acls(struct cli *cli, struct describe_acls_response *response)
{
    struct describe_acls_request request = {.resource_type_filter = ACL_TRANSACTIONAL_ID,
                                            .resource_name_filter = SLICE_NULL,
                                            .pattern_type_filter = ACL_ANY_PATTERN,
                                            .principal_filter = SLICE_NULL,
                                            .host_filter = SLICE_NULL,
                                            .operation = ACL_ANY_OPERATION,
                                            .permission_type = ACL_ANY_PERMISSION};
    if (!cli_call(cli, CLIENT_ANY_BROKER, API_DESCRIBE_ACLS, &request, response))
        return false;
    if (response->error_code == KAFKA_ERROR_CLUSTER_AUTHORIZATION_FAILED) {
        cli_error("Without Describe on the cluster, a live transaction whose id an ACL hides seems to hang.");
        return strcmp(cli->words[0], "find-hanging") == 0;
    }
    return response->error_code == KAFKA_ERROR_SECURITY_DISABLED ||
           cli_accepted("Cannot list the ACLs", SLICE_NULL, response->error_code, response->error_message);
}

/* A coordinator leaves out the ids that the user may not describe. So this describes one id for each pattern that has
 * ACLs, and "*" for all other ids. A prefix gets an ending, because the same name may have literal ACLs too. */
static bool txn_check_ids_visible(struct cli *cli)
{
    struct describe_acls_response acls;
    struct describe_transactions_response response;
    if (!txn_list_id_acls(cli, &acls))
        return false;
    int32_t count = MAX(acls.resources.count, 0) + 1;
    struct slice *names = ARENA_ARRAY(&cli->arena, struct slice, (size_t)count);
    if (names == NULL)
        return cli_out_of_memory();
    names[0] = SLICE_LITERAL("*");
    for (int32_t i = 1; i < count; i++) {
        const struct describe_acls_response_describe_acls_resource *resource = &acls.resources.items[i - 1];
        names[i] = resource->resource_name;
        if (resource->pattern_type == ACL_PREFIXED)
            names[i] = slice_from_string(arena_printf(&cli->arena, "%.*s<any>", SLICE_ARG(resource->resource_name)));
        if (slice_is_null(names[i]))
            return cli_out_of_memory();
    }
    struct describe_transactions_request request = {.transactional_ids = {names, count}};
    if (!cli_call(cli, CLIENT_ANY_BROKER, API_DESCRIBE_TRANSACTIONS, &request, &response))
        return false;
    if (response.transaction_states.count < 1)
        return cli_unfit("DescribeTransactions");
    for (int32_t i = 0; i < response.transaction_states.count; i++) {
        const described *txn = &response.transaction_states.items[i];
        if (txn->error_code == KAFKA_ERROR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED)
            return cli_error("Cannot tell which transactions hang without Describe on all transactional ids. "
                             "It is denied for %.*s.", SLICE_ARG(txn->transactional_id));
    }
    return true;
}

/* The coordinators as one broker knows them. */
struct txn_coordinators {
    const topic_metadata *topic;
    int64_t epochs; /* the sum of their leader epochs, which grows when one moves */
};

/* Fails if one is offline. */
static bool txn_find_coordinators(struct cli *cli, int32_t node, struct txn_coordinators *found)
{
    struct slice name = SLICE_LITERAL(CONTROLLER_TRANSACTION_TOPIC);
    struct metadata_request *request = network_metadata_request(&cli->arena, &name, 1, false);
    struct metadata_response response;
    *found = (struct txn_coordinators){0};
    if (request == NULL)
        return cli_out_of_memory();
    if (!cli_call(cli, node, API_METADATA, request, &response))
        return false;
    if (response.topics.count != 1)
        return cli_unfit("Metadata");
    const topic_metadata *topic = found->topic = response.topics.items;
    if (topic->error_code != KAFKA_ERROR_NONE && topic->error_code != KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION)
        return cli_refused("Cannot describe topic", name, topic->error_code, SLICE_NULL);
    for (int32_t i = 0; i < topic->partitions.count; i++) {
        if (topic->partitions.items[i].leader_id < 0)
            return cli_error("Cannot tell which transactions hang while %.*s-%d is offline.", SLICE_ARG(name),
                             topic->partitions.items[i].partition_index);
        found->epochs += topic->partitions.items[i].leader_epoch + 1;
    }
    return true;
}

/* A broker lists nothing and reports no error for a partition that it leads, but has failed or not yet begun to load.
 * It does report one when it is asked to describe any id of that partition. */
static bool txn_check_loaded(struct cli *cli, int32_t node, int32_t partition, int32_t partition_count)
{
    char text[32];
    struct slice id;
    uint64_t attempt = 0;
    do {
        snprintf(text, sizeof text, "ringmain-%llx", (unsigned long long)hash_u64(attempt++, 0));
        id = slice_from_string(text);
    } while (coordinator_partition_in(partition_count, id) != partition);
    int16_t error;
    const described *txn;
    if (!txn_describe_at(cli, node, id, &txn, &error))
        return false;
    return error == KAFKA_ERROR_NONE || error == KAFKA_ERROR_TRANSACTIONAL_ID_NOT_FOUND ||
           cli_error("Cannot tell which transactions hang while broker %d has not loaded %s-%d. If this lasts, see "
                     "its log.",
                     node, CONTROLLER_TRANSACTION_TOPIC, partition);
}

/* No coordinator has moved, and this broker has loaded all of its own. */
static bool txn_check_coordinators(struct cli *cli, int32_t node, int64_t epochs)
{
    struct txn_coordinators now;
    if (!txn_find_coordinators(cli, node, &now))
        return false;
    if (now.epochs != epochs)
        return cli_error("A transaction coordinator has just moved. Run the command again.");
    for (int32_t i = 0, count = now.topic->partitions.count; i < count; i++) {
        int32_t partition = now.topic->partitions.items[i].partition_index;
        if (partition < 0 || partition >= count)
            return cli_unfit("Metadata");
        if (now.topic->partitions.items[i].leader_id == node && !txn_check_loaded(cli, node, partition, count))
            return false;
    }
    return true;
}

static bool txn_includes(const described *txn, const struct open_txn *open)
{
    for (int32_t i = 0; txn->producer_id == open->state.producer_id && i < txn->topics.count; i++)
        if (slice_equal(txn->topics.items[i].topic, open->topic))
            return ids_contain(txn->topics.items[i].partitions.items, txn->topics.items[i].partitions.count,
                               open->partition);
    return false;
}

/* The producer's current transaction does not end what an earlier one has left in other partitions. */
static bool txn_mark_live(struct cli *cli, const listed *live, struct open_txns *found)
{
    const described *txn = NULL;
    int32_t node;
    for (struct open_txn *open = found->first; open != NULL; open = open->next) {
        if (open->state.producer_id != live->producer_id)
            continue;
        if (txn == NULL && (txn = txn_describe(cli, live->transactional_id, &node)) == NULL)
            return false;
        open->is_live |= txn_includes(txn, open);
    }
    return true;
}

/* Marks what a coordinator will bring to an end. It fails rather than miss one, whose records an abort would lose. */
static bool txn_find_live(struct cli *cli, struct open_txns *found)
{
    struct list_transactions_request request;
    struct list_transactions_response response;
    struct metadata_response metadata;
    struct slice states[] = {SLICE_LITERAL("Ongoing"), SLICE_LITERAL("PrepareCommit"), SLICE_LITERAL("PrepareAbort"),
                             SLICE_LITERAL("PrepareEpochFence")};
    struct txn_coordinators coordinators;
    WIRE_DEFAULTS(list_transactions_request_schema, &request);
    request.state_filters.items = states;
    request.state_filters.count = COUNT_OF(states);
    if (!txn_check_ids_visible(cli) || !txn_find_coordinators(cli, CLIENT_ANY_BROKER, &coordinators) ||
        !cli_metadata(cli, NULL, 0, &metadata))
        return false;
    for (int32_t i = 0; i < metadata.brokers.count; i++) {
        int32_t node = metadata.brokers.items[i].node_id;
        if (!txn_check_coordinators(cli, node, coordinators.epochs) || !txn_list_at(cli, node, &request, &response) ||
            !txn_check_coordinators(cli, node, coordinators.epochs))
            return false;
        for (int32_t k = 0; k < response.transaction_states.count; k++)
            if (!txn_mark_live(cli, &response.transaction_states.items[k], found))
                return false;
    }
    return true;
}

/* Adds those of partitions that have the same leader. The others are added even if one partition fails. */
static bool txn_find_open(struct cli *cli, struct describe_producers_request_topic_request topic, int32_t leader,
                          struct open_txns *found)
{
    struct describe_producers_response response;
    struct describe_producers_request request = {.topics = {&topic, 1}};
    if (leader < 0)
        return cli_refused("Cannot describe the producers of topic", topic.name, KAFKA_ERROR_LEADER_NOT_AVAILABLE,
                           SLICE_NULL);
    if (!cli_call(cli, leader, API_DESCRIBE_PRODUCERS, &request, &response))
        return false;
    if (response.topics.count != 1 || response.topics.items[0].partitions.count != topic.partition_indexes.count)
        return cli_unfit("DescribeProducers");
    bool ok = true;
    for (int32_t i = 0; i < topic.partition_indexes.count; i++) {
        const struct describe_producers_response_partition_response *partition =
            &response.topics.items[0].partitions.items[i];
        if (ok && partition->error_code != KAFKA_ERROR_NONE)
            ok = cli_refused("Cannot describe the producers of topic", topic.name, partition->error_code,
                             partition->error_message);
        for (int32_t k = 0; k < partition->active_producers.count; k++) {
            struct open_txn open = {topic.name, partition->partition_index, leader,
                                    partition->active_producers.items[k], NULL, false};
            if (open.state.current_txn_start_offset < 0)
                continue;
            *found->last = arena_copy(&cli->arena, &open, sizeof open);
            if (*found->last == NULL)
                return cli_out_of_memory();
            found->last = &(*found->last)->next;
        }
    }
    return ok;
}

/* One request for each leader. `only`: a partition, or -1. */
static bool txn_find_open_in_topic(struct cli *cli, const topic_metadata *topic, int64_t only, struct open_txns *found)
{
    if (topic->error_code != KAFKA_ERROR_NONE)
        return cli_refused("Cannot describe topic", topic->name, topic->error_code, SLICE_NULL);
    int32_t *indexes = ARENA_ARRAY(&cli->arena, int32_t, (size_t)topic->partitions.count + 1);
    int32_t *leaders = ARENA_ARRAY(&cli->arena, int32_t, (size_t)topic->partitions.count + 1), leader_count = 0;
    if (indexes == NULL || leaders == NULL)
        return cli_out_of_memory();
    bool ok = true;
    for (int32_t i = 0; i < topic->partitions.count; i++) {
        int32_t leader = topic->partitions.items[i].leader_id, count = 0;
        if ((only >= 0 && only != topic->partitions.items[i].partition_index) ||
            ids_contain(leaders, leader_count, leader))
            continue;
        leaders[leader_count++] = leader;
        for (int32_t k = i; k < (only >= 0 ? i + 1 : topic->partitions.count); k++)
            if (topic->partitions.items[k].leader_id == leader)
                indexes[count++] = topic->partitions.items[k].partition_index;
        struct describe_producers_request_topic_request wanted = {.name = topic->name,
                                                                  .partition_indexes = {indexes, count}};
        ok &= txn_find_open(cli, wanted, leader, found);
    }
    if (only >= 0 && leader_count == 0)
        return cli_error("Topic %.*s has no partition %lld.", SLICE_ARG(topic->name), (long long)only);
    return ok;
}

/* It may have ended between the first look at its partition and the look at the coordinators. */
static bool txn_check_still_open(struct cli *cli, struct open_txn *open, bool *is_open)
{
    struct open_txns now = {.last = &now.first};
    struct describe_producers_request_topic_request wanted = {.name = open->topic,
                                                              .partition_indexes = {&open->partition, 1}};
    bool ok = txn_find_open(cli, wanted, open->leader, &now);
    *is_open = false;
    for (const struct open_txn *other = now.first; other != NULL; other = other->next)
        *is_open |= other->state.producer_id == open->state.producer_id &&
                    other->state.current_txn_start_offset == open->state.current_txn_start_offset;
    return ok;
}

/* A transaction hangs if it is open both before and after the coordinators have denied knowing it. A topic that cannot
 * be examined fails the command, but does not hide what the others have. */
static bool txn_each_hanging(struct cli *cli, const struct txn_options *options, on_open visit, struct json *out)
{
    bool has_topic = cli->word_count > 1;
    struct slice name = has_topic ? slice_from_string(cli->words[1]) : SLICE_NULL;
    struct metadata_response metadata;
    struct open_txns found = {.last = &found.first};
    int64_t only = -1;
    if (!cli_number_in("--partition", options->partition, 0, INT32_MAX, &only) ||
        !cli_metadata(cli, &name, has_topic ? 1 : -1, &metadata))
        return false;
    if (has_topic && metadata.topics.count != 1)
        return cli_unfit("Metadata");
    bool is_complete = true;
    for (int32_t i = 0; i < metadata.topics.count; i++)
        is_complete &= txn_find_open_in_topic(cli, &metadata.topics.items[i], only, &found);
    bool ok = found.first == NULL || txn_find_live(cli, &found), is_open;
    for (struct open_txn *open = found.first; ok && open != NULL; open = open->next)
        if (!open->is_live)
            ok = txn_check_still_open(cli, open, &is_open) && (!is_open || visit(cli, options, open, out));
    return ok && is_complete;
}

static struct json *json_of(const struct open_txn *open)
{
    return CLI_JSON_OBJECT({"topic", cli_json_text(open->topic)}, {"partition", cli_json_int(open->partition)},
                           {"producer_id", cli_json_int(open->state.producer_id)},
                           {"producer_epoch", cli_json_int(open->state.producer_epoch)},
                           {"start_offset", cli_json_int(open->state.current_txn_start_offset)},
                           {"last_ms", cli_json_int(open->state.last_timestamp)}, {"hangs", json_new_bool(true)});
}

static bool show_open(struct cli *cli, const struct txn_options *options, const struct open_txn *open, struct json *out)
{
    if (!cli->json)
        printf("%.*s-%d  start offset %lld, producer %lld epoch %d, last record %lld ms ago\n", SLICE_ARG(open->topic),
               open->partition, (long long)open->state.current_txn_start_offset, (long long)open->state.producer_id,
               open->state.producer_epoch, (long long)(io_wall_ms(cli->client.io) - open->state.last_timestamp));
    json_push(out, json_of(open));
    return true;
}

static bool write_abort(struct cli *cli, const struct open_txn *open)
{
    struct write_txn_markers_response response;
    int32_t partition = open->partition;
    struct write_txn_markers_request_writable_txn_marker_topic topic = {.name = open->topic,
                                                                        .partition_indexes = {&partition, 1}};
    struct write_txn_markers_request_writable_txn_marker marker = {
        .producer_id = open->state.producer_id,
        .producer_epoch = (int16_t)open->state.producer_epoch,
        .coordinator_epoch = MAX(open->state.coordinator_epoch, 0),
        .topics = {&topic, 1}};
    struct write_txn_markers_request request = {.markers = {&marker, 1}};
    if (!cli_call(cli, open->leader, API_WRITE_TXN_MARKERS, &request, &response))
        return false;
    int16_t error = KAFKA_ERROR_UNKNOWN_SERVER_ERROR;
    if (response.markers.count == 1 && response.markers.items[0].topics.count == 1 &&
        response.markers.items[0].topics.items[0].partitions.count == 1)
        error = response.markers.items[0].topics.items[0].partitions.items[0].error_code;
    return cli_accepted("Cannot abort a transaction in topic", open->topic, error, SLICE_NULL);
}

static bool abort_open(struct cli *cli, const struct txn_options *options, const struct open_txn *open,
                       struct json *out)
{
    int64_t offset = -1;
    if (!cli_number_in("--start-offset", options->offset, 0, INT64_MAX, &offset))
        return false;
    if (offset >= 0 && offset != open->state.current_txn_start_offset)
        return true;
    if (!options->dry_run && !write_abort(cli, open))
        return false;
    if (!cli->json)
        printf("%s %.*s-%d  start offset %lld, producer %lld\n", options->dry_run ? "would abort" : "aborted",
               SLICE_ARG(open->topic), open->partition, (long long)open->state.current_txn_start_offset,
               (long long)open->state.producer_id);
    json_push(out, json_of(open));
    return true;
}

static bool hanging(struct cli *cli, const struct txn_options *options, on_open visit)
{
    struct json *out = cli_json_array();
    bool ok = txn_each_hanging(cli, options, visit, out);
    if (ok && options->offset != NULL && json_length(out) == 0) /* it was named, and is not there */
        return cli_error("No hanging transaction starts at offset %s of %s-%s.", options->offset, cli->words[1],
                         options->partition);
    if (ok && !cli->json && json_length(out) == 0)
        printf("No hanging transaction was found.\n");
    cli_print_json_if(ok && cli->json, out);
    return ok;
}

/* ---- the command ------------------------------------------------------------------------------------------------- */

static bool txn_describe_each(struct cli *cli, const struct txn_options *options)
{
    return cli_for_each_name(cli, describe_one);
}

static bool txn_find_hanging(struct cli *cli, const struct txn_options *options)
{
    return hanging(cli, options, show_open);
}

static bool txn_abort_hanging(struct cli *cli, const struct txn_options *options)
{
    return hanging(cli, options, abort_open);
}

static const struct {
    struct cli_subcommand row;
    bool (*run)(struct cli *cli, const struct txn_options *options);
} txn_subcommands[] = {
    {{"list", "", "List the transactional ids and their states.",
      "--state --producer-id --running-longer-than --pattern", .synonyms = "ls"},
     list},
    {{"describe", "ID...", "Show the producer, the state and the partitions of a transaction.", .options = NULL},
     txn_describe_each},
    {{"find-hanging", "[TOPIC]", "Find open transactions that no coordinator knows.", "--partition",
      .rules = {{RULE_NEEDS, "--partition", "TOPIC"}}},
     txn_find_hanging},
    {{"abort-hanging", "TOPIC", "Abort open transactions that no coordinator knows.",
      "--partition --start-offset --dry-run", .rules = {{RULE_NEEDS, "--start-offset", "--partition"}},
      .changes = true},
     txn_abort_hanging},
    {{"terminate", "ID...", "Abort the transaction of a transactional id, and fence its producer.", "--yes",
      .changes = true},
     txn_terminate},
};

int txn_command(int argc, char **argv)
{
    struct txn_options options = {0};
    const struct cli_option list_of[] = {
        {"--state", "STATE", "List only transactions in this state. May be repeated.", options.states,
         &options.state_count, NULL},
        {"--producer-id", "N", "List only the transactions of this producer id. May be repeated.", options.producers,
         &options.producer_count, NULL},
        {"--running-longer-than", "MS", "List only transactions that have been running for more than MS milliseconds.",
         .texts = &options.longer},
        {"--pattern", "REGEX", "List only transactional ids that match REGEX in full.", .texts = &options.pattern},
        {"--partition", "N", "Select only partition N of TOPIC.", .texts = &options.partition},
        {"--start-offset", "N", "Abort only the transaction that starts at offset N.", .texts = &options.offset},
        {"--dry-run", NULL, "Show what would be aborted.", .flag = &options.dry_run},
        CONFIRM_OPTION(&options.is_confirmed),
    };
    struct cli cli = {.usage = "ringmain txn SUBCOMMAND [ID|TOPIC]... [OPTION]...",
                      .examples = "  ringmain txn list --state Ongoing --running-longer-than 60000\n"
                                  "  ringmain txn describe billing-1 --json\n"
                                  "  ringmain txn find-hanging\n"
                                  "  ringmain txn abort-hanging orders --partition 3 --start-offset 4711\n"
                                  "  ringmain txn terminate billing-1\n",
                      CLI_OPTIONS(list_of),
                      CLI_SUBCOMMANDS(txn_subcommands)};
    int code = cli_parse(&cli, argc, argv);
    if (code >= 0)
        return code;
    return cli_connect(&cli) ? cli_finish(&cli, txn_subcommands[cli.subcommand].run(&cli, &options)) : CLI_FAILED;
}
