/* ringmain group list|describe|lag|reset-offsets|delete|delete-offsets */
#include "core/wire/error.h"
#include "core/wire/text.h"
#include "io/base/page.h"
#include "net/tools/cli/admin_commands.h"
#include "net/tools/cli/confirm.h"
#include "net/tools/cli/group/group_delete.h"
#include "net/tools/cli/group/group_reset.h"
#include "net/tools/cli/table.h"

#include <strings.h>

enum { NAME_SHOWN_BYTES = 300 };

/* ---- list ---------------------------------------------------------------------------------------------------------
 */

/* GROUP_TYPE_COUNT: there is no such type. */
static enum group_type type_named(struct slice name)
{
    enum group_type type = GROUP_TYPE_CLASSIC;
    while (type < GROUP_TYPE_COUNT && (name.length != strlen(group_type_name(type)) ||
                                       strncasecmp((const char *)name.data, group_type_name(type), name.length) != 0))
        type++;
    return type;
}

/* Brokers before Kafka 3.8 have only classic groups, and name no type. */
static const char *type_name_of(struct slice listed)
{
    enum group_type type = listed.length == 0 ? GROUP_TYPE_CLASSIC : type_named(listed);
    return type == GROUP_TYPE_COUNT ? "unknown" : group_type_name(type);
}

static bool list_broker(struct cli *cli, int32_t node, const struct list_groups_request *request,
                        const char *wanted_type, struct json *groups)
{
    static const struct cli_table table = {.gap = 1, .widths = {-40, -20, -10}};
    struct list_groups_response response;
    if (!group_list_at(cli, node, request, &response))
        return false;
    CLI_SORT_BY_FIRST(response.groups.items, response.groups.count, group_id);
    for (int32_t i = 0; i < response.groups.count; i++) {
        const struct list_groups_response_listed_group *group = &response.groups.items[i];
        const char *type = type_name_of(group->group_type);
        if (wanted_type != NULL && strcasecmp(wanted_type, type) != 0)
            continue;
        if (!cli->json)
            CLI_ROW(&table, cli_table_text(&cli->arena, group->group_id),
                    cli_table_text(&cli->arena, group->group_state), cli_table_text(&cli->arena, group->protocol_type),
                    type);
        json_push(groups, CLI_JSON_OBJECT({"group", cli_json_text(group->group_id)}, {"type", cli_json_word(type)},
                                          {"state", cli_json_text(group->group_state)},
                                          {"protocol_type", cli_json_text(group->protocol_type)},
                                          {"coordinator", cli_json_int(node)}));
    }
    return true;
}

/* A broker finds no group in a state that does not exist, and says nothing of it. */
static bool is_state(const char *name)
{
    static const char *const states[] = {"PreparingRebalance", "CompletingRebalance", "Stable",   "Dead",   "Empty",
                                         "Assigning",          "Reconciling",         "NotReady", "Unknown"};
    for (size_t i = 0; i < COUNT_OF(states); i++)
        if (strcasecmp(name, states[i]) == 0)
            return true;
    char text[WHY_SIZE];
    struct page list = {text, 0, sizeof text};
    for (size_t i = 0; i < COUNT_OF(states); i++)
        page_add(&list, "%s %s", i == 0 ? "" : ",", states[i]);
    return cli_error("There is no state %s. A group's state is one of%s", name, text);
}

static bool list(struct cli *cli, const struct group_options *options)
{
    struct metadata_response metadata;
    struct slice states[CLI_REPEAT_MAX];
    for (int i = 0; i < options->state_count; i++)
        if (!is_state(options->states[i]))
            return false;
    if (options->type != NULL && type_named(slice_from_string(options->type)) == GROUP_TYPE_COUNT)
        return cli_error("There is no type %s. A group's type is classic, consumer, share or streams.", options->type);
    for (int i = 0; i < options->state_count; i++)
        states[i] = slice_from_string(options->states[i]);
    struct list_groups_request request = {.states_filter = {states, options->state_count}};
    if (!cli_metadata(cli, NULL, -1, &metadata))
        return false;
    group_warn_of_missing(&metadata);
    struct json *groups = cli_json_array();
    bool ok = true;
    for (int32_t i = 0; ok && i < metadata.brokers.count; i++)
        ok = list_broker(cli, metadata.brokers.items[i].node_id, &request, options->type, groups);
    cli_print_json_if(cli->json && ok, groups);
    return ok;
}

/* ---- describe -----------------------------------------------------------------------------------------------------
 */

static const struct cli_table offset_table = {.indent = 2, .gap = 2, .widths = {-30, 9, 12, 12, 10}};
static const struct cli_table member_table = {.indent = 2, .gap = 2, .widths = {-60, -20, -16}};

static void describe_missing_offsets(const struct group_view *view)
{
    int partition_count = 0;
    int64_t record_count = 0;
    for (int32_t i = 0; i < view->count; i++) {
        int64_t records = group_position_records_without_offset(&view->items[i]);
        partition_count += records > 0;
        record_count += MAX(records, 0);
    }
    if (partition_count > 0)
        printf("  The lag is unknown in %d of %d partitions, which have no offset and hold up to %lld records.\n",
               partition_count, view->count, (long long)record_count);
}

static struct json *describe_positions(const struct group_view *view)
{
    struct arena *arena = &view->cli->arena;
    struct json *list = cli_json_array();
    if (!view->cli->json && view->count > 0)
        CLI_ROW(&offset_table, "topic", "partition", view->type == GROUP_TYPE_SHARE ? "start offset" : "committed",
                "end offset", "lag", "member");
    for (int32_t i = 0; i < view->count; i++) {
        const struct group_position *p = &view->items[i];
        int64_t lag = group_position_lag(p);
        if (!view->cli->json)
            CLI_ROW(&offset_table, cli_table_text(arena, p->topic), CLI_INTEGER(p->partition),
                    GROUP_KNOWN_CELL(p->committed), GROUP_KNOWN_CELL(p->end), GROUP_KNOWN_CELL(lag),
                    p->member == NULL ? "-" : cli_table_text(arena, p->member->member_id));
        json_push(list, CLI_JSON_OBJECT(
                            {"topic", cli_json_text(p->topic)}, {"partition", cli_json_int(p->partition)},
                            {"committed", cli_json_known(p->committed)}, {"end", cli_json_known(p->end)},
                            {"lag", cli_json_known(lag)},
{"records_without_offset", cli_json_known(group_position_records_without_offset(p))},
                            {"member", p->member == NULL ? json_new_null() : cli_json_text(p->member->member_id)}));
    }
    if (!view->cli->json)
        describe_missing_offsets(view);
    return list;
}

/* Prints a line with the names, if there are any, and adds them to the member's JSON. */
static void describe_names(const struct cli *cli, struct json *member, const char *key, const char *label,
                           const struct names *names)
{
    struct json *list = cli_json_array();
    char text[NAME_SHOWN_BYTES];
    for (int i = 0; i < names->count; i++) {
        json_push(list, cli_json_word(names->items[i]));
        if (!cli->json)
            printf("%s %s%s", i == 0 ? label : "", text_quotable(slice_from_string(names->items[i]), text, sizeof text),
                   i == names->count - 1 ? "\n" : "");
    }
    json_set(member, key, list);
}

static struct names partition_names(struct cli *cli, const struct group_overview_member *member)
{
    struct names names = {0};
    for (int32_t t = 0; t < member->topic_count; t++)
        for (int32_t p = 0; p < member->topics[t].partitions.count; p++)
            names_add(&names, &cli->arena,
                      arena_printf(&cli->arena, "%.*s-%d", SLICE_ARG(member->topics[t].topic_name),
                                   member->topics[t].partitions.items[p]));
    return names;
}

static struct json *describe_task_offsets(const struct cli *cli, const struct group_overview_member *member)
{
    struct json *list = cli_json_array();
    char text[NAME_SHOWN_BYTES];
    for (int32_t i = 0; i < member->reported_count; i++) {
        const struct group_overview_task *task = &member->reported[i];
        /* Kafka Streams reports the largest number for an end offset that it does not know. */
        int64_t end_offset = task->end_offset == INT64_MAX ? -1 : task->end_offset;
        json_push(list, CLI_JSON_OBJECT({"task", cli_json_word(task->name)}, {"offset", cli_json_known(task->offset)},
                                        {"end_offset", cli_json_known(end_offset)}));
        if (cli->json)
            continue;
        printf("    changelogs of task %s", text_quotable(slice_from_string(task->name), text, sizeof text));
        if (task->offset >= 0)
            printf(", offset %lld", (long long)task->offset);
        if (end_offset >= 0)
            printf(", end offset %lld", (long long)end_offset);
        printf("\n");
    }
    return list;
}

static struct json *describe_member(const struct group_view *view, const group_described_member *member,
                                    const struct group_overview_member *more)
{
    struct cli *cli = view->cli;
    struct names shared = view->type == GROUP_TYPE_SHARE ? partition_names(cli, more) : (struct names){0};
    int partitions = shared.count;
    for (int32_t k = 0; k < view->count; k++)
        partitions += view->items[k].member == member;
    if (!cli->json)
        CLI_ROW(&member_table, cli_table_text(&cli->arena, member->member_id),
                cli_table_text(&cli->arena, member->client_id), cli_table_text(&cli->arena, member->client_host),
                CLI_INTEGER(partitions));
    struct json *json = CLI_JSON_OBJECT(
        {"id", cli_json_text(member->member_id)}, {"instance", cli_json_text(member->group_instance_id)},
        {"client", cli_json_text(member->client_id)}, {"host", cli_json_text(member->client_host)},
        {"partitions", cli_json_int(partitions)});
    if (more == NULL)
        return json;
    json_set(json, "epoch", cli_json_int(more->epoch));
    if (view->type == GROUP_TYPE_SHARE)
        describe_names(cli, json, "assignment", "    partitions:", &shared);
    if (view->type == GROUP_TYPE_STREAMS) {
        char text[NAME_SHOWN_BYTES];
        if (!cli->json && member->group_instance_id.length > 0)
            printf("    instance: %s%s\n", text_quotable(member->group_instance_id, text, sizeof text),
                   more->epoch < 0 ? " (has left; keeps its tasks until its session ends)" : "");
        describe_names(cli, json, "active_tasks", "    active tasks:", &more->active_tasks);
        describe_names(cli, json, "standby_tasks", "    standby tasks:", &more->standby_tasks);
        describe_names(cli, json, "warmup_tasks", "    warm-up tasks:", &more->warmup_tasks);
        json_set(json, "task_offsets", describe_task_offsets(cli, more));
    }
    return json;
}

static struct json *describe_members(const struct group_view *view, const struct group_overview *overview)
{
    struct json *list = cli_json_array();
    if (!view->cli->json && overview->described.members.count > 0)
        CLI_ROW(&member_table, "member", "client", "host", "partitions");
    for (int32_t i = 0; i < overview->described.members.count; i++)
        json_push(list, describe_member(view, &overview->described.members.items[i],
                                        overview->members == NULL ? NULL : &overview->members[i]));
    return list;
}

static bool describe_one(struct cli *cli, const char *id, struct json *documents)
{
    struct group_view view;
    struct group_overview overview;
    const group_described *described = &overview.described;
    if (!group_open(&view, cli, id) || !group_read_lag(&view, &overview))
        return false;
    bool is_classic = view.type == GROUP_TYPE_CLASSIC;
    if (!cli->json) {
        printf("%s  %.*s, coordinator %d", cli_table_text(&cli->arena, slice_from_string(id)),
               SLICE_ARG(described->group_state), view.coordinator);
        if (!is_classic)
            printf(", %s group, epoch %d", group_type_name(view.type), overview.epoch);
        if (described->protocol_data.length > 0)
            printf(", %s", cli_table_text(&cli->arena, described->protocol_data));
        printf(", %d members\n", described->members.count);
    }
    struct json *members = describe_members(&view, &overview);
    json_push(documents,
              CLI_JSON_OBJECT({"group", cli_json_word(id)}, {"type", cli_json_word(group_type_name(view.type))},
                              {"epoch", cli_json_known(is_classic ? -1 : overview.epoch)},
                              {"state", cli_json_text(described->group_state)},
                              {"protocol_type", cli_json_text(described->protocol_type)},
                              {"protocol", cli_json_text(described->protocol_data)},
                              {"coordinator", cli_json_int(view.coordinator)}, {"members", members},
                              {"offsets", describe_positions(&view)}));
    return !cli->arena.failed || cli_out_of_memory();
}

/* ---- delete -------------------------------------------------------------------------------------------------------
 */

static bool delete_one(struct cli *cli, const char *id, struct json *deleted)
{
    struct group_view view;
    struct delete_groups_response response;
    if (!group_open(&view, cli, id))
        return false;
    struct delete_groups_request request = {.groups_names = {&view.id, 1}};
    if (!cli_call(cli, view.coordinator, API_DELETE_GROUPS, &request, &response))
        return false;
    if (response.results.count != 1)
        return cli_unfit("DeleteGroups");
    int16_t error = response.results.items[0].error_code;
    if (error != KAFKA_ERROR_NONE)
        return cli_refused("Cannot delete group", view.id, error, response.results.items[0].error_message);
    if (!cli->json)
        printf("deleted %s\n", cli_table_text(&cli->arena, view.id));
    json_push(deleted, cli_json_word(id));
    return true;
}

static bool has_conditions(const struct group_options *options)
{
    return options->pattern != NULL || options->state_count > 0 || options->age != NULL;
}

static bool delete_groups(struct cli *cli, const struct group_options *options)
{
    struct group_selection selection = {.pattern = options->pattern,
                                        .states = options->states,
                                        .state_count = options->state_count,
                                        .idle_ms = -1,
                                        .is_dry_run = options->dry_run,
                                        .is_confirmed = options->is_confirmed};
    if (!has_conditions(options) && !options->dry_run)
        return cli_for_each_name(cli, delete_one);
    for (int i = 0; i < options->state_count; i++)
        if (!is_state(options->states[i]))
            return false;
    return group_parse_age(options->age, &selection.idle_ms) && group_delete_selected(cli, &selection);
}

typedef struct offset_delete_request_offset_delete_request_topic delete_topic;
typedef struct offset_delete_request_offset_delete_request_partition delete_partition;

static bool delete_committed(struct group_view *view)
{
    struct cli *cli = view->cli;
    struct offset_delete_response response;
    delete_topic *topics = ARENA_ARRAY(&cli->arena, delete_topic, (size_t)view->count + 1);
    delete_partition *partitions = ARENA_ARRAY(&cli->arena, delete_partition, (size_t)view->count + 1);
    int32_t count = 0;
    if (topics == NULL || partitions == NULL)
        return cli_out_of_memory();
    for (int32_t i = 0; i < view->count; i++) {
        if (count == 0 || !slice_equal(topics[count - 1].name, view->items[i].topic))
            topics[count++] = (delete_topic){.name = view->items[i].topic, .partitions = {&partitions[i], 0}};
        partitions[i].partition_index = view->items[i].partition;
        topics[count - 1].partitions.count++;
    }
    struct offset_delete_request request = {.group_id = view->id, .topics = {topics, count}};
    if (!cli_call(cli, view->coordinator, API_OFFSET_DELETE, &request, &response))
        return false;
    int16_t error = response.error_code;
    int32_t deleted_count = 0;
    for (int32_t t = 0; response.error_code == KAFKA_ERROR_NONE && t < response.topics.count; t++)
        for (int32_t p = 0; p < response.topics.items[t].partitions.count; p++) {
            int16_t own_error = response.topics.items[t].partitions.items[p].error_code;
            deleted_count += own_error == KAFKA_ERROR_NONE;
            error = own_error == KAFKA_ERROR_NONE ? error : own_error;
        }
    bool ok = cli_accepted("Cannot delete the offsets of group", view->id, error, SLICE_NULL);
    if (!ok && deleted_count > 0)
        cli_error("The offsets of %d of %d partitions have been deleted nevertheless.", deleted_count, view->count);
    return ok;
}

/* Consumers keep only the offsets of their own topics (KIP-496). Other members keep all. */
static bool group_predict_offset_deletion(const struct group_view *view)
{
    struct group_view active = *view;
    struct group_overview overview;
    active.items = NULL;
    active.count = 0;
    if (!group_look_up(&active, &overview) || !group_read_assignments(&active, &overview))
        return false;
    bool has_consumers = slice_equal_string(overview.described.protocol_type, "consumer");
    bool is_refused = active.type == GROUP_TYPE_SHARE || (active.type == GROUP_TYPE_CLASSIC && !has_consumers);
    for (int32_t i = 0; i < view->count && !is_refused; i++)
        for (int32_t k = 0; k < active.count; k++)
            is_refused |= slice_equal(view->items[i].topic, active.items[k].topic);
    if (is_refused && overview.described.members.count > 0)
        cli_error("Warning: the deletion would be refused, because members of group %.*s use these offsets. Stop the "
                  "consumers first.",
                  SLICE_ARG(view->id));
    return true;
}

static bool delete_offsets(struct cli *cli, const struct group_options *options)
{
    struct group_view view;
    if (!group_open(&view, cli, cli->words[1]) || !group_choose_partitions(&view, options))
        return false;
    bool has_partitions = options->partition != NULL;
    for (int i = 0; i < options->topic_count; i++)
        has_partitions |= strchr(options->topics[i], ':') != NULL;
    if (view.type == GROUP_TYPE_SHARE && has_partitions)
        return cli_error("The offsets of a share group can be deleted only for whole topics. Select no partition.");
    group_sort(&view);
    bool ok = options->dry_run                ? group_predict_offset_deletion(&view)
              : view.type == GROUP_TYPE_SHARE ? group_delete_share_offsets(&view)
                                              : delete_committed(&view);
    if (!ok)
        return false;
    cli_report(cli, CLI_JSON_OBJECT({"group", cli_json_word(cli->words[1])}, {"partitions", cli_json_int(view.count)}),
               "%s the offsets of %d partitions\n", options->dry_run ? "would delete" : "deleted", view.count);
    return true;
}

/* ---- the command --------------------------------------------------------------------------------------------------
 */

static bool describe(struct cli *cli, const struct group_options *options)
{
    return cli_for_each_name(cli, describe_one);
}

static bool lag(struct cli *cli, const struct group_options *options)
{
    return group_lag(cli, &options->lag);
}

#define GROUP_TARGETS                                                                                                  \
    "--to-earliest --to-latest --to-offset --to-timestamp --by-duration --shift-by --to-current --to-group --from-file"

/* An ignored --topic would let delete remove too much. */
static const struct {
    struct cli_subcommand row;
    bool (*run)(struct cli *cli, const struct group_options *options);
} group_subcommands[] = {
    {{"list", "", "List the groups of all types.", "--state --type", .ignored = "--dry-run --yes", .synonyms = "ls"},
     list},
    {{"describe", "GROUP...", "Show the members, the committed offsets and the lag.",
      .ignored = "--topic --partition --state --dry-run --yes"},
     describe},
    {{"lag", "[GROUP]...", "Show the lag of these groups, or of all.", "--watch --interval --count",
      .ignored = "--dry-run --yes"},
     lag},
    {{"reset-offsets", "[GROUP]...", "Set the committed offsets of a group whose consumers are stopped, or save them.",
      GROUP_TARGETS " --topic --partition --type --export --execute --dry-run --yes",
      .rules = {{RULE_AT_LEAST_ONE, "GROUP --from-file", NULL},
                {RULE_EXACTLY_ONE, GROUP_TARGETS, NULL},
                {RULE_NEEDS, "--partition", "--topic"},
                {RULE_EXCLUDES, "--export", "--json"}},
      .synonyms = "seek",
      .description = "Several groups need --export or --from-file.",
      .examples = "  ringmain group reset-offsets billing --shift-by -100\n"
                  "  ringmain group reset-offsets billing --to-current --export\n"
                  "  ringmain group reset-offsets billing --from-file offsets.csv\n"
                  "  ringmain group reset-offsets billing-v2 --to-group billing\n",
      .changes = true},
     group_reset_offsets},
    {{"delete", "[GROUP]...", "Delete groups, by name or by the conditions that they meet.",
      "--pattern --state --older-than --dry-run --yes",
      .rules = {{RULE_AT_LEAST_ONE, "GROUP --pattern --state --older-than", NULL}}, .changes = true},
     delete_groups},
    {{"delete-offsets", "GROUP", "Delete a group's committed offsets of some topics.",
      "--topic --partition --dry-run", .ignored = "--yes", .rules = {{RULE_AT_LEAST_ONE, "--topic", NULL}},
      .synonyms = "offset-delete",
      .changes = true},
     delete_offsets},
};

static const char group_examples[] = "  ringmain group list --state Stable\n"
                                     "  ringmain group describe billing --json\n"
                                     "  ringmain group lag billing --count 2 --interval 500\n"
                                     "  ringmain group reset-offsets billing --topic orders --to-earliest --dry-run\n"
                                     "  ringmain group reset-offsets billing --by-duration 1h\n"
                                     "  ringmain group delete-offsets billing --topic orders --partition 3\n"
                                     "  ringmain group delete --pattern 'console-.*' --older-than 7d --dry-run\n"
                                     "  ringmain group delete billing\n";

int group_command(int argc, char **argv)
{
    struct group_options options = {.lag.interval_ms = 5000};
    const char *interval = NULL, *count = NULL;
    bool watches = false;
    const struct cli_option list_of[] = {
        {"--state", "STATE", "Select only groups in this state. May be repeated.", options.states,
         &options.state_count, NULL},
        {"--pattern", "REGEX", "Delete the groups whose whole id matches this regular expression.",
         .texts = &options.pattern},
        {"--older-than", "AGE", "Delete the groups that have had no member and no commit for AGE, such as 12h or 30d.",
         .texts = &options.age},
        {"--type", "TYPE",
         "list: select only classic, consumer, share or streams groups.\n"
         "reset-offsets: with share, create the share group if it does not exist.",
         .texts = &options.type},
        {"--topic", "TOPIC",
         "Select this topic, or with TOPIC:0,1 these partitions. May be repeated.\n"
         "reset-offsets: select this topic, or with TOPIC:0,1 these partitions (default: all with\n"
         "committed offsets). May be repeated.",
         options.topics, &options.topic_count, NULL},
        {"--partition", "N", "Select only partition N of each topic.", .texts = &options.partition},
        {"--to-earliest", NULL, "Reset to the earliest offset.", .flag = &options.earliest},
        {"--to-latest", NULL, "Reset to the latest offset.", .flag = &options.latest},
        {"--to-offset", "N", "Reset to offset N, or to the nearest valid offset.", .texts = &options.offset},
        {"--to-timestamp", "TIME", "Reset to the first record at or after this time.", .texts = &options.timestamp},
        {"--by-duration", "MS", "Reset to the first record of the last MS milliseconds.", .texts = &options.duration},
        {"--shift-by", "N", "Add N, which may be negative, to each committed offset.", .texts = &options.shift},
        {"--to-current", NULL, "Keep the committed offsets. With --export, this saves them.", .flag = &options.current},
        {"--to-group", "GROUP", "Copy the committed offsets of this group.", .texts = &options.source_group},
        {"--from-file", "FILE",
         "Reset to the offsets in a file from --export. The file - is standard input.\n"
         "Without a GROUP, reset all groups of the file.",
         .texts = &options.file},
        {"--export", NULL, "Print the new offsets as Kafka's CSV, and change nothing without --execute.",
         .flag = &options.exports},
        {"--execute", NULL, "Reset the offsets also with --export or --reset-offsets.", .flag = &options.executes},
        {"--dry-run", NULL, "Show what would change, without changing anything.", .flag = &options.dry_run},
        CONFIRM_OPTION(&options.is_confirmed),
        {"--watch", NULL, "Show the lag again and again, with rates and the time to catch up.",
         .flag = &watches},
        {"--interval", "MS", "Watch the lag every MS milliseconds (default 5000).", .texts = &interval},
        {"--count", "N", "Stop watching after N samples.", .texts = &count},
    };
    struct cli cli = {.usage = "ringmain group SUBCOMMAND [GROUP]... [OPTION]...",
                      .examples = group_examples,
                      CLI_OPTIONS(list_of),
                      CLI_SUBCOMMANDS(group_subcommands)};
    int code = cli_parse(&cli, argc, argv);
    if (code >= 0)
        return code;
    options.lag.count = watches || interval != NULL ? 0 : 1;
    if (!cli_number_in("--interval", interval, 1, 3600000, &options.lag.interval_ms) ||
        !cli_number_in("--count", count, 1, INT64_MAX, &options.lag.count))
        return CLI_USAGE;
    if (group_subcommands[cli.subcommand].run == group_reset_offsets && !group_reset_prepare(&cli, &options))
        return CLI_USAGE;
    if (!cli_connect(&cli))
        return CLI_FAILED;
    return cli_finish(&cli, group_subcommands[cli.subcommand].run(&cli, &options));
}
