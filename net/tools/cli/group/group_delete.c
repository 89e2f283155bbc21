#include "net/tools/cli/group/group_delete.h"

#include "core/wire/error.h"
#include "io/base/pattern.h"
#include "io/base/words.h"
#include "net/tools/cli/confirm.h"
#include "net/tools/cli/group/group_view.h"
#include "net/tools/cli/options/values.h"
#include "net/tools/cli/table.h"

#include <stdlib.h>

typedef struct list_groups_response_listed_group listed_group;

enum { GROUP_DELETE_AT_ONCE = 500 };

struct group_choice {
    struct slice id;
    int32_t coordinator;
    bool has_members;
};

struct group_choices {
    struct cli *cli;
    const struct group_selection *selection;
    struct pattern *pattern;
    struct group_choice *items; /* broker by broker */
    int32_t count;
    int32_t ageless_count;         /* groups that meet the other conditions, but whose age is unknown */
    bool is_listed[CLI_WORDS_MAX]; /* by word */
};

bool group_parse_age(const char *text, int64_t *ms)
{
    if (text == NULL || (cli_value_duration(text + strspn(text, " +"), ms) && *ms > 0))
        return true;
    return cli_error("--older-than needs a positive number with the unit ms, s, m, h or d, not '%s'.", text);
}

/* ---- selection --------------------------------------------------------------------------------------------------- */

static bool group_is_named(struct group_choices *choices, struct slice id)
{
    const struct cli *cli = choices->cli;
    bool is_named = cli->word_count == 1;
    for (int i = 1; i < cli->word_count; i++)
        if (slice_equal_string(id, cli->words[i]))
            is_named = choices->is_listed[i] = true;
    return is_named;
}

/* Compared here, because a broker before Kafka 2.6 would ignore the request's filter. */
static bool group_is_in_state(const struct group_selection *selection, struct slice state)
{
    for (int i = 0; i < selection->state_count; i++)
        if (words_equal(state, selection->states[i]))
            return true;
    return selection->state_count == 0;
}

static bool group_consider(struct group_choices *choices, const listed_group *group, int32_t coordinator)
{
    const struct group_selection *selection = choices->selection;
    struct arena *arena = &choices->cli->arena;
    if (!group_is_named(choices, group->group_id) || !group_is_in_state(selection, group->group_state))
        return true;
    enum pattern_answer match =
        choices->pattern == NULL ? PATTERN_YES : pattern_match(choices->pattern, group->group_id);
    if (match == PATTERN_TOO_MUCH)
        return cli_error("--pattern takes too long to match. Nothing was deleted.");
    if (match == PATTERN_NO)
        return true;
    if (selection->idle_ms > 0 && group->ringmain_idle_ms < selection->idle_ms) {
        choices->ageless_count += group->ringmain_idle_ms <= 0 && words_equal(group->group_state, "Empty");
        return true;
    }
    struct slice state = group->group_state; /* a broker before Kafka 2.6 reports none */
    bool has_members = state.length > 0 && !words_equal(state, "Empty") && !words_equal(state, "Dead");
    struct group_choice choice = {group->group_id, coordinator, has_members};
    ARRAY_APPEND(arena, choices->items, choices->count, &choice);
    return !arena->failed || cli_out_of_memory();
}

static bool group_choose(struct group_choices *choices)
{
    const struct list_groups_request request = {.ringmain_with_idle_time = choices->selection->idle_ms > 0};
    struct metadata_response metadata;
    if (!cli_metadata(choices->cli, NULL, 0, &metadata))
        return false;
    for (int32_t b = 0; b < metadata.brokers.count; b++) {
        struct list_groups_response response;
        if (!group_list_at(choices->cli, metadata.brokers.items[b].node_id, &request, &response))
            return false;
        CLI_SORT_BY_FIRST(response.groups.items, response.groups.count, group_id);
        for (int32_t i = 0; i < response.groups.count; i++)
            if (!group_consider(choices, &response.groups.items[i], metadata.brokers.items[b].node_id))
                return false;
    }
    if (choices->ageless_count > 0)
        cli_error("Warning: %d empty group%s kept, because the coordinator does not report an age.",
                  choices->ageless_count, choices->ageless_count == 1 ? " is" : "s are");
    return true;
}

static bool group_choose_by_pattern(struct group_choices *choices)
{
    char why[WHY_SIZE];
    const char *text = choices->selection->pattern;
    enum err err = text == NULL
                       ? ERR_OK
                       : pattern_compile(choices->cli->client.mem, slice_from_string(text), &choices->pattern, why);
    if (err != ERR_OK)
        return err == ERR_INVALID ? cli_error("--pattern '%s' is not a regular expression: %s", text, why)
                                  : cli_out_of_memory();
    bool ok = group_choose(choices);
    if (choices->pattern != NULL)
        pattern_free(choices->pattern);
    return ok;
}

/* ---- deletion ---------------------------------------------------------------------------------------------------- */

static void group_report(struct cli *cli, const char *verb, struct slice id, struct json *reported)
{
    if (!cli->json)
        printf("%s %s\n", verb, cli_table_text(&cli->arena, id));
    json_push(reported, cli_json_text(id));
}

/* Of groups with one coordinator. */
static bool group_delete_batch(struct cli *cli, const struct group_choice *groups, int32_t count, struct json *deleted)
{
    struct slice ids[GROUP_DELETE_AT_ONCE];
    struct delete_groups_response response;
    for (int32_t i = 0; i < count; i++)
        ids[i] = groups[i].id;
    const struct delete_groups_request request = {.groups_names = {ids, count}};
    if (!cli_call(cli, groups->coordinator, API_DELETE_GROUPS, &request, &response))
        return false;
    bool ok = response.results.count == count || cli_unfit("DeleteGroups");
    for (int32_t i = 0; i < response.results.count; i++) {
        const struct delete_groups_response_deletable_group_result *result = &response.results.items[i];
        if (result->error_code == KAFKA_ERROR_NONE)
            group_report(cli, "deleted", result->group_id, deleted);
        else
            ok = cli_refused("Cannot delete group", result->group_id, result->error_code, result->error_message);
    }
    return ok;
}

static bool group_delete_all(const struct group_choices *choices, struct json *deleted)
{
    bool ok = true;
    for (int32_t first = 0, end = 0; first < choices->count; first = end) {
        while (end < choices->count && end - first < GROUP_DELETE_AT_ONCE &&
               choices->items[end].coordinator == choices->items[first].coordinator)
            end++;
        ok &= group_delete_batch(choices->cli, &choices->items[first], end - first, deleted);
    }
    return ok;
}

static bool group_confirm(const struct group_choices *choices)
{
    char prompt[80];
    snprintf(prompt, sizeof prompt, "Delete %d group%s and the offsets? --dry-run lists them.", choices->count,
             choices->count == 1 ? "" : "s");
    return choices->selection->is_confirmed || choices->count == 0 || confirm_prompt(choices->cli, prompt);
}

bool group_delete_selected(struct cli *cli, const struct group_selection *selection)
{
    struct group_choices choices = {.cli = cli, .selection = selection};
    if (!group_choose_by_pattern(&choices) || !(selection->is_dry_run || group_confirm(&choices)))
        return false;
    struct json *reported = cli_json_array();
    bool ok = selection->is_dry_run || group_delete_all(&choices, reported);
    for (int32_t i = 0; selection->is_dry_run && i < choices.count; i++)
        if (choices.items[i].has_members)
            cli_error("Warning: the deletion of group %.*s would be refused, because it has members.",
                      SLICE_ARG(choices.items[i].id));
        else
            group_report(cli, "would delete", choices.items[i].id, reported);
    for (int i = 1; i < cli->word_count; i++)
        if (!choices.is_listed[i])
            ok = cli_refused("Cannot delete group", slice_from_string(cli->words[i]), KAFKA_ERROR_GROUP_ID_NOT_FOUND,
                             SLICE_NULL);
    if (!cli->json && ok && choices.count == 0)
        printf("no group matches\n");
    cli_print_json_if(cli->json, reported);
    return ok;
}
