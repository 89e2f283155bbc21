/* `ringmain mirror check` and `ringmain mirror describe`. Neither changes anything. */
#include "net/tools/cli/mirror/mirror.h"
#include "net/tools/cli/table.h"

static void mirror_describe_require(struct mirror_round *round, struct mirror_topic *topic, enum mirror_side side,
                                    enum acl_operation operation, const char *what)
{
    const mirror_metadata *metadata = topic->sides[side].metadata;
    if (metadata != NULL && !mirror_is_authorized(metadata->topic_authorized_operations, operation))
        topic->cause =
            mirror_refusal(round, side, what, topic->name, KAFKA_ERROR_TOPIC_AUTHORIZATION_FAILED,
                           slice_from_string(CLI_CELL("The mirror needs %s on it.", acl_operation_name(operation))));
}

/* Returns the number of processes, or -1 if it is unknown. */
static int mirror_describe_try_all(struct mirror_round *round, struct mirror_copier *copier)
{
    round->is_dry_run = round->renews_offsets = true;
    mirror_open_copier(round->mirror, MIRROR_INSPECT, copier);
    if (!mirror_topics_read(round))
        return -1;
    MIRROR_EACH_TOPIC (topic, round) {
        if (topic->state == MIRROR_PENDING)
            mirror_describe_require(round, topic, MIRROR_SOURCE, ACL_READ, "read the topic");
        if (topic->state == MIRROR_MIRRORING && round->mirror->follows_deletions)
            mirror_describe_require(round, topic, MIRROR_DESTINATION, ACL_DELETE, "move the log start of topic");
    }
    mirror_inspect(round, copier);
    mirror_create_topics(round);
    mirror_copy_settings(round, copier);
    mirror_copy_offsets(round, copier);
    mirror_copy_acls(round);
    return MAX(mirror_count_processes(round), 0);
}

/* ---- check ------------------------------------------------------------------------------------------------------- */

/* The SCRAM users, sorted. False: the cluster does not tell. */
static bool mirror_check_read_users(struct mirror_round *optional, enum mirror_side side, struct slice **users,
                                    int *count)
{
    const struct describe_user_scram_credentials_response *response =
        mirror_call(optional, side, NETWORK_ANY_BROKER, API_DESCRIBE_USER_SCRAM_CREDENTIALS,
                    &(struct describe_user_scram_credentials_request){.users.count = -1});
    for (int32_t i = 0; response != NULL && i < response->results.count; i++)
        ARRAY_APPEND(&optional->arena, *users, *count, &response->results.items[i].user);
    ARRAY_SORT(*users, *count, array_compare_slices);
    return response != NULL && response->error_code == KAFKA_ERROR_NONE;
}

static struct names mirror_check_missing_users(struct mirror_round *round)
{
    struct mirror_round optional;
    struct names missing = {0};
    struct slice *wanted = NULL, *present = NULL;
    int wanted_count = 0, present_count = 0;
    mirror_round_init(&optional, round->mirror);
    if (!mirror_check_read_users(&optional, MIRROR_SOURCE, &wanted, &wanted_count))
        mirror_warning(round, "The source does not list its SCRAM users. That needs Describe on the cluster.");
    mirror_check_read_users(&optional, MIRROR_DESTINATION, &present, &present_count);
    for (int i = 0; i < wanted_count; i++)
        if (present_count == 0 ||
            bsearch(&wanted[i], present, (size_t)present_count, sizeof *present, array_compare_slices) == NULL)
            names_add(&missing, &round->arena, arena_string(&round->arena, wanted[i].data, wanted[i].length));
    round->arena.failed |= optional.arena.failed;
    mirror_round_fini(&optional);
    return missing;
}

static void mirror_check_print(struct mirror_round *round, const char *heading, const struct names *names)
{
    if (round->mirror->cli->json || round->arena.failed)
        return;
    printf("%s:%s\n", heading, names->count == 0 ? " none" : "");
    for (int i = 0; i < names->count; i++)
        printf("  %s\n", cli_table_text(&round->arena, slice_from_string(names->items[i])));
}

int mirror_check(struct mirror_round *round)
{
    struct mirror_copier copier;
    struct mirror_call *calls;
    struct names topics = {0}, users = {0};
    mirror_describe_try_all(round, &copier);
    mirror_require_healthy(round, &copier);
    mirror_copier_close(&copier);
    if (round->mirror->groups.include.count == 0) /* otherwise ListGroups has tried each advertised address */
        mirror_call_brokers(round, MIRROR_SOURCE, API_METADATA, &(struct metadata_request){0}, &calls);
    MIRROR_EACH_TOPIC (topic, round) {
        if (topic->state == MIRROR_WRITABLE)
            mirror_problem(round,
                           "The destination has a writable topic '%.*s', so it is not copied. Add it to "
                           "mirror.topics.exclude, or delete it there if its records are not needed.",
                           SLICE_ARG(topic->name));
        else if (topic->state == MIRROR_MIRRORING || topic->state == MIRROR_PENDING)
            names_add(&topics, &round->arena, arena_string(&round->arena, topic->name.data, topic->name.length));
    }
    if (round->metadata[MIRROR_SOURCE] != NULL && round->metadata[MIRROR_DESTINATION] != NULL) {
        users = mirror_check_missing_users(round);
        mirror_check_print(round, "Topics to copy", &topics);
        mirror_check_print(round, "Groups to copy", &round->groups);
        mirror_check_print(round, "SCRAM users to create in the destination", &users);
    }
    return mirror_report(round, CLI_JSON_OBJECT({"topics", mirror_json_names(&topics)},
                                                {"groups", mirror_json_names(&round->groups)},
                                                {"users", mirror_json_names(&users)}));
}

/* ---- describe ---------------------------------------------------------------------------------------------------- */

static enum mirror_state mirror_describe_partition(struct json *rows, const struct mirror_copier *copier,
                                                   const struct mirror_topic *topic, int32_t index)
{
    static const char *const names[] = {[MIRROR_MIRRORING] = "mirroring",
                                        [MIRROR_WAITING] = "waiting",
                                        [MIRROR_STOPPED] = "stopped",
                                        [MIRROR_PENDING] = "pending",
                                        [MIRROR_WRITABLE] = "writable"};
    const struct mirror_partition *partition = mirror_copier_find(copier, topic->name, index);
    enum mirror_state state = topic->state == MIRROR_MIRRORING ? MIRROR_PENDING : topic->state;
    const char *cause = topic->cause;
    if (partition != NULL) {
        state = partition->state;
        cause = partition->cause[0] == '\0' ? NULL : partition->cause;
    }
    json_push(rows, CLI_JSON_OBJECT({"topic", cli_json_text(topic->name)}, {"partition", cli_json_int(index)},
                                    {"state", cli_json_word(names[state])},
                                    {"source_end", cli_json_known(partition == NULL ? -1 : partition->source_end)},
                                    {"copy_end", cli_json_known(partition == NULL ? -1 : partition->copy_end)},
                                    {"lag", cli_json_known(partition == NULL ? -1 : mirror_partition_lag(partition))},
                                    {"cause", cli_json_text(slice_from_string(cause))}));
    return state;
}

int mirror_describe(struct mirror_round *round)
{
    struct mirror_copier copier;
    struct json *rows = cli_json_array();
    int process_count = mirror_describe_try_all(round, &copier);
    bool is_healthy = true, needs_process = false;
    MIRROR_EACH_TOPIC (topic, round) {
        int32_t count =
            MAX(mirror_partition_count(topic, MIRROR_SOURCE), mirror_partition_count(topic, MIRROR_DESTINATION));
        for (int32_t i = 0; i < count; i++) {
            enum mirror_state state = mirror_describe_partition(rows, &copier, topic, i);
            is_healthy &= state != MIRROR_WAITING && state != MIRROR_STOPPED;
            needs_process |= state != MIRROR_WRITABLE;
        }
    }
    mirror_copier_close(&copier);
    mirror_verify_writable(round);
    if (!round->mirror->cli->json && process_count >= 0)
        printf("The mirror %s has %d running process%s.\n\n", round->mirror->name, process_count,
               process_count == 1 ? "" : "es");
    int code =
        mirror_report(round, CLI_JSON_OBJECT({"name", cli_json_word(round->mirror->name)},
                                             {"processes", cli_json_known(process_count)}, {"partitions", rows}));
    return is_healthy && (process_count > 0 || !needs_process) ? code : CLI_FAILED;
}
